/**
 * Plans which Proxmox VE nodes create, join or leave the cluster, and in which order. The plan starts from what the
 * nodes report, not from the lab. Pure.
 */
import { fetchRefsAdvice } from '../../bundle/revisions/git.ts'
import { disarmAnyHaVersionAdvice } from '../disarm-advice.ts'
import type { ProxmoxClusterMember, ProxmoxCluster, Renderer } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused, type FailureError } from '../../failure.ts'
import type { HostFacts, PveNodeClusterFacts, LabFacts } from '../../hosts/state/facts.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { sumBy, filterValues, mapValues } from '../../../../renderers/shared/collections.ts'
import type { JoinSettings } from './join-settings.ts'

export interface ClusterMembershipPlan {
  /** The service whose files define the cluster's membership. */
  readonly service: string
  readonly cluster: ProxmoxCluster
  /** The node that creates the cluster. Null if the cluster already exists. */
  readonly founder: ProxmoxClusterMember | null
  /** The member through which the other nodes join. */
  readonly peer: ProxmoxClusterMember
  /** The nodes that are already members. */
  readonly existingMembers: readonly ProxmoxClusterMember[]
  /** The nodes that join, in order. */
  readonly joiningNodes: readonly ProxmoxClusterMember[]
  /** The members that the lab has removed from the cluster, in the order in which they leave. */
  readonly leavingNodes: readonly string[]
  /** The settings that the joining nodes carry over. Absent until their settings have been read. */
  readonly joinPlan?: JoinSettings
}

/** A cluster member of the lab, with the state that the node reports. */
interface NodeState extends PveNodeClusterFacts {
  readonly member: ProxmoxClusterMember
}

/** A review derives these from the lab. */
export type MembershipFacts = ReadonlyMap<string, Pick<HostFacts, 'pve' | 'ha'>>

type Nodes = readonly NodeState[]
type JoinOrder = Pick<ClusterMembershipPlan, 'founder' | 'peer' | 'existingMembers' | 'joiningNodes'>

/**
 * Returns null if the cluster already has exactly the desired members. `before` is the rendering that is deployed on
 * the hosts. Throws a FailureError, before anything is changed, if the nodes cannot form one cluster.
 */
export function planClusterMembership(
  before: LabRendering,
  target: LabRendering,
  renderers: readonly Renderer[],
  facts: MembershipFacts,
): ClusterMembershipPlan | null {
  for (const renderer of renderers) {
    const cluster = renderedCluster(target, renderer)
    if (cluster === null) continue
    const states = cluster.nodes.flatMap((member) => {
      const pve = facts.get(member.host)?.pve
      return pve == null ? [] : { ...pve, member }
    })
    const leavingNodes = findLeavingNodes(
      listDroppedNodes(renderedCluster(before, renderer), cluster),
      states,
      facts,
      target,
    )
    if (states.every((node) => node.cluster !== null) && leavingNodes.length === 0) continue
    return { service: renderer.service, cluster, ...planJoinOrder(cluster, states, facts, target), leavingNodes }
  }
  return null
}

export function renderedCluster({ hosts }: LabRendering, { service, cluster }: Renderer): ProxmoxCluster | null {
  if (cluster === undefined) return null
  const members = filterValues(hosts, ({ services }) => services[service] !== undefined)
  if (Object.keys(members).length === 0) return null
  return cluster(mapValues(members, ({ services }) => services[service]!.settings))
}

function listDroppedNodes(old: ProxmoxCluster | null, next: ProxmoxCluster | null): readonly string[] {
  return old === null || next === null ? [] : memberNames(old).filter((host) => !memberNames(next).includes(host))
}

