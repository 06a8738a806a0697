/** Compares the routers before and after a change, and plans its rollout. */
import { isDeepStrictEqual } from 'node:util'
import type { Id, LockstepMove, RolloutTransition, HostEffect, HostAction } from '../renderer.ts'
import { daemonReloadAction } from '../shared/units/systemd.ts'
import { unique } from '../shared/collections.ts'
import { setDifference } from '../shared/model/lab-effect.ts'
import type { VrrpInstance, KeepalivedHosts } from './settings.ts'
import { listRouterHosts } from './groups.ts'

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
  before: KeepalivedHosts,
  after: KeepalivedHosts,
  secrets: ReadonlySet<Id> = new Set(),
  byHand: ReadonlySet<string> = new Set(),
): RolloutTransition {
  const update = { before, after, secrets, byHand }
  const changes = findRouterChanges(update)
  for (const change of changes) {
    const blocker = findLockstepBlocker(change, update)
    if (blocker !== null) return { kind: 'refuse', ...blocker, why: `${change.description}; ${blocker.why}` }
  }
  const moves = groupBySharedHosts(changes).map((group) => planLockstep(group, update))
  if (moves.length > 0) return { kind: 'lockstep', moves }
  // A host that leaves one router but still runs others is reloaded, which removes only that router's addresses.
  const effects: Record<string, Record<string, HostEffect>> = {}
  for (const host of Object.keys(after)) {
    const interrupts = removedMemberIds(host, update)
    if (interrupts.length > 0) effects[host] = { keepalived: keepalivedReload(interrupts) }
  }
  return Object.keys(effects).length === 0 ? { kind: 'rolling' } : { kind: 'rolling', effects }
}

interface Update {
  readonly before: KeepalivedHosts
  readonly after: KeepalivedHosts
  readonly secrets: ReadonlySet<Id>
  readonly byHand: ReadonlySet<string>
}

const unit = 'keepalived.service'

const startActions: readonly HostAction[] = [daemonReloadAction, { unit, do: 'enable' }, { unit, do: 'start' }]

/** A reload preserves the state of the remaining instances, and "start" does nothing if keepalived is running. */
export function keepalivedReload(interrupts: readonly Id[]): HostEffect {
  return { acts: [...startActions, { unit, do: 'reload' }], interrupts, maxSeconds: 1 }
}

/** Returns the host's member IDs in the router groups that it leaves. */
function removedMemberIds(host: string, { before, after }: Update): readonly Id[] {
  return setDifference(memberIds(host, [before]), memberIds(host, [after]))
}

function memberIds(host: string, states: readonly KeepalivedHosts[]): readonly Id[] {
  const routers = unique(states.flatMap((state) => state[host]?.instances.map(({ router }) => router) ?? []))
  return routers.toSorted().map((router) => `keepalived.${router}@${host}`)
}

export interface RouterChange {
  readonly host: string
  /** Null if the host is joining the router. */
  readonly previous: VrrpInstance | null
  readonly next: VrrpInstance
  /** For example: the id of the router "services" changes from 10 to 11. */
  readonly description: string
}

/**
 * Returns the changes to existing routers. There is one change per address family for each host that will run the
 * router. A renamed router is matched by its ID and network.
 */
function findRouterChanges({ before, after, secrets, byHand }: Update): readonly RouterChange[] {
  const running = Object.values(before).flatMap(({ instances }) => instances)
  const nextNames = new Set(Object.values(after).flatMap(({ instances }) => instances.map(({ name }) => name)))
  const removed = running.filter(({ name }) => !nextNames.has(name))
  const changes: RouterChange[] = []
  for (const [host, { instances }] of Object.entries(after))
    for (const next of instances) {
      const existing =
        running.find(({ name }) => name === next.name) ??
        removed.find(({ network, family, id }) => network === next.network && family === next.family && id === next.id)
      if (existing === undefined) continue
      const previous = before[host]?.instances.find(({ name }) => name === existing.name) ?? null
      let description = previous ? describeChange(previous, next, secrets) : `${host} joins the router "${next.name}"`
      if (byHand.has(host))
        description ??= `the hosts of the router "${next.name}" have a keepalived.conf that was kept as found`
      if (description !== null) changes.push({ host, previous, next, description })
    }
  return changes
}

