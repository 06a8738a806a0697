/** The applications for `status`, each with its host, state and images. */
import { compareStrings, unique } from '../../../../renderers/shared/collections.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import type { FailedCheck } from './faults/checks.ts'

export interface ApplicationStatus {
  readonly name: string
  readonly host: string
  readonly state: 'healthy' | 'failing' | 'unknown' | 'not-deployed'
  /** Those that are deployed. The lab's, if the application is not deployed or its host does not answer. */
  readonly images: readonly string[]
}

/** `failed` includes the accepted faults. Sorted by name and host. */
export function listApplications(
  rendering: LabRendering,
  facts: LabFacts,
  hosts: readonly string[],
  failed: readonly FailedCheck[],
): readonly ApplicationStatus[] {
  const all = hosts.flatMap((host) => {
    const deployed = listOfBundle(facts.get(host)?.manifest).map(({ id, name, images }): ApplicationStatus => {
      const own = failed.filter(({ check }) => check.host === host && check.name === id)
      const isDown = own.some(({ state }) => state === 'down')
      return { name, host, state: isDown ? 'failing' : own.length > 0 ? 'unknown' : 'healthy', images }
    })
    const state = facts.has(host) ? 'not-deployed' : 'unknown'
    const others = listOfBundle(rendering.hosts[host]).filter(({ name }) =>
      deployed.every((each) => each.name !== name),
    )
    return [...deployed, ...others.map(({ name, images }): ApplicationStatus => ({ name, host, state, images }))]
  })
  return all.toSorted((a, b) => compareStrings(a.name, b.name) || compareStrings(a.host, b.host))
}

function listOfBundle(bundle: HostConfigBundle | null | undefined) {
  return (bundle?.parts ?? []).flatMap(({ id, application }) =>
    application === undefined
      ? []
      : { id, name: application.name, images: unique(application.services.map(({ image }) => image)) },
  )
}
