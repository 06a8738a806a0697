/** Predicts on which node HA restarts each guest of a failed node, and why some guests cannot start. Pure. */
import {
  warningFinding,
  hostLabPath,
  listGuestNodeTies,
  networkAttachmentId,
  type FailoverPolicy,
  type Finding,
  type Host,
  type Id,
  type Lab,
  type FailoverGuest,
} from '../../../renderers/renderer.ts'
import { formatMebibytes } from '../definition/resolve/mebibytes.ts'
import { findUplinkNetwork } from '../../../renderers/shared/network/attachments.ts'
import { findGuestPlacementObstacles } from '../../../renderers/shared/guests/node-ties.ts'
import { omitUndefined } from '../../../renderers/shared/collections.ts'

/** A guest that another node has to start. */
export interface GuestFailover {
  readonly guest: string
  readonly from: string
  /** The node that HA would choose; null if there is none. */
  readonly to: string | null
  /** Whether the guest can start there. "unknown" if the lab lacks the information. */
  readonly runs: 'yes' | 'no' | 'unknown'
  /**
   * The most data that can be lost, in minutes, because the disks on the target are replicas. Absent if nothing is
   * lost.
   */
  readonly lossMinutes?: number
  /** Why the guest cannot start, and where in the lab to fix that; null if it can. */
  readonly fix: Finding | null
}

/** The state of the cluster after a failure. */
export interface ClusterStateAfterFailure {
  /** The nodes that can still start guests. */
  readonly nodes: readonly string[]
  readonly down: ReadonlySet<Id>
}

/**
 * One entry per HA guest on a failed node, in the order in which guests are placed. Empty if no node is left to start
 * them.
 */
export function predictGuestFailovers(
  lab: Lab,
  failover: FailoverPolicy,
  failedNodes: ReadonlySet<string>,
  cluster: ClusterStateAfterFailure,
): readonly GuestFailover[] {
  if (cluster.nodes.length === 0) return []
  const homeNode = (name: string) => lab.hosts[name]?.guest?.node ?? ''
  const placement = new Map(failover.guests.map(({ guest }) => [guest, homeNode(guest)]))
  const found: GuestFailover[] = []
  for (const haGuest of failover.guests) {
    const from = homeNode(haGuest.guest)
    if (!failedNodes.has(from)) continue
    const { guest, ranks, apartFrom = [], lossMinutes } = haGuest
    const rank = ranks.find((names) => names.some((name) => cluster.nodes.includes(name))) ?? []
    // HA drops the nodes of the guests that this one is kept apart from only after it has chosen the rank.
    const taken = apartFrom.map((name) => placement.get(name) ?? homeNode(name))
    const candidates = rank.filter((name) => cluster.nodes.includes(name) && !taken.includes(name))
    const to = findLeastLoadedNode(candidates, [...placement.values()])
    if (to !== null) placement.set(guest, to)
    const obstacle = findObstacle(lab, failover, haGuest, to, cluster, placement)
    if (obstacle === null) found.push({ guest, from, to, ...omitUndefined({ lossMinutes }), runs: 'yes', fix: null })
    else found.push({ guest, from, to, ...obstacle })
  }
  return found
}

function findLeastLoadedNode(nodes: readonly string[], placement: readonly string[]): string | null {
  const load = (name: string) => placement.filter((node) => node === name).length
  return nodes.toSorted((a, b) => load(a) - load(b) || (a < b ? -1 : 1))[0] ?? null
}

type FailoverObstacle = Pick<GuestFailover, 'runs' | 'fix'>

const rule = 'not-started-elsewhere'

