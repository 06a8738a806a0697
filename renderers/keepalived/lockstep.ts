/** Plans the lockstep change of one router, or of several routers that share hosts. */
import type { HostEffect, Id, LockstepMove, PerHost } from '../renderer.ts'
import type { RouterChange } from './router-changes.ts'
import { removedRouterMemberIds } from './removed-routers.ts'
import type { VrrpInstance, KeepalivedSettings } from './settings.ts'
import { daemonReload } from '../shared/units/unit-drop-in.ts'

const unit = 'keepalived.service'

/**
 * The backups stop, the master reloads, and the backups start again. Measured with keepalived 2.2.7 on three hosts in
 * network namespaces, with one advert per second and a ping to the virtual IP every 20 ms
 * (test/renderers/daemons/keepalived-daemon.test.ts repeats part of this):
 * - Changing, adding or removing the password, changing the interval (1 s to 3 s and back) or the VRRP version, adding
 * or replacing a further virtual IP, or adding a peer: the master keeps its address during the reload and no ping is
 * lost. Backups that start with the new settings receive its adverts and remain backups.
 * - Changing the ID or the interface: keepalived treats this as a new instance. The master releases the address,
 * listens for another master, and takes the address back after 3.4 s (3 intervals plus (256 - priority) / 256). With a
 * restart instead of a reload, it took 4.5 s.
 * - Reloading the master with a new password while the backups keep running: two hosts have the address 3.6 s later.
 * - Stopping the host that has the address, with nopreempt: the remaining host takes over after 0.43 s.
 */
export function keepalivedLockstep(
  changes: readonly RouterChange[],
  before: PerHost<KeepalivedSettings>,
  after: PerHost<KeepalivedSettings>,
): LockstepMove {
  const hosts = [...new Set(changes.flatMap(({ next }) => Object.keys(next.priorities)))].toSorted()
  const inCharge = chooseMaster(changes, hosts)
  const takeoverSeconds = Math.max(
    ...changes.flatMap(({ previous, next }) =>
      [next, ...(previous === null ? [] : [previous])].map(maxTakeoverSeconds),
    ),
  )
  const minInterval = Math.min(
    ...changes.map(({ previous, next }) => Math.min(previous?.interval ?? next.interval, next.interval)),
  )
  const effects = hosts.map((host): readonly [string, HostEffect] => [
    host,
    host === inCharge
      ? {
          acts: [daemonReload, { unit, do: 'reload' }],
          ...masterReloadInterruption(changes, host, takeoverSeconds, removedRouterMemberIds(host, before, after)),
        }
      : {
          acts: [daemonReload, { unit, do: 'enable' }, { unit, do: 'start' }],
          interrupts: hostRouters(host, before, after).map((router) => `keepalived.${router}@${host}`),
          // Stopping was measured at 1.1 s and starting at less. The rest allows for several hosts and the calls to
          // them. On busy hosts it took 7.8 s.
          maxSeconds: 10,
        },
  ])
  return {
    part: 'keepalived',
    why: [...new Set(changes.map(({ description }) => description))].join('; '),
    inCharge,
    stop: Object.fromEntries(hosts.filter((host) => host !== inCharge).map((host) => [host, [{ unit, do: 'stop' }]])),
    effects: Object.fromEntries(effects),
    // A backup takes over after 3 intervals without a valid advert. The remaining interval is reserved for the reload
    // itself.
    apartSeconds: 2 * minInterval,
  }
}

/**
 * Prefers a host that already has the new settings from an earlier rollout. Otherwise picks the host with the highest
 * current priority in the first router.
 */
function chooseMaster(changes: readonly RouterChange[], hosts: readonly string[]): string {
  const priorities =
    changes.find(({ previous }) => previous !== null)?.previous?.priorities ?? changes[0]?.next.priorities ?? {}
  const upToDate = hosts.filter((host) => !changes.some((change) => change.host === host))
  const candidates = upToDate.length > 0 ? upToDate : hosts
  return candidates.toSorted((a, b) => (priorities[b] ?? 0) - (priorities[a] ?? 0))[0] ?? ''
}

/**
 * The maximum time without an advert before a host takes over: the missed adverts plus the delay derived from its
 * priority.
 */
function maxTakeoverSeconds({ interval, missed = 3 }: VrrpInstance): number {
  return (missed + 1) * interval
}

/**
 * Returns what the master's reload interrupts, namely the routers that keepalived treats as new instances. `removed`
 * lists the memberships that end permanently.
 */
function masterReloadInterruption(
  changes: readonly RouterChange[],
  host: string,
  takeoverSeconds: number,
  removed: readonly Id[],
): Pick<HostEffect, 'interrupts' | 'maxSeconds'> {
  const recreated = changes.filter(
    ({ host: changedHost, previous, next, byHand }) =>
      changedHost === host &&
      previous !== null &&
      (byHand || previous.name !== next.name || previous.id !== next.id || previous.interface !== next.interface),
  )
  const routers = [...new Set(recreated.flatMap(({ previous }) => previous?.router ?? []))].toSorted()
  if (routers.length === 0) return { interrupts: removed, maxSeconds: 1 }
  return {
    interrupts: [...new Set([...routers.map((router) => `keepalived.${router}@${host}`), ...removed])].toSorted(),
    maxSeconds: Math.ceil(takeoverSeconds) + 1,
  }
}

/** Returns all routers that the host runs before or after the change. */
function hostRouters(
  host: string,
  before: PerHost<KeepalivedSettings>,
  after: PerHost<KeepalivedSettings>,
): readonly string[] {
  const instances = [before, after].flatMap((side) => side[host]?.instances ?? [])
  return [...new Set(instances.map(({ router }) => router))].toSorted()
}
