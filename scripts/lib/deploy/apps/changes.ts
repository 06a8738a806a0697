/** What a rollout does to the applications of each host. Pure. */
import type { Application } from '../../../../renderers/shared/model/application.ts'
import { applicationRuntimePartId, parseApplicationPartId } from '../../../../renderers/shared/model/application.ts'
import { listApplications } from '../../bundle/item-projects.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { HostWrite, Rollout, Step } from '../../rollout/rollout.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'

export interface ApplicationChanges {
  readonly deployed: readonly Application[]
  /** The host's applications after the run. */
  readonly wanted: readonly Application[]
  /** Those of `wanted` that a step starts. */
  readonly changed: readonly Application[]
  /** Those of `deployed` that a step removes. */
  readonly removed: readonly Application[]
}

export interface ApplicationHost extends ApplicationChanges {
  readonly host: string
  /** The steps that change an application on the host, or what they share. */
  readonly steps: readonly Step[]
  /** The steps of the waves before the first application's. */
  readonly earlier: readonly Step[]
}

export function describeApplicationHost({ rollout, facts, target }: RolloutState, host: string): ApplicationHost {
  return compareApplications(
    rollout,
    host,
    listApplications(facts.get(host)?.manifest),
    listApplications(target.hosts[host]),
  )
}

export function compareApplications(
  rollout: Rollout,
  host: string,
  deployed: readonly Application[],
  wanted: readonly Application[],
): ApplicationHost {
  const isOwn = (step: Step) => writesTo(step, host) && parseApplicationPartId(step.part) !== null
  const isShared = (step: Step) => writesTo(step, host) && step.part === applicationRuntimePartId
  const steps = rollout.waves.flat().filter((step) => isOwn(step) || isShared(step))
  const first = rollout.waves.findIndex((wave) => wave.some(isOwn))

  const hasStep = ({ name }: Application) => steps.some(({ part }) => parseApplicationPartId(part) === name)
  return {
    host,
    deployed,
    wanted,
    changed: wanted.filter(hasStep),
    removed: deployed.filter((app) => hasStep(app) && wanted.every(({ name }) => name !== app.name)),
    steps,
    earlier: rollout.waves.slice(0, Math.max(0, first)).flat(),
  }
}

export function listEarlierItemWrites({ host, earlier }: ApplicationHost): readonly HostWrite[] {
  const writes = earlier.flatMap((step) => (isCustomPart(step.part) ? step.writes : []))
  return writes.filter((write) => write.host === host)
}

export function writesTo({ writes }: Step, host: string): boolean {
  return writes.some((write) => write.host === host)
}

/** A value with a secret is known only on the host. */
export function isResolved(value: string): boolean {
  return !value.includes('${')
}
