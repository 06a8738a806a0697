/** Works out what else a failure takes down: dependent services, fenced nodes, and guests without storage. Pure. */
import {
  networkAttachmentId,
  type FailoverPolicy,
  type Group,
  type Id,
  type Lab,
  type GroupMember,
  type PerHost,
} from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import {
  indexIdsLostWithEachHost,
  extractHostFromMemberId,
  createOutagePropagationModel,
} from '../rollout/safety/interruption.ts'
import { findStorageDependants, listStorageUsers } from '../bundle/guests/storage-dependants.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { hasGroupMinimumAvailable } from './group-capacity.ts'
import { listNeededNetworks, type FailureScenario } from './failure-scenario.ts'
import { predictGuestFailovers, type GuestFailover, type ClusterStateAfterFailure } from './guest-failover.ts'

/** The lab, indexed once for all the failures that are simulated. */
export interface FailureModel {
  readonly lab: Lab
  readonly members: readonly GroupMember[]
  readonly failover: FailoverPolicy | null
  readonly cascade: FailureCascade
  readonly stalled: StalledGuestFinder
  readonly findLostStorages: LostStorageFinder
  /** For each id, the groups in which a member provides it. */
  readonly providers: ReadonlyMap<Id, readonly { readonly group: Group }[]>
}

/** Works out what is down immediately, what is still down after failover, and what is down if every guest starts. */
export function simulateFailure(model: FailureModel, { hosts, kind }: FailureScenario, failed: readonly Id[]) {
  const { lab, members, failover, stalled, findLostStorages } = model
  const failedHosts = failed.length === 0 && kind !== 'line' ? hosts : []
  const resolve = (downHosts: readonly string[], moved = new Map<string, string>()) => {
    const cascade = moved.size === 0 ? model.cascade : createCascade(lab, members, moved)
    const ids = cascade(downHosts, failed)
    const guests = [...stalled.withoutStorage(ids), ...stalled.cutOff(ids).filter((guest) => !moved.has(guest))]
    for (const { guest } of findLostStorages([...downHosts, ...guests], ids)) guests.push(guest)
    return guests.length === 0 ? ids : cascade([...downHosts, ...guests], failed)
  }
  // A guest that fails on its own is not started on another node.
  if (failover === null || kind === 'guest') {
    const down = resolve(failedHosts)
    const dependants = findLostStorages(failedHosts, down)
    return { down, later: down, atBest: down, resets: [], restarts: [], dependants }
  }
  const { nodes, resets, down } = simulateFencing(model, failover, failedHosts, resolve)
  const downHosts = [...failedHosts, ...resets]
  const downAfterStarting = (restarts: readonly GuestFailover[], ...started: GuestFailover['runs'][]) => {
    const moved = new Map<string, string>()
    for (const { guest, to, runs } of restarts) if (to !== null && started.includes(runs)) moved.set(guest, to)
    return moved.size === 0 ? down : resolve(downHosts, moved)
  }
  const failovers = predictGuestFailovers(lab, failover, new Set(downHosts), { nodes, down })
  const predicted = preventStart(failovers, new Set(stalled.withoutStorage(down)))
  const dependants = findLostStorages(downHosts, down)
  // A guest cannot start on another node unless the server of its storage comes back too.
  const stillLost =
    dependants.length === 0 ? [] : findLostStorages(downHosts, downAfterStarting(predicted, 'yes', 'unknown'))
  const restarted = preventStart(predicted, new Set(stillLost.map(({ guest }) => guest)))
  const later = downAfterStarting(restarted, 'yes')
  const isUncertain = restarted.some(({ runs }) => runs === 'unknown')
  const atBest = isUncertain ? downAfterStarting(restarted, 'yes', 'unknown') : later
  return { down, later, atBest, resets, restarts: restarted, dependants }
}

function preventStart(restarts: readonly GuestFailover[], guests: ReadonlySet<string>): GuestFailover[] {
  return restarts.map((restart) => (guests.has(restart.guest) ? { ...restart, runs: 'no' } : restart))
}

/**
 * A node is fenced (reset) if it cannot tell whether its own guests were taken over. Repeats until stable, because each
 * reset removes a vote and may cause further resets. `resolve` returns what is down without the given nodes.
 */
function simulateFencing(
  { lab, providers }: FailureModel,
  { guests, needs }: FailoverPolicy,
  failedNodes: readonly string[],
  resolve: (downHosts: readonly string[]) => ReadonlySet<Id>,
): ClusterStateAfterFailure & { readonly resets: readonly string[] } {
  const nodesWithWatchdog = new Set(guests.map(({ guest }) => lab.hosts[guest]?.guest?.node ?? ''))
  let resets: readonly string[] = []
  for (;;) {
    const downHosts = [...failedNodes, ...resets]
    const down = resolve(downHosts)
    const isQuorate = (id: Id) =>
      !down.has(id) && (providers.get(id) ?? []).every(({ group }) => hasGroupMinimumAvailable(group, down))
    const alive = Object.keys(needs).filter((name) => !downHosts.includes(name))
    const nodes = alive.filter((name) => isQuorate(needs[name] ?? ''))
    const newlyFenced = alive.filter((name) => nodesWithWatchdog.has(name) && !nodes.includes(name))
    if (newlyFenced.length === 0) return { nodes, resets, down }
    resets = [...resets, ...newlyFenced].toSorted()
  }
}

