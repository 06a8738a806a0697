/** The applications for `status`, each with its host, state and images. */
import { compareStrings, unique } from '../../../../renderers/shared/collections.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import type { HostCommandRunner } from '../../hosts/command-runner.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import type { FailedCheck } from './faults/checks.ts'
import type { Fault } from './faults/describe-faults.ts'

export interface ApplicationStatus extends KeptData {
  /** "removed" if the host has only its copies or failed attempts left. */
  readonly state: 'healthy' | 'failing' | 'unknown' | 'not-deployed' | 'removed'
  /** Those that are deployed. The lab's, if the application is not deployed or its host does not answer. */
  readonly images: readonly string[]
}

export interface KeptData {
  readonly name: string
  readonly host: string
  /** Made before updates. Absent if there are none. */
  readonly copies?: KeptTotal
  /** The data that rollbacks have moved aside. Absent if there is none. */
  readonly failedAttempts?: KeptTotal
}

interface KeptTotal {
  /** The oldest first. */
  readonly ids: readonly string[]
  readonly kib: number
}

export interface KeptDataReport {
  readonly kept: readonly KeptData[]
  readonly faults: readonly Fault[]
}

/** The inspection must ask for this path. It exists from a host's first update on. */
export const copyRecordsFolder = '/var/lib/quorate-copies'

export async function findKeptData(
  commands: Pick<HostCommandRunner, 'query'>,
  rendering: LabRendering,
  facts: LabFacts,
  reported: readonly string[],
): Promise<KeptDataReport> {
  const hosts = reported.filter((host) => facts.get(host)?.paths[copyRecordsFolder]?.kind === 'other')
  if (hosts.length === 0) return { kept: [], faults: [] }
  const { queryKeptData } = await import('./copies.ts')
  return await queryKeptData(commands, rendering, hosts)
}

/** `failed` includes the accepted faults. Sorted by name and host. */
export function listApplications(
  rendering: LabRendering,
  facts: LabFacts,
  hosts: readonly string[],
  failed: readonly FailedCheck[],
  kept: readonly KeptData[],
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
  const isSame = (a: KeptData, b: KeptData) => a.name === b.name && a.host === b.host
  const removed = kept
    .filter((data) => !all.some((each) => isSame(each, data)))
    .map((data): ApplicationStatus => ({ ...data, state: 'removed', images: [] }))
  const withData = all.map((each) => ({ ...each, ...kept.find((data) => isSame(each, data)) }))
  return [...withData, ...removed].toSorted((a, b) => compareStrings(a.name, b.name) || compareStrings(a.host, b.host))
}

function listOfBundle(bundle: HostConfigBundle | null | undefined) {
  return (bundle?.parts ?? []).flatMap(({ id, application }) =>
    application === undefined
      ? []
      : { id, name: application.name, images: unique(application.services.map(({ image }) => image)) },
  )
}
