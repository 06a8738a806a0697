import type { Id, LockstepMove, PerHost, RolloutTransition } from '../renderer.ts'
import { findVrrpRouterSettingChanges, type VrrpRouterSettingChange } from './router-changes.ts'
import { reloadsForRemovedVrrpRouters } from './removed-routers.ts'
import { planKeepalivedLockstepChange } from './lockstep.ts'
import { findVrrpLockstepBlocker } from './lockstep-obstacle.ts'
import type { KeepalivedSettings } from './settings.ts'

/**
 * Chooses how a keepalived change is rolled out:
 * - Rolling: the first deployment, priority changes and a host leaving.
 * - Lockstep (all hosts in one step): a host joining, or a change of a router's ID, interval, password, network or
 * addresses. Hosts that disagree on those settings ignore each other, and two become master.
 * - Manual: changes that have not been shown to work in lockstep.
 * A hand-written file may configure the router in any way, for example with multicast, which quorate's file does not
 * use.
 */
export function keepalivedRolloutStrategy(
  before: PerHost<KeepalivedSettings>,
  after: PerHost<KeepalivedSettings>,
  secrets: ReadonlySet<Id> = new Set(),
  byHand: ReadonlySet<string> = new Set(),
): RolloutTransition {
  const changes = findVrrpRouterSettingChanges(before, after, secrets, byHand)
  for (const change of changes) {
    const blocker = findVrrpLockstepBlocker(change, before, after)
    if (blocker !== null)
      return { kind: 'refuse', why: `${change.description}; ${blocker.why}`, manual: blocker.manual }
  }
  if (changes.length === 0) {
    const effects = reloadsForRemovedVrrpRouters(before, after)
    return Object.keys(effects).length === 0 ? { kind: 'rolling' } : { kind: 'rolling', effects }
  }
  return {
    kind: 'lockstep',
    moves: groupBySharedHosts(changes).map((change): LockstepMove =>
      planKeepalivedLockstepChange(change, before, after),
    ),
  }
}

/** Groups the changes of routers that share a host, because one daemon runs all routers on that host. */
function groupBySharedHosts(
  changes: readonly VrrpRouterSettingChange[],
): readonly (readonly VrrpRouterSettingChange[])[] {
  const sets: VrrpRouterSettingChange[][] = []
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