function describeChange(previous: VrrpInstance, next: VrrpInstance, secrets: ReadonlySet<Id>): string | null {
  const routerSuffix = `of the router "${next.name}"`
  const changed = (label: string, key: 'network' | 'interface' | 'id' | 'interval' | 'version', suffix = '') =>
    `the ${label} ${routerSuffix} changes from ${previous[key]}${suffix} to ${next[key]}${suffix}`
  if (previous.network !== next.network) return changed('network', 'network')
  if (previous.interface !== next.interface) return changed('interface', 'interface')
  if (previous.id !== next.id) return changed('ID', 'id')
  if (previous.interval !== next.interval) return changed('interval', 'interval', ' s')
  if (previous.version !== next.version) return changed('VRRP version', 'version')
  if ((previous.password === null) !== (next.password === null))
    return `the password ${routerSuffix} is ${next.password === null ? 'removed' : 'added'}`
  // Order does not matter, because a backup looks up each of its addresses in the master's advert (keepalived 2.2.7,
  // vrrp.c).
  if (!isDeepStrictEqual(previous.addresses.toSorted(), next.addresses.toSorted()))
    return `the virtual IPs ${routerSuffix} change from ${previous.addresses.join(', ')} to ${next.addresses.join(', ')}`
  if (previous.password !== next.password)
    return `the password ${routerSuffix} is read from a different secret, because the router was renamed from "${previous.router}"`
  if (!isDeepStrictEqual(previous.speaks, next.speaks)) return `the VRRP communication settings ${routerSuffix} change`
  if (previous.source !== next.source) return `the source addresses ${routerSuffix} change`
  if (next.peers.some((peer) => !previous.peers.includes(peer))) return `the peers ${routerSuffix} change`
  if (next.password !== null && secrets.has(next.password)) return `the password ${routerSuffix} changes`
  return null
}

/**
 * Returns why a router's hosts cannot all change in one coordinated step (lockstep), with manual instructions. Null if
 * they can.
 */
function findLockstepBlocker(change: RouterChange, { before, after }: Update): { why: string; manual: string } | null {
  const { host, previous, next } = change
  const { network, addresses, priorities } = next
  const hostsAfter = listRouterHosts(after, next.router)
  const leavingHost = listRouterHosts(before, next.router).find((entry) => !hostsAfter.includes(entry))
  if (leavingHost !== undefined) {
    return {
      why: `${leavingHost} is removed from the router in the same change`,
      manual: `Use two commits, and run quorate deploy --apply after each: first make this change with ${leavingHost} still in the router's priorities, then remove ${leavingHost}.`,
    }
  }
  const absentHost = Object.keys(next.priorities).find((entry) => !hostsAfter.includes(entry))
  if (absentHost !== undefined) {
    return {
      why: `${absentHost} belongs to the router but is absent, so it would return with the old configuration`,
      manual: `Bring ${absentHost} back online first, or remove it from the router's priorities. Then run quorate deploy --apply.`,
    }
  }
  if (previous !== null && changesSourceWithoutOverlap(previous, next)) {
    return {
      why: `${host} must have both its old and its new address while the other hosts switch to the new one`,
      manual: `Use three commits, and run quorate deploy --apply after each: give ${host} both addresses with ${network}: [${previous.source}, ${next.source}]; then swap them to [${next.source}, ${previous.source}]; then keep only the new one.`,
    }
  }
  const interval = shorterInterval(change)
  if (interval >= 1) return null
  return {
    why: `with VRRP advertisements every ${interval} s, a second master would take over before all hosts are updated`,
    manual: `This makes ${addresses.join(', ')} unreachable for a few seconds. Render the bundles (quorate render --out DIR) and copy keepalived.conf to all hosts of the router (${Object.keys(priorities).join(', ')}), with the password filled in. Run systemctl stop keepalived on the standby hosts, systemctl restart keepalived on the master, and systemctl start keepalived on the standby hosts. Then run: quorate deploy --adopt --apply.`,
  }
}

/**
 * Whether the host's VRRP source address changes without an overlap. An overlap means that the host has both the old
 * and the new address throughout the change.
 */
function changesSourceWithoutOverlap(previous: VrrpInstance, next: VrrpInstance): boolean {
  if (previous.network !== next.network || previous.source === next.source) return false
  const hasAddress = ({ own, source }: VrrpInstance, ip: string) => (own ?? [source]).includes(ip)
  return !hasAddress(previous, next.source) || !hasAddress(next, previous.source)
}

