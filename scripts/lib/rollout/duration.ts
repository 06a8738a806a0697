/** Estimates how long a rollout takes. Most of that time is spent watching that changed services stay healthy. */
import type { Id, ReloadCheck } from '../../../renderers/renderer.ts'
import { sumBy } from '../../../renderers/shared/collections.ts'
import { applicationSoakSeconds, parseApplicationPartId } from '../../../renderers/shared/model/application.ts'
import type { DraftStep } from './steps/draft.ts'
import { endsGroupSoaks, type Rollout, type Step } from './rollout.ts'
import { findHostBundle, findServicePartOnHost, type PlannerModel } from './planner-model.ts'
import { typicalSeconds } from './typical-times.ts'

/**
 * How long a unit must keep running after a start, restart or reload. Most daemons that crash on a new configuration do
 * so sooner.
 */
export const systemdUnitMinUptimeSeconds = 12
/**
 * The time to upload and check files, probe groups, run unit actions and reconnect, on hosts that respond immediately.
 */
const stepOverheadSeconds = 3

/**
 * `soakedGroups` must stay healthy for their soak time before the step is confirmed. A host that runs nothing yet is
 * not watched, and neither is a daemon that proves its reload.
 */
export function estimateRolloutStepSeconds(
  model: PlannerModel,
  { part, writes }: DraftStep,
  soakedGroups: readonly Id[],
  reloadCheck: ReloadCheck | undefined,
): number {
  if (reloadCheck !== undefined && endsGroupSoaks(reloadCheck)) return stepOverheadSeconds
  if (parseApplicationPartId(part) !== null) return estimateApplicationSeconds(model, writes[0]!.host, part)
  const soaks = soakedGroups.map((id) => (model.after.groups.get(id) ?? model.before.groups.get(id))?.soakSeconds ?? 0)
  const isWatched = writes.some(
    ({ host, acts }) =>
      findHostBundle(model.before.rendering, host) !== undefined &&
      acts.some((act) => 'unit' in act && ['start', 'restart', 'reload'].includes(act.do)),
  )
  return (
    stepOverheadSeconds + Math.max(isWatched && reloadCheck === undefined ? systemdUnitMinUptimeSeconds : 0, ...soaks)
  )
}

/** Assumes that a container is replaced and has no health check. A download is not part of the step. */
function estimateApplicationSeconds({ before, after }: PlannerModel, host: string, part: string): number {
  const [old = [], next] = [before, after].map(
    ({ rendering }) => findServicePartOnHost(rendering, host, part)?.application?.services,
  )
  const hasNewImage = next?.some(({ name, image }) => !old.some((each) => each.name === name && each.image === image))
  const soak = hasNewImage === true ? applicationSoakSeconds.newImage : applicationSoakSeconds.sameImage
  return stepOverheadSeconds + (next === undefined ? 0 : soak)
}

/** The steps of a wave run in parallel, so each wave takes as long as its slowest step. */
export function estimateRolloutSeconds({ waves }: Pick<Rollout, 'waves'>): number {
  return sumBy(waves, (wave) => Math.max(...wave.map(({ seconds = 0 }) => seconds)))
}

/** The step's own `seconds` are part of the rollout's digest, and leave out the reboot of a guest. */
export function addRebootToStepSeconds({ seconds = 0, restarts }: Pick<Step, 'seconds' | 'restarts'>): number {
  return seconds + (restarts === undefined ? 0 : typicalSeconds.rebootGuest)
}