/** Returns those of the `dropped` nodes that are still members. Throws a FailureError if one cannot be removed. */
function findLeavingNodes(
  dropped: readonly string[],
  states: Nodes,
  facts: MembershipFacts,
  target: LabRendering,
): readonly string[] {
  const removed = dropped.filter((host) => states.some((node) => node.cluster !== null && node.nodes.includes(host)))
  const peer = states[0]?.member.host ?? ''
  const unreachable = removed.filter((host) => !facts.has(host))
  if (unreachable.length > 0) {
    const names = unreachable.join(', ')
    const unknown = unreachable.filter((host) => !Object.hasOwn(target.hosts, host)).join(', ')
    const fetch = `quorate has not tried to reach ${unknown}, because this clone lacks the deployed commit; ${fetchRefsAdvice} ("git fetch --unshallow" in a shallow clone), and deploy again. Only for a node that is lost: `
    throw refused('node-excluded', names, {
      what: `${names} would leave the cluster but cannot be contacted, and a removed node must never come back online with its old corosync configuration`,
      next: `${unknown === '' ? '' : fetch}after powering off ${names} permanently, run on ${peer}: ${unreachable.map((host) => `pvecm delnode ${host}`).join('; ')}; then run quorate deploy ${unreachable.map((host) => `--without ${host}`).join(' ')} --apply. If the remaining nodes lack quorum, first run "pvecm expected N" with their number of votes`,
      suggests: { without: unreachable },
    })
  }
  const nodesWithGuests = removed.filter((host) => (facts.get(host)?.pve?.guests[host] ?? 0) > 0)
  if (nodesWithGuests.length > 0) {
    const names = nodesWithGuests.join(', ')
    throw refused('node-has-guests', names, {
      what: `${names} would leave the cluster but still ${inflect(nodesWithGuests, 'has', 'have')} guests, which would end up outside the cluster`,
      next: `migrate the guests to another node (qm migrate, pct migrate), remove any replication job to ${names} that is not the lab's (pvesr delete), and run quorate deploy again`,
    })
  }
  return removed
}

function planJoinOrder(
  cluster: ProxmoxCluster,
  states: Nodes,
  facts: MembershipFacts,
  target: LabRendering,
): JoinOrder {
  const inside = states.filter((node) => node.cluster !== null)
  refuseUninspectedNodes(cluster, states, inside)
  refuseUnreadyNodes(states, inside)
  // A node with guests cannot join a cluster, but it can create one.
  const founder = inside.length > 0 ? null : (states.find((node) => countGuests(node) > 0) ?? states[0]!)
  const peer = founder ?? inside[0]!
  const joins = states.filter((node) => node.cluster === null && node !== founder)
  const nodesWithGuests = joins.filter((node) => countGuests(node) > 0)
  if (nodesWithGuests.length > 0) throw nodesHaveGuestsError(nodesWithGuests, peer, target)
  refuseFencingRisk(peer, inside, facts)
  refuseQuorumLoss(inside, joins)
  if (founder !== null) refuseLongClusterName(cluster)
  const existingMembers = inside.map(({ member }) => member)
  const joiningNodes = joins.map(({ member }) => member)
  return { founder: founder?.member ?? null, peer: peer.member, existingMembers, joiningNodes }
}

/** A node that was not inspected must be a member already, or the cluster would expect a vote that never comes. */
function refuseUninspectedNodes({ nodes }: ProxmoxCluster, nodeStates: Nodes, existingMembers: Nodes): void {
  const known = [...nodeStates.map(({ member }) => member.host), ...existingMembers.flatMap((node) => node.nodes)]
  const missing = nodes.filter(({ host }) => !known.includes(host))
  if (missing.length === 0) return
  const names = missing.map(({ host }) => host).join(', ')
  throw refused('node-excluded', names, {
    what: `${names} should be in the cluster, but ${inflect(missing, 'was', 'were')} not contacted or ${inflect(missing, 'does', 'do')} not run Proxmox VE`,
    next: 'include all nodes in this run, or remove the nodes that no longer exist from the lab',
  })
}

