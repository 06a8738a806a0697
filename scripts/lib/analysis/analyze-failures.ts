/** Computes the impact on the lab of every single failure, and of two nodes failing at once. Pure. */
import {
  clusterFilesystemId,
  networkAttachmentId,
  listNodes,
  type Finding,
  type Id,
  type FailoverPolicy,
  type Group,
  type Lab,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { compareStrings, unique, sumBy } from '../../../renderers/shared/collections.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { collectAvailabilityGroups } from '../rollout/groups.ts'
import type { Problem } from '../definition/problem.ts'
import { enabledRenderers } from '../definition/service-settings.ts'
import {
  hostFailure,
  failedComponentIds,
  listSingleFailures,
  listLinkFailures,
  maxNodesForAllPairs,
  listNodePairs,
  type FailureScenario,
  type LinkFailure,
  type NodePair,
} from './failure-scenario.ts'
import {
  recoversAfterFailover,
  createGroupCapacityCalculator,
  requireIrreplaceableMembers,
  userFacingGroups,
  type GroupCapacity,
  type CapacityCalculator,
} from './group-capacity.ts'
import type { GuestFailover } from './guest-failover.ts'
import {
  createLostStorageFinder,
  createCascade,
  createStalledGuestFinder,
  simulateFailure,
  type LostStorage,
  type FailureModel,
} from './simulate-failure.ts'
import {
  singleNodeLabWarning,
  nonRedundantNetworkWarnings,
  singlePointOfFailureWarning,
  storageServerWarning,
  type HaAvailability,
} from './single-point-of-failure.ts'

export interface FailureImpact extends FailureScenario {
  /**
   * How severe the failure is:
   * - outage: a service stays unavailable.
   * - pause: a service is unavailable for some minutes, until other nodes have started the failed node's guests.
   * - no-margin: everything keeps running, but one more failure could cause an outage.
   */
  readonly outcome: 'outage' | 'pause' | 'no-margin' | 'fine'
  /** Set if the outage lasts only if a guest cannot start on another node, and the lab does not say whether it can. */
  readonly isUncertain?: true
  /** Everything that is down before any failover, sorted: "corosync@pve1", "net:cluster@pve1". */
  readonly down: readonly Id[]
  /** The remaining capacity of each group that loses a member, worst first. */
  readonly groups: readonly GroupCapacity[]
  readonly moves: readonly VirtualIpFailover[]
  /** Nodes that are fenced (reset) a minute later, because they have lost quorum and run HA guests. Sorted. */
  readonly resets: readonly string[]
  /** HA guests that other nodes have to start. */
  readonly restarts: readonly GuestFailover[]
  /** The guests that stop because the host that serves their storage is down. Absent if there are none. */
  readonly dependants?: readonly LostStorage[]
  /** For each group that a single failure takes down: the cause, and where in the lab to fix it. */
  readonly fixes: readonly Finding[]
}

/** A virtual IP that moves to another host. */
export interface VirtualIpFailover {
  readonly address: string
  readonly from: string
  readonly to: string
}

/**
 * Returns the impacts, worst first: outages from a single failure, then from two nodes, then failures that leave no
 * margin. `kinds` limits which failures are analyzed. `assumesFailover` ignores `Group.noFailover`.
 */
export function analyzeFailureScenarios(
  lab: Lab,
  rendering: LabRendering,
  renderers: readonly Renderer[],
  kinds: readonly FailureScenario['kind'][] = ['node', 'two-nodes', 'guest', 'carrier', 'network', 'line'],
  { assumesFailover = false }: { readonly assumesFailover?: boolean } = {},
): readonly FailureImpact[] {
  const groups = [...collectAvailabilityGroups(rendering).values()]
  const essential = userFacingGroups(lab, groups, renderers)
  const members = unique([...groups, ...essential].flatMap((group) => group.members))
  const running = enabledRenderers(lab, renderers)
  const failover = running.flatMap((renderer) => renderer.failover?.(lab) ?? [])[0] ?? null
  const diskGroups = running.flatMap((renderer) => Object.entries(renderer.diskGroups?.(lab) ?? {}))
  const provided = groups.flatMap((group) =>
    unique(group.members.flatMap(({ provides }) => provides)).map((id) => ({ id, group })),
  )
  const context = {
    stalled: createStalledGuestFinder(lab, groups, Object.fromEntries(diskGroups)),
    findLostStorages: createLostStorageFinder(lab, rendering),
    lab,
    members,
    failover,
    ha: describeHaAvailability(groups, failover),
    cascade: createCascade(lab, members),
    providers: Map.groupBy(provided, ({ id }) => id),
    capacities: createGroupCapacityCalculator(assumesFailover ? essential : essential.map(requireIrreplaceableMembers)),
  }
  const nodes = listNodes(lab)
    .map(({ name }) => name)
    .toSorted(compareStrings)
  const single = listSingleFailures(lab, nodes, members)
    .filter(({ kind }) => kinds.includes(kind))
    .map((failure) => failureImpact(context, failure, failedComponentIds(failure)))
  const nodeFailures = single.filter(({ kind }) => kind === 'node')
  const pairs = kinds.includes('two-nodes') ? selectNodePairs(nodes, nodeFailures) : []
  const carried = running.flatMap((renderer) => renderer.carried?.(lab) ?? [])
  const links = kinds.includes('line') ? listLinkFailures(lab, nodes, groups, carried) : []
  const all = [
    ...single,
    ...pairs.map((pair) => failureImpact(context, hostFailure('two-nodes', pair), [])),
    ...links.map((link) => linkFailureImpact(context, link)),
  ]
  return all.toSorted(
    (a, b) =>
      severityRank(a) - severityRank(b) ||
      countFailedGroups(b) - countFailedGroups(a) ||
      b.groups.length - a.groups.length,
  )
}

interface AnalysisContext extends FailureModel {
  readonly ha: HaAvailability
  /** Covers the groups that users rely on. */
  readonly capacities: CapacityCalculator
}

function describeHaAvailability(groups: readonly Group[], failover: FailoverPolicy | null): HaAvailability {
  const expendableNodes = new Set<string>()
  for (const { members, minimum } of groups) {
    // With a minimum of one vote, both halves of a split cluster would start the guest.
    if (minimum <= 1) continue
    const spareVotes = sumBy(members, ({ votes }) => votes) - minimum
    for (const { host, votes, provides } of members)
      if (provides.includes(clusterFilesystemId(host)) && votes <= spareVotes) expendableNodes.add(host)
  }
  return { guests: new Set(failover?.guests.map(({ guest }) => guest)), expendableNodes }
}

/** Either end of the link may be the one that is isolated, so this reports the worse case. */
function linkFailureImpact(context: AnalysisContext, { ends, splitNetworks, fixes }: LinkFailure): FailureImpact {
  const attachments = (node: string) => splitNetworks.map((network) => networkAttachmentId(network, node))
  const one = failureImpact(context, hostFailure('line', ends), attachments(ends[0]))
  const other = failureImpact(context, hostFailure('line', ends), attachments(ends[1]))
  const worse = severityRank(other) < severityRank(one) || other.resets.length > one.resets.length ? other : one
  return { ...worse, fixes }
}

function failureImpact(context: AnalysisContext, failure: FailureScenario, failed: readonly Id[]): FailureImpact {
  const { lab } = context
  const { down, later, atBest, resets, restarts, dependants } = simulateFailure(context, failure, failed)
  const affected = context.capacities(down, later)
  const groups = affected.map(({ capacity }) => capacity)
  const bestCase = atBest === later ? affected : context.capacities(down, atBest)
  const lostGroups = bestCase.filter(({ capacity }) => staysDown(capacity)).map(({ group }) => group)
  const isUncertain = groups.some(staysDown) && lostGroups.length === 0
  const isOnlyNode = failure.kind === 'node' && listNodes(lab).length === 1
  const listFixes = (): readonly Finding[] => {
    if (failure.kind === 'two-nodes') return []
    if (isOnlyNode) return listNodes(lab).map(singleNodeLabWarning)
    // The fix for a guest without storage is that of the storage's group.
    const withoutStorage = new Set(context.stalled.withoutStorage(down))
    const toFix = lostGroups.filter(({ members }) => !members.some(({ host }) => withoutStorage.has(host)))
    if (failure.network !== null) return nonRedundantNetworkWarnings(failure.network, toFix)
    return toFix.map((group) => {
      const lost = dependants.find(({ guest }) => group.members.some(({ host }) => host === guest))
      return lost ? storageServerWarning(lab, lost) : singlePointOfFailureWarning(lab, failure, group, context.ha)
    })
  }
  return {
    ...failure,
    outcome: isOnlyNode ? 'outage' : classifyOutcome(groups),
    ...(isUncertain && { isUncertain }),
    down: [...down].toSorted(compareStrings),
    groups: groups.toSorted((a, b) => a.margin - b.margin || compareStrings(a.group, b.group)),
    moves: affected.flatMap(({ group }) => vipMoves(group, down)),
    resets,
    restarts,
    ...(dependants.length > 0 && { dependants }),
    fixes: listFixes(),
  }
}

/**
 * Returns the virtual IPs that move because of the failure. If only one member of a group holds the addresses at a
 * time, that member is the last available one in the group's order.
 */
function vipMoves({ members, agree, offers = [] }: Group, down: ReadonlySet<Id>): readonly VirtualIpFailover[] {
  const from = members.at(-1)
  const to = members.findLast(({ id }) => !down.has(id))
  if (!agree.some(({ across }) => across === 'one') || from === undefined || to === undefined || from === to) return []
  const addresses = offers.filter((offer) => offer.kind === 'address')
  return addresses.map(({ address }) => ({ address, from: from.host, to: to.host }))
}

function classifyOutcome(groups: readonly GroupCapacity[]): FailureImpact['outcome'] {
  const margin = Math.min(1, ...groups.map((group) => group.margin))
  if (margin < 0) return groups.some(staysDown) ? 'outage' : 'pause'
  return margin === 0 ? 'no-margin' : 'fine'
}

function staysDown(group: GroupCapacity): boolean {
  return group.margin < 0 && !recoversAfterFailover(group)
}

function severityRank({ outcome, kind }: FailureImpact): number {
  return ['outage', 'pause', 'no-margin', 'fine'].indexOf(outcome) * 2 + Number(kind === 'two-nodes')
}

function countFailedGroups({ groups }: FailureImpact): number {
  return groups.filter(({ margin }) => margin < 0).length
}

/**
 * Returns all pairs of nodes if there are at most `maxNodes` nodes. In a larger lab, returns a pair only if:
 * - the two nodes together take a group below its minimum, or
 * - one node is the failover target of the other.
 * A group that one node takes down alone is already reported for that node. `nodes` must be sorted. `singleImpacts` has
 * the impact of each node failing alone.
 */
export function selectNodePairs(
  nodes: readonly string[],
  singleImpacts: readonly FailureImpact[],
  maxNodes = maxNodesForAllPairs,
): readonly NodePair[] {
  if (nodes.length <= maxNodes) return listNodePairs(nodes)
  const found = new Map<string, NodePair>()
  const add = (one: string, other: string) => {
    const pair: NodePair = one < other ? [one, other] : [other, one]
    found.set(pair.join(' '), pair)
  }
  const survived = singleImpacts
    .flatMap(({ hosts, groups }) => groups.map((each) => ({ ...each, node: hosts[0]!, lost: each.before - each.left })))
    .filter(({ margin }) => margin >= 0)
  for (const unsorted of Map.groupBy(survived, ({ group }) => group).values()) {
    const losses = unsorted.toSorted((a, b) => b.lost - a.lost)
    for (const [index, { node, margin }] of losses.entries()) {
      // The list is sorted, so stop at the first node whose loss is too small.
      for (let next = index + 1; next < losses.length && losses[next]!.lost > margin; next += 1)
        add(node, losses[next]!.node)
    }
  }
  for (const { hosts, restarts } of singleImpacts) for (const { to } of restarts) if (to !== null) add(hosts[0]!, to)
  return [...found].toSorted(([a], [b]) => compareStrings(a, b)).map(([, pair]) => pair)
}

export interface FaultToleranceSuggestions {
  /** Each single point of failure, with the way to remove it. */
  readonly fixes: readonly Problem[]
  /** Why the guests of a single failed node cannot, or might not, be started on another node. */
  readonly failoverProblems: readonly Problem[]
  /** Why a node loses quorum when its link to another node fails. */
  readonly linkProblems: readonly Problem[]
}

/** Lists each fix once, however many failures it addresses. `locate` resolves a finding to its file and line. */
export function collectFailureFixes(
  impacts: readonly FailureImpact[],
  locate: (finding: Finding) => Problem,
): FaultToleranceSuggestions {
  const singleFailures = impacts.filter(({ kind }) => kind !== 'two-nodes' && kind !== 'line')
  const linkFailures = impacts.filter(({ kind }) => kind === 'line')
  const failoverProblems = singleFailures.flatMap(({ restarts }) => restarts.flatMap(({ fix }) => fix ?? []))
  const locateUnique = (findings: readonly Finding[]) => {
    const byKey = new Map(findings.map(locate).map((each) => [`${each.file}:${each.line} ${each.message}`, each]))
    return [...byKey.values()]
  }
  return {
    fixes: locateUnique(singleFailures.flatMap(({ fixes }) => fixes)),
    failoverProblems: locateUnique(failoverProblems),
    linkProblems: locateUnique(linkFailures.flatMap(({ fixes }) => fixes)),
  }
}