function findObstacle(
  lab: Lab,
  { ownMemoryMiB, guestMemoryMiB = {} }: FailoverPolicy,
  { guest, disks, at, disksAt, apartFrom, hasListedNodes, ranks }: FailoverGuest,
  to: string | null,
  { nodes, down }: ClusterStateAfterFailure,
  placement: ReadonlyMap<string, string>,
): FailoverObstacle | null {
  const blocked = (labPath: typeof at, message: string, help: string): FailoverObstacle => ({
    runs: 'no',
    fix: warningFinding(rule, labPath, message, help),
  })
  const withMemory = (each: Host): Host =>
    Object.hasOwn(guestMemoryMiB, each.name) ? { ...each, memoryMiB: guestMemoryMiB[each.name]! } : each
  const host = lab.hosts[guest] && withMemory(lab.hosts[guest])
  const node = to === null ? undefined : lab.hosts[to]
  if (host === undefined) return null
  const ties = listGuestNodeTies(host)
  const others = Object.values(lab.hosts)
    .filter(({ name, guest: facts }) => facts !== null && name !== guest && (placement.get(name) ?? facts.node) === to)
    .map(withMemory)
  const taken = others.reduce((sum, { memoryMiB = Number.NaN }) => sum + memoryMiB, ownMemoryMiB)
  const freeMiB = Math.max(0, (node?.memoryMiB ?? Number.NaN) - taken)
  const isConnected = (network: string) => {
    const uplink = node === undefined ? null : findUplinkNetwork(lab, node, network)
    return uplink !== null && !down.has(networkAttachmentId(uplink, to ?? ''))
  }
  const [obstacle] = findGuestPlacementObstacles({
    ties,
    isRunning: false,
    storages: new Map([['disks', disks?.includes(to ?? '') === true]]),
    networks: new Map(Object.keys(host.addresses).map((network) => [network, isConnected(network)])),
    memory: { needed: host.memoryMiB ?? Number.NaN, spare: freeMiB },
  })
  if (obstacle?.kind === 'device') {
    const [tie] = obstacle.ties
    return blocked(tie.at, `${guest} cannot fail over, because ${tie.what} ties it to ${host.guest?.node}`, tie.help)
  }
  if (node === undefined) {
    const message = `no other node is allowed to start ${guest}`
    if (apartFrom === undefined || !ranks.flat().some((name) => nodes.includes(name)))
      return blocked(at, message, 'add another node to its placement in services/proxmox.yaml')
    const hasPlacement = hasListedNodes === true || ranks.length > 1
    const addNode = hasPlacement ? 'give one more node the highest priority in its placement' : 'add a node'
    const help = `${addNode}, or remove the guest from "antiAffinity" in services/proxmox.yaml`
    return blocked(at, `${message}, which is kept apart from ${apartFrom.join(', ')}`, help)
  }
  if (disks === null) {
    const message = `quorate cannot tell whether ${node.name} can start ${guest}, because the lab does not say which storage has the guest's disks`
    const help =
      'name the storage that has the disks (storage: NAME), and describe it under "storage" in services/proxmox.yaml'
    return { runs: 'unknown', fix: warningFinding(rule, disksAt, message, help) }
  }
  if (obstacle?.kind === 'storage') {
    const help = `move the disks to shared storage that ${node.name} can use, and name that storage here`
    return blocked(disksAt, `${guest} would fail over to ${node.name}, which has no access to the guest's disks`, help)
  }
  if (obstacle?.kind === 'network') {
    const message = `${guest} would fail over to ${node.name}, which is not connected to the guest's network "${obstacle.name}"`
    return blocked(hostLabPath(node, 'addresses'), message, `give ${node.name} an address in "${obstacle.name}"`)
  }
  if (obstacle?.kind === 'memory') return describeMemoryObstacle(host, node, others, freeMiB)
  if (ties[0] === undefined || hasListedNodes === true) return null
  const message = `quorate cannot tell whether ${node.name} has ${ties[0].what}, which ${guest} needs`
  return { runs: 'unknown', fix: warningFinding(rule, ties[0].at, message, ties[0].help) }
}

/** `others` are the guests that already run on the node. */
function describeMemoryObstacle(guest: Host, node: Host, others: readonly Host[], spareMiB: number): FailoverObstacle {
  const unsized = [node, guest, ...others].find(({ memoryMiB }) => memoryMiB === undefined)
  if (unsized !== undefined) {
    const what = unsized.kind === 'node' ? `${unsized.name} has` : `${unsized.name} uses`
    const message = `quorate cannot tell whether ${guest.name} fits on ${node.name}, because the lab does not say how much memory ${what}`
    const help = `write the memory that it has now, for example  memory: ${unsized.kind === 'node' ? '64GiB' : '4GiB'}`
    return { runs: 'unknown', fix: warningFinding(rule, hostLabPath(unsized, 'memory'), message, help) }
  }
  const message = `${guest.name} needs ${formatMebibytes(guest.memoryMiB ?? 0)} of memory, but would fail over to ${node.name}, which has only ${formatMebibytes(spareMiB)} free`
  const help = `give ${node.name} more memory or fewer guests, or let ${guest.name} fail over to a node with more free memory`
  return { runs: 'no', fix: warningFinding(rule, hostLabPath(node, 'memory'), message, help) }
}