function refuseUnreadyNodes(nodeStates: Nodes, existingMembers: Nodes): void {
  const down = formatNodeNames(nodeStates.filter(({ isMounted }) => !isMounted))
  if (down !== '') {
    const next = `on ${down}: systemctl start pve-cluster`
    throw refused('pmxcfs-unavailable', down, { what: `/etc/pve is not mounted on ${down}`, next })
  }
  if (new Set(existingMembers.map(({ cluster }) => cluster)).size > 1) {
    const descriptions = existingMembers.map(({ member, nodes }) => `${member.host} with ${nodes.join(', ')}`)
    throw refused('cluster-mismatch', formatNodeNames(existingMembers), {
      what: `the nodes are in different clusters (${descriptions.join('; ')}), and a node cannot move to another cluster`,
      next: 'keep one cluster and reinstall the nodes of the other',
    })
  }
  // A corosync.conf was written by hand into the /etc/pve of a standalone node. After its next restart the node would
  // expect the listed members and lack quorum.
  const withStrayConf = nodeStates.filter(({ cluster, nodes }) => cluster === null && nodes.length > 0)
  if (withStrayConf.length > 0) {
    const names = formatNodeNames(withStrayConf)
    throw refused('cluster-mismatch', names, {
      what: `${names} ${inflect(withStrayConf, 'is not in a cluster but has', 'are not in a cluster but have')} a corosync.conf in /etc/pve that lists ${withStrayConf[0]?.nodes.join(', ')}, so /etc/pve would be read-only after the next restart`,
      next: `on ${names}, before anything restarts there: rm /etc/pve/corosync.conf`,
    })
  }
}

/** While the second node joins, the first node has only one of two votes, so an active HA could fence it. */
function refuseFencingRisk({ member, nodes }: NodeState, existingMembers: Nodes, facts: MembershipFacts): void {
  const ha = facts.get(member.host)?.ha
  if (existingMembers.length > 0 && nodes.length > 1) return
  if (ha === undefined || ha === 'none' || ha === 'idle' || ha === 'disarmed') return
  throw refused('quorum-at-risk', member.host, {
    what: `HA is ${ha} on ${member.host}, which has no quorum while the second node joins, and the watchdog resets a node after a minute without quorum`,
    next: `disarm HA on ${member.host} until the nodes have joined: ${disarmAnyHaVersionAdvice}`,
  })
}

/**
 * Refuses a join that would cost the quorum. A node raises the expected votes as soon as it is added, but votes only
 * once its corosync runs. The second node of a cluster is exempt, because the loss is unavoidable there.
 */
function refuseQuorumLoss(existingMembers: Nodes, joins: Nodes): void {
  const listed = new Set(existingMembers.flatMap(({ nodes }) => nodes)).size
  if (listed < 2 || joins.length === 0) return
  const needed = Math.floor((listed + 1) / 2) + 1
  if (existingMembers.length >= needed) return
  throw refused('quorum-at-risk', formatNodeNames(existingMembers), {
    what: `only ${existingMembers.length} of ${listed} nodes are online, but the cluster needs ${needed} to keep its quorum while ${joins[0]?.member.host} joins`,
    next: 'bring the missing nodes back online first',
  })
}

/** Source: PVE/API2/ClusterConfig.pm, create. */
const maxClusterNameLength = 15

function refuseLongClusterName({ name }: ProxmoxCluster): void {
  if (name.length <= maxClusterNameLength) return
  throw refused('cluster-name-invalid', 'services/corosync.yaml', {
    what: `the cluster name "${name}" has ${name.length} characters, but Proxmox VE allows at most ${maxClusterNameLength}`,
    next: 'set "cluster" to a shorter name',
  })
}

function nodesHaveGuestsError(nodesWithGuests: Nodes, first: NodeState, target: LabRendering): FailureError {
  const { guestOrder = [] } = target
  // A deployment stops at a guest of the lab that no longer exists.
  const inLab = guestOrder.filter(({ node }) => nodesWithGuests.some(({ member }) => member.host === node))
  const deploy = ['quorate deploy --apply', ...inLab.map(({ name }) => `--without ${name}`)].join(' ')
  const restore = inLab.length === 0 ? '' : ` ("quorate restore ${inLab.map(({ name }) => name).join(' ')} --apply")`
  const names = formatNodeNames(nodesWithGuests)
  const counts = nodesWithGuests.map((node) => `${countGuests(node)} on ${node.member.host}`).join(', ')
  return refused('node-has-guests', names, {
    what: `${names} cannot join the cluster of ${first.member.host}: Proxmox VE does not accept a node that has guests (${counts}), because joining replaces the node's /etc/pve`,
    next: `back up these guests with all their disks, remove them from the node, run "${deploy}", and restore them after the node has joined${restore}`,
    suggests: { without: inLab.map(({ name }) => name) },
  })
}

