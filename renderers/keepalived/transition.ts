import type { Id, LockstepMove, PerHost, RolloutTransition } from '../renderer.ts'
import { findRouterChanges, type RouterChange } from './router-changes.ts'
import { routerRemovalEffects } from './removed-routers.ts'
import { keepalivedLockstep } from './lockstep.ts'
import { findLockstepObstacle } from './lockstep-obstacle.ts'
import type { KeepalivedSettings } from './settings.ts'

/**
 * The first deployment, priority changes and a host leaving are rolling. A router's ID, interval, password, network and
 * addresses change in lockstep, as does a host joining, because hosts that disagree on these ignore each other and two
 * become master. Changes that have not been shown to work in lockstep must be done manually. A hand-written file may
 * configure the router in any way, for example with multicast, which quorate's file does not use.
 */
export function keepalivedTransition(
  before: PerHost<KeepalivedSettings>,
  after: PerHost<KeepalivedSettings>,
  secrets: ReadonlySet<Id> = new Set(),
  byHand: ReadonlySet<string> = new Set(),
): RolloutTransition {
  const changes = findRouterChanges(before, after, secrets, byHand)
  for (const change of changes) {
    const blocker = findLockstepObstacle(change, before, after)
    if (blocker !== null)
      return { kind: 'refuse', why: `${change.description}; ${blocker.why}`, manual: blocker.manual }
  }
  if (changes.length === 0) {
    const effects = routerRemovalEffects(before, after)
    return Object.keys(effects).length === 0 ? { kind: 'rolling' } : { kind: 'rolling', effects }
  }
  return {
    kind: 'lockstep',
    moves: groupBySharedHosts(changes).map((change): LockstepMove => keepalivedLockstep(change, before, after)),
  }
}

/** Groups the changes of routers that share a host, because one daemon runs all routers on that host. */
function groupBySharedHosts(changes: readonly RouterChange[]): readonly (readonly RouterChange[])[] {
  const sets: RouterChange[][] = []
  for (const change of changes) {
    const hosts = Object.keys(change.next.priorities)
    const overlapping = sets.filter((set) =>
      set.some(({ next }) => hosts.some((host) => next.priorities[host] !== undefined)),
    )
    for (const set of overlapping) sets.splice(sets.indexOf(set), 1)
    sets.push([...overlapping.flat(), change])
  }
  return sets
}
