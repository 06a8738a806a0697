/** Which nodes of Proxmox VE have to come into one cluster, and in which order, or why they cannot. What the nodes report decides, not the lab. Pure. */
import type { ClusterMember, NodeCluster, Renderer } from '../../../../renderers/renderer.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { refusedRun, FailureError } from '../../failure.ts'
import type { Facts } from '../state/facts.ts'
import type { PveFacts } from '../state/pve-facts.ts'
import type { JoinPlan } from './join-losses.ts'

export interface Formation {
  /** Whose files say who is in the cluster. */
  readonly service: string
  readonly cluster: NodeCluster
  /** Makes the cluster; null where there is one already. */
  readonly founder: ClusterMember | null
  /** The member that the others come to. */
  readonly peer: ClusterMember
  /** Who is in it already. */
  readonly inside: readonly ClusterMember[]
  /** One after the other. */
  readonly joins: readonly ClusterMember[]
  /** Hosts that are in it, and that the lab has there no more; one after the other. */
  readonly leaves: readonly string[]
  /** What the joining nodes carry over. Absent until their settings have been read. */
  readonly joinPlan?: JoinPlan
}

/** A node with what it says of itself. */
interface Standing extends PveFacts {
  readonly member: ClusterMember
}

/** Null where just those who should be are in one cluster. `before`: what the hosts hold. Throws a FailureError, before anything is touched, where they cannot come into one. */
export function formationOf(
  before: Rendering,
  target: Rendering,
  renderers: readonly Renderer[],
  facts: ReadonlyMap<string, Facts>,
): Formation | null {
  for (const renderer of renderers) {
    const cluster = clusterOf(target, renderer)
    if (cluster === null) continue
    const standing = cluster.nodes.flatMap((member): readonly Standing[] => {
      const pve = facts.get(member.host)?.pve ?? null
      return pve === null ? [] : [{ ...pve, member }]
    })
    const outside = standing.filter((node) => node.cluster === null)
    const leaves = leaving(clusterOf(before, renderer), cluster, standing, facts)
    if (outside.length === 0 && leaves.length === 0) continue
    return { service: renderer.service, cluster, ...orderOf(cluster, standing, outside, facts), leaves }
  }
  return null
}

/** Throws a FailureError (exit 2) where nodes would come or go that --only leaves out. */
export function refuseHalf(formation: Formation | null, only: readonly string[]): void {
  if (formation === null || only.length === 0) return
  const { founder, joins, leaves } = formation
  const moved = [...(founder === null ? [] : [founder.host]), ...joins.map(({ host }) => host), ...leaves]
  const outside = moved.filter((host) => !only.includes(host))
  if (outside.length === 0) return
  const names = outside.join(', ')
  throw refusedRun(
    'node-excluded',
    `${names} would join or leave the cluster, and --only leaves ${outside.length === 1 ? 'it' : 'them'} out`,
    '--only',
    `deploy without --only, or name ${names} too`,
    2,
  )
}

/** Nodes of the lab's cluster until now that are in it still. Throws a FailureError where one of them cannot be taken out. */
function leaving(
  old: NodeCluster | null,
  { nodes }: NodeCluster,
  standing: readonly Standing[],
  facts: ReadonlyMap<string, Facts>,
): readonly string[] {
  const listed = new Set(standing.flatMap((node) => (node.cluster === null ? [] : node.nodes)))
  const left = (old?.nodes ?? []).flatMap(({ host }) =>
    nodes.some((node) => node.host === host) || !listed.has(host) ? [] : [host],
  )
  const peer = standing[0]?.member.host ?? ''
  const away = left.filter((host) => !facts.has(host))
  if (away.length > 0) {
    const names = away.join(', ')
    throw refusedRun(
      'node-excluded',
      `${names} ${away.length === 1 ? 'leaves' : 'leave'} the cluster, and cannot be asked: with its old corosync it must never come back`,
      names,
      `when ${names} is off for good, on ${peer}: ${away.map((host) => `pvecm delnode ${host}`).join('; ')}; then quorate deploy ${away.map((host) => `--without ${host}`).join(' ')}`,
    )
  }
  const full = left.filter((host) => (facts.get(host)?.pve?.guests[host] ?? 0) > 0)
  if (full.length > 0) {
    const names = full.join(', ')
    throw refusedRun(
      'node-has-guests',
      `${names} ${full.length === 1 ? 'leaves' : 'leave'} the cluster, and has guests: they would be in no cluster any more`,
      names,
      `move them to another node (qm migrate, pct migrate), and run quorate deploy again`,
    )
  }
  return left
}