/** Counts the guests in the node's entire /etc/pve, as pvecm does. */
function countGuests({ guests }: NodeState): number {
  return sumBy(Object.values(guests), (count) => count)
}

function formatNodeNames(nodes: Nodes): string {
  return nodes.map(({ member }) => member.host).join(', ')
}

/** Throws a FailureError (exit 2) if --only excludes a node that would join or leave. */
export function refusePartialClusterJoinOrLeave(plan: ClusterMembershipPlan | null, only: readonly string[]): void {
  if (plan === null || only.length === 0) return
  const { founder, joiningNodes, leavingNodes } = plan
  const entering = founder === null ? joiningNodes : [founder, ...joiningNodes]
  const excluded = [...entering.map(({ host }) => host), ...leavingNodes].filter((host) => !only.includes(host))
  if (excluded.length === 0) return
  const names = excluded.join(', ')
  throw refused('node-excluded', '--only', {
    what: `${names} would join or leave the cluster, but --only excludes ${inflect(excluded, 'it', 'them')}`,
    next: `deploy without --only, or add ${names} to it`,
    exit: 2,
  })
}

/**
 * Returns the services whose cluster has already gained or lost the nodes that the lab asks for since the last
 * deployment. Either quorate made that change, or a person following its instructions did. The change has also modified
 * these services' files.
 */
export function servicesWithClusterChangeDone(
  before: LabRendering,
  target: LabRendering,
  renderers: readonly Renderer[],
  facts: LabFacts,
): readonly string[] {
  return renderers.flatMap((renderer) => {
    const old = renderedCluster(before, renderer)
    const next = renderedCluster(target, renderer)
    if (old === null || next === null || isEqualSet(memberNames(old), memberNames(next))) return []
    const live = next.nodes.flatMap(({ host }) => facts.get(host)?.pve ?? []).filter(({ cluster }) => cluster !== null)
    return live.length > 0 && live.every(({ nodes }) => isEqualSet(nodes, memberNames(next))) ? [renderer.service] : []
  })
}

/** Returns the members that the lab has removed, including those that cannot be contacted. */
export function listRemovedClusterMembers(
  before: LabRendering,
  target: LabRendering,
  renderers: readonly Renderer[],
  facts: LabFacts,
): readonly string[] {
  const listed = new Set([...facts.values()].flatMap(({ pve }) => pve?.nodes ?? []))
  return renderers
    .flatMap((renderer) => listDroppedNodes(renderedCluster(before, renderer), renderedCluster(target, renderer)))
    .filter((host) => listed.has(host))
}

function memberNames({ nodes }: ProxmoxCluster): readonly string[] {
  return nodes.map(({ host }) => host)
}

function isEqualSet(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((name) => other.includes(name))
}

/** For a rollout that is planned before the cluster is formed. A joining node gets the cluster's /etc/pve. */
export function predictFactsAfterJoin(facts: LabFacts, plan: ClusterMembershipPlan | null): LabFacts {
  const peer = plan && facts.get(plan.peer.host)
  if (plan === null || peer?.pve == null) return facts
  const cluster = peer.pve.cluster ?? 'to be formed'
  const mergeSharedPaths = <T>(from: Readonly<Record<string, T>>, to: Readonly<Record<string, T>>) =>
    mapValues(to, (value, path) => (isPmxcfsPath(path) ? (from[path] ?? value) : value))
  const predicted = new Map(facts).set(plan.peer.host, { ...peer, pve: { ...peer.pve, cluster } })
  for (const { host } of plan.joiningNodes) {
    const fact = facts.get(host)
    if (fact?.pve == null) continue
    predicted.set(host, {
      ...fact,
      paths: mergeSharedPaths(peer.paths, fact.paths),
      texts: mergeSharedPaths(peer.texts, fact.texts),
      serials: mergeSharedPaths(peer.serials, fact.serials),
      managed: fact.managed.filter(({ store }) => store !== 'pmxcfs'),
      pve: { ...fact.pve, cluster },
    })
  }
  return predicted
}

export function isPmxcfsPath(path: string): boolean {
  return path.startsWith('/etc/pve/')
}