/**
 * Returns everything that is down, given the failed hosts (a node takes its guests down) and the ids of other failed
 * components.
 */
export type FailureCascade = (failedHosts: readonly string[], failed: readonly Id[]) => ReadonlySet<Id>

/** `relocated` maps each guest that has failed over to its new node, on which it now depends. */
export function createCascade(
  lab: Lab,
  members: readonly GroupMember[],
  relocated: ReadonlyMap<string, string> = new Map(),
): FailureCascade {
  const current = relocated.size === 0 ? members : members.map((member) => relocateMember(lab, member, relocated))
  const interruption = createOutagePropagationModel(current)
  const losses = indexIdsLostWithEachHost(current)
  const unmovedGuests = Object.values(lab.hosts).filter(({ name, guest }) => guest !== null && !relocated.has(name))
  const guestsByNode = Map.groupBy(unmovedGuests, ({ guest }) => guest?.node ?? '')
  return (failedHosts, failed) => {
    const guests = failedHosts.flatMap((node) => guestsByNode.get(node) ?? []).map(({ name }) => name)
    const lost = [...failedHosts, ...guests].flatMap((host) => [...(losses.get(host) ?? [])])
    return interruption([...failed, ...lost])
  }
}

export function relocateMember(lab: Lab, member: GroupMember, relocated: ReadonlyMap<string, string>): GroupMember {
  const to = relocated.get(member.host)
  const from = lab.hosts[member.host]?.guest?.node
  if (to === undefined || from === undefined) return member
  const onNewNode = (id: Id) => (extractHostFromMemberId(id) === from ? `${id.slice(0, -from.length)}${to}` : id)
  return { ...member, needs: member.needs.map((alternatives) => alternatives.map(onNewNode)) }
}

/** Finds the guests that stop because the storage of their disks is a group that has failed, such as Ceph's. */
interface StalledGuestFinder {
  /** The guests whose storage has failed for all nodes. */
  withoutStorage(down: ReadonlySet<Id>): readonly string[]
  /** The guests whose node has lost the network of their storage. */
  cutOff(down: ReadonlySet<Id>): readonly string[]
}

/** `groupsByGuest` may name groups that the lab does not have. A client needs the networks of the quorum's members. */
export function createStalledGuestFinder(
  lab: Lab,
  groups: readonly Group[],
  groupsByGuest: PerHost<readonly Id[]>,
): StalledGuestFinder {
  const ids = new Set(Object.values(groupsByGuest).flat())
  const storageGroups = groups.filter(({ id }) => ids.has(id))
  const guestsOf = (selected: readonly Group[]) =>
    Object.keys(groupsByGuest).filter((guest) => selected.some(({ id }) => groupsByGuest[guest]!.includes(id)))
  const clients: { guest: string; needs: Id }[] = []
  for (const group of storageGroups.filter(({ kind }) => kind === 'quorum')) {
    for (const network of group.members.slice(0, 1).flatMap(listNeededNetworks))
      for (const guest of guestsOf([group]))
        clients.push({ guest, needs: networkAttachmentId(network, lab.hosts[guest]?.guest?.node ?? '') })
  }
  return {
    withoutStorage: (down) => guestsOf(storageGroups.filter((group) => !hasGroupMinimumAvailable(group, down))),
    cutOff: (down) => clients.filter(({ needs }) => down.has(needs)).map(({ guest }) => guest),
  }
}

/** A guest that stops because the guest or node that serves its storage is down. */
export interface LostStorage {
  readonly guest: string
  readonly storage: string
  readonly server: string
}

/** A server is down if it is among `failedHosts`, or if all its networks are in `down`. */
export type LostStorageFinder = (failedHosts: readonly string[], down: ReadonlySet<Id>) => readonly LostStorage[]

export function createLostStorageFinder(lab: Lab, rendering: LabRendering): LostStorageFinder {
  const guestOrder = listStorageUsers(rendering).filter(({ uses }) => uses !== undefined)
  const servers = unique(guestOrder.flatMap(({ uses = {} }) => Object.values(uses)))
  return (failedHosts, down) => {
    const failed = servers.filter((server) => {
      const attachments = Object.keys(lab.hosts[server]?.addresses ?? {}).map((net) => networkAttachmentId(net, server))
      return failedHosts.includes(server) || (attachments.length > 0 && attachments.every((id) => down.has(id)))
    })
    const dependants = findStorageDependants({ guestOrder }, failed)
    const lost = new Set([...failed, ...dependants.map(({ name }) => name)])
    return dependants
      .filter(({ name }) => Object.hasOwn(lab.hosts, name))
      .flatMap(({ name, uses = {} }) =>
        Object.entries(uses).map(([storage, server]) => ({ guest: name, storage, server })),
      )
      .filter(({ server }) => lost.has(server))
  }
}
