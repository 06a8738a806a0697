/** How long a rollout takes: nearly all of it is watching whether what changed stays well. */
import type { Id } from '../../../renderers/renderer.ts'
import type { Draft } from './steps/draft.ts'
import type { Rollout } from './rollout.ts'
import { bundleOf, type World } from './world.ts'

/** So long a unit that was told something has to go on as it is: longer than most daemons take to die of it. Seconds. */
export const stableSeconds = 12
/** Files sent and checked, groups asked, units told, new connections made: on hosts that answer at once. Seconds. */
const workSeconds = 3

/** `whole`: groups that have to hold still before it is confirmed. A host that nothing runs on yet is not watched. */
export function secondsOf(world: World, { writes }: Draft, whole: readonly Id[]): number {
  const soaks = whole.map((id) => (world.after.groups.get(id) ?? world.before.groups.get(id))?.soakSeconds ?? 0)
  const isWatched = writes.some(
    ({ host, acts }) =>
      bundleOf(world.before.rendering, host) !== undefined &&
      acts.some((act) => 'unit' in act && ['start', 'restart', 'reload'].includes(act.do)),
  )
  return workSeconds + Math.max(isWatched ? stableSeconds : 0, ...soaks)
}

/** Steps of one wave go side by side. Seconds. */
export function rolloutSeconds({ waves }: Pick<Rollout, 'waves'>): number {
  return waves.reduce((sum, wave) => sum + Math.max(...wave.map(({ seconds = 0 }) => seconds)), 0)
}
