/**
 * Plans a lockstep change, in which all hosts of a router change in one step. Routers that share hosts change together.
 */
import type { HostEffect, Id, LockstepMove, PerHost } from '../renderer.ts'
import { systemdDaemonReloadAction } from '../shared/units/unit-drop-in.ts'
import { unique } from '../shared/collections.ts'
import type { VrrpRouterSettingChange } from './router-changes.ts'
import { removedVrrpGroupMemberIds } from './removed-routers.ts'
import type { VrrpInstance, KeepalivedSettings } from './settings.ts'

const unit = 'keepalived.service'

/**
 * The backups stop, the master reloads, and the backups start again. Measured with keepalived 2.2.7 on three hosts in
 * network namespaces, with one advert per second and a ping to the virtual IP every 20 ms (partly repeated in
 * test/renderers/daemons/keepalived-daemon.test.ts):
 * - No ping is lost for a change of the password, the interval (1 s to 3 s and back) or the VRRP version, for an added
 * or replaced further virtual IP, or for a new peer. The master keeps its address, and the restarted backups remain
 * backups.
 * - A new ID or interface counts as a new instance. The master releases the address and takes it back after 3.4 s (3
 * intervals plus (256 - priority) / 256), or after 4.5 s with a restart instead of a reload.
 * - If the master gets a new password while the backups keep running, two hosts have the address 3.6 s later.
 * - If the master stops, with nopreempt, the remaining host takes over after 0.43 s.
 */
export function planKeepalivedLockstepChange(
  changes: readonly VrrpRouterSettingChange[],
  before: PerHost<KeepalivedSettings>,
  after: PerHost<KeepalivedSettings>,
): LockstepMove {
  const hosts = unique(changes.flatMap(({ next }) => Object.keys(next.priorities))).toSorted()
  const master = chooseMaster(changes, hosts)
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
    host === master
      ? {
          acts: [systemdDaemonReloadAction, { unit, do: 'reload' }],
          ...masterReloadInterruption(changes, host, takeoverSeconds, removedVrrpGroupMemberIds(host, before, after)),
        }
      : {
          acts: [systemdDaemonReloadAction, { unit, do: 'enable' }, { unit, do: 'start' }],
          interrupts: hostRouters(host, before, after).map((router) => `keepalived.${router}@${host}`),
          // Stopping keepalived takes 1.1 s, and starting it takes less (measured). The limit also allows for several
          // hosts and the calls to them. On busy hosts, the whole change takes about 8 s.
          maxSeconds: 10,
        },
  ])
  return {
    part: 'keepalived',
    why: unique(changes.map(({ description }) => description)).join('; '),
    inCharge: master,
    stop: Object.fromEntries(hosts.filter((host) => host !== master).map((host) => [host, [{ unit, do: 'stop' }]])),
    effects: Object.fromEntries(effects),
    // Old and new settings may coexist for 2 advert intervals. A backup takes over after 3 intervals without a valid
    // advert, and one interval is reserved for the reload.
    apartSeconds: 2 * minInterval,
  }
}

/**
 * Prefers a host that already has the new settings from an earlier rollout. Otherwise picks the host with the highest
 * current priority in the first router.
 */
function chooseMaster(changes: readonly VrrpRouterSettingChange[], hosts: readonly string[]): string {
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
  changes: readonly VrrpRouterSettingChange[],
  host: string,
  takeoverSeconds: number,
  removed: readonly Id[],
): Pick<HostEffect, 'interrupts' | 'maxSeconds'> {
  const recreated = changes.filter(
    ({ host: changedHost, previous, next, isHandWritten }) =>
      changedHost === host &&
      previous !== null &&
      (isHandWritten ||
        previous.name !== next.name ||
        previous.id !== next.id ||
        previous.interface !== next.interface),
  )
  const routers = unique(recreated.flatMap(({ previous }) => previous?.router ?? [])).toSorted()
  if (routers.length === 0) return { interrupts: removed, maxSeconds: 1 }
  return {
    interrupts: unique([...routers.map((router) => `keepalived.${router}@${host}`), ...removed]).toSorted(),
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
  return unique(instances.map(({ router }) => router)).toSorted()
}