/**
 * Services whose nodes have come or gone since the hosts were last deployed to, and are by now as the lab wants them: quorate's own doing, or that of a
 * person who was told to. Their files have changed with that.
 */
export function membersAreThere(
  before: Rendering,
  target: Rendering,
  renderers: readonly Renderer[],
  facts: ReadonlyMap<string, Facts>,
): readonly string[] {
  return renderers.flatMap((renderer) => {
    const [old, now] = [clusterOf(before, renderer), clusterOf(target, renderer)]
    if (old === null || now === null || isEqualSet(namesIn(old), namesIn(now))) return []
    const live = now.nodes.flatMap(({ host }) => {
      const pve = facts.get(host)?.pve ?? null
      return pve === null || pve.cluster === null ? [] : [pve.nodes]
    })
    return live.length > 0 && live.every((nodes) => isEqualSet(nodes, namesIn(now))) ? [renderer.service] : []
  })
}

function namesIn({ nodes }: NodeCluster): readonly string[] {
  return nodes.map(({ host }) => host)
}

function isEqualSet(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((name) => other.includes(name))
}

function clusterOf({ hosts }: Rendering, { service, cluster }: Renderer): NodeCluster | null {
  const settings = Object.entries(hosts).flatMap(([host, { services }]) =>
    services[service] === undefined ? [] : [[host, services[service].settings] as const],
  )
  return settings.length === 0 || cluster === undefined ? null : cluster(Object.fromEntries(settings))
}

function orderOf(
  cluster: NodeCluster,
  standing: readonly Standing[],
  outside: readonly Standing[],
  facts: ReadonlyMap<string, Facts>,
): Pick<Formation, 'founder' | 'peer' | 'inside' | 'joins'> {
  const inside = standing.filter((node) => node.cluster !== null)
  refuseUnasked(cluster, standing, inside)
  refuseUnready(standing, inside)
  // A node with guests cannot join, but it can be the first.
  const founder = inside.length > 0 ? null : (outside.find(hasGuests) ?? outside[0]!)
  const joins = outside.filter((node) => node !== founder)
  const full = joins.filter(hasGuests)
  if (full.length > 0) throw withGuests(full, founder ?? inside[0]!)
  const peer = founder ?? inside[0]!
  refuseFencing(peer, inside, facts)
  refuseThin(inside, joins)
  if (founder !== null) refuseLong(cluster)
  const members = (nodes: readonly Standing[]) => nodes.map(({ member }) => member)
  return { founder: founder?.member ?? null, peer: peer.member, inside: members(inside), joins: members(joins) }
}

/** The cluster would count on a node that has never been in it. */
function refuseUnasked({ nodes }: NodeCluster, standing: readonly Standing[], inside: readonly Standing[]): void {
  const known = [...standing.map(({ member }) => member.host), ...inside.flatMap((node) => node.nodes)]
  const missing = nodes.filter(({ host }) => !known.includes(host))
  if (missing.length === 0) return
  const names = missing.map(({ host }) => host).join(', ')
  throw refusedRun(
    'node-excluded',
    `${names} ${missing.length === 1 ? 'is' : 'are'} to be in the cluster, and ${missing.length === 1 ? 'was' : 'were'} not asked, or ${missing.length === 1 ? 'has' : 'have'} no Proxmox VE`,
    names,
    'let all nodes take part in this run, or take those that are gone out of the lab',
  )
}