function shorterInterval({ previous, next }: RouterChange): number {
  return Math.min(previous?.interval ?? next.interval, next.interval)
}

/** Groups the changes of routers that share a host, because one daemon runs all routers on that host. */
function groupBySharedHosts(changes: readonly RouterChange[]): readonly (readonly RouterChange[])[] {
  const sets: RouterChange[][] = []
  for (const change of changes) {
    const hosts = Object.keys(change.next.priorities)
    const sharesHost = ({ next }: RouterChange) => hosts.some((host) => next.priorities[host] !== undefined)
    const overlapping = sets.filter((set) => set.some(sharesHost))
    for (const set of overlapping) sets.splice(sets.indexOf(set), 1)
    sets.push([...overlapping.flat(), change])
  }
  return sets
}

/**
 * The backups stop, the master reloads, and the backups start again. Measured with keepalived 2.2.7 on three hosts in
 * network namespaces, with one advert per second and a ping to the virtual IP every 20 ms (partly repeated in
 * test/renderers/daemons/keepalived-daemon.test.ts):
 * - No ping is lost for a change of the password, the interval (1 s to 3 s and back) or the VRRP version, for an added
 * or replaced further virtual IP, or for a new peer. The master keeps its address, and the restarted backups remain
 * backups.
 * - A new ID or interface counts as a new instance. The master releases the address and reclaims it after 3.4 s (3
 * intervals plus (256 - priority) / 256), or after 4.5 s with a restart instead of a reload.
 * - If the master gets a new password while the backups keep running, two hosts have the address 3.6 s later.
 * - If the master stops, with nopreempt, the remaining host takes over after 0.43 s.
 */
function planLockstep(changes: readonly RouterChange[], update: Update): LockstepMove {
  const hosts = unique(changes.flatMap(({ next }) => Object.keys(next.priorities))).toSorted()
  const master = chooseMaster(changes, hosts)
  const effect = (host: string) => (host === master ? reloadMaster(host, changes, update) : startBackup(host, update))
  return {
    part: 'keepalived',
    why: unique(changes.map(({ description }) => description)).join('; '),
    inCharge: master,
    stop: Object.fromEntries(hosts.filter((host) => host !== master).map((host) => [host, [{ unit, do: 'stop' }]])),
    effects: Object.fromEntries(hosts.map((host) => [host, effect(host)])),
    // Old and new settings may coexist for 2 advert intervals. A backup takes over after 3 intervals without a valid
    // advert, and one interval is reserved for the reload.
    apartSeconds: 2 * Math.min(...changes.map(shorterInterval)),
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

function startBackup(host: string, { before, after }: Update): HostEffect {
  // Stopping keepalived takes 1.1 s, and starting it takes less (measured). The limit also allows for several
  // hosts and the calls to them. On busy hosts, the whole change takes about 8 s.
  return { acts: startActions, interrupts: memberIds(host, [before, after]), maxSeconds: 10 }
}

/** Interrupts the routers that keepalived treats as new instances, which any router of a hand-written file may be. */
function reloadMaster(master: string, changes: readonly RouterChange[], update: Update): HostEffect {
  const acts: readonly HostAction[] = [daemonReloadAction, { unit, do: 'reload' }]
  const removed = removedMemberIds(master, update)
  const recreated: Id[] = []
  for (const { host, previous, next } of changes) {
    if (host !== master || previous === null) continue
    const isSame = previous.name === next.name && previous.id === next.id && previous.interface === next.interface
    if (!isSame || update.byHand.has(host)) recreated.push(`keepalived.${previous.router}@${host}`)
  }
  if (recreated.length === 0) return { acts, interrupts: removed, maxSeconds: 1 }
  const instances = changes.flatMap(({ previous, next }) => [previous ?? next, next])
  // A host takes over after the missed adverts, plus the delay derived from its priority.
  const takeoverSeconds = Math.max(...instances.map(({ interval, missed = 3 }) => (missed + 1) * interval))
  return { acts, interrupts: unique([...recreated, ...removed]).toSorted(), maxSeconds: Math.ceil(takeoverSeconds) + 1 }
}