function refuseUnready(standing: readonly Standing[], inside: readonly Standing[]): void {
  const down = standing.filter(({ isMounted }) => !isMounted)
  if (down.length > 0) {
    const names = namesOf(down)
    throw refusedRun(
      'pmxcfs-unavailable',
      `/etc/pve is not there on ${names}`,
      names,
      `on ${names}: systemctl start pve-cluster`,
    )
  }
  const clusters = new Set(inside.map(({ cluster }) => cluster))
  if (clusters.size > 1) {
    const each = inside.map(({ member, nodes }) => `${member.host} with ${nodes.join(', ')}`).join('; ')
    throw refusedRun(
      'cluster-mismatch',
      `the nodes are in different clusters (${each}), and a node cannot change its cluster`,
      namesOf(inside),
      'keep one cluster, and install the nodes of the other one anew',
    )
  }
  // Written by hand into an /etc/pve that is in no cluster: its next start would make it one of so many, with a vote too few.
  const half = standing.filter(({ cluster, nodes }) => cluster === null && nodes.length > 0)
  if (half.length > 0) {
    const names = namesOf(half)
    throw refusedRun(
      'cluster-mismatch',
      `${names} ${half.length === 1 ? 'is' : 'are'} in no cluster, and has a corosync.conf in /etc/pve that names ${half[0]?.nodes.join(', ')}: after the next restart /etc/pve would be read-only`,
      names,
      `on ${names}, before anything restarts there: rm /etc/pve/corosync.conf`,
    )
  }
}

/** While the second node joins, the first has one of two votes. */
function refuseFencing({ member, nodes }: Standing, inside: readonly Standing[], facts: ReadonlyMap<string, Facts>) {
  const ha = facts.get(member.host)?.ha
  if (inside.length > 0 && nodes.length > 1) return
  if (ha === undefined || ha === 'none' || ha === 'idle' || ha === 'disarmed') return
  throw refusedRun(
    'quorum-at-risk',
    `HA is ${ha} on ${member.host}, which has no quorum while the second node joins: after a minute without one its watchdog would reset it`,
    member.host,
    `on ${member.host}: ha-manager crm-command disarm-ha freeze; and ha-manager crm-command arm-ha when the nodes are one cluster`,
  )
}

/** A node counts from the moment in which it is let in, and votes only when its corosync runs. The second of all cannot but do so. */
function refuseThin(inside: readonly Standing[], joins: readonly Standing[]): void {
  const listed = new Set(inside.flatMap(({ nodes }) => nodes)).size
  if (listed < 2 || joins.length === 0) return
  const needed = Math.floor((listed + 1) / 2) + 1
  if (inside.length >= needed) return
  throw refusedRun(
    'quorum-at-risk',
    `${inside.length} of ${listed} nodes are there, and the cluster would have no quorum while ${joins[0]?.member.host} joins: it needs ${needed} then`,
    namesOf(inside),
    'bring the missing nodes back first',
  )
}

/** PVE/API2/ClusterConfig.pm, create. */
const longestName = 15

function refuseLong({ name }: NodeCluster): void {
  if (name.length <= longestName) return
  throw refusedRun(
    'cluster-name-invalid',
    `Proxmox VE makes no cluster of the name "${name}": it has ${name.length} characters, and ${longestName} are the most`,
    'services/corosync.yaml',
    'give it a shorter name there (cluster:)',
  )
}

function withGuests(full: readonly Standing[], first: Standing): FailureError {
  const names = namesOf(full)
  const counts = full.map((node) => `${guestsOf(node)} on ${node.member.host}`).join(', ')
  return refusedRun(
    'node-has-guests',
    `${names} cannot join the cluster of ${first.member.host}: Proxmox VE takes no node that has guests (${counts}), for it replaces all of their /etc/pve`,
    names,
    'back these guests up, remove them there, run quorate deploy, and restore them when the node is in the cluster',
  )
}

/** Of its whole /etc/pve: that is what pvecm looks at. */
function guestsOf({ guests }: Standing): number {
  return Object.values(guests).reduce((sum, count) => sum + count, 0)
}

function hasGuests(node: Standing): boolean {
  return guestsOf(node) > 0
}

function namesOf(nodes: readonly Standing[]): string {
  return nodes.map(({ member }) => member.host).join(', ')
}
