/** Computes the impact on the lab of every single failure, and of two nodes failing at once. Pure. */
import {
  networkAttachmentId,
  listNodes,
  type FailoverPolicy,
  type Finding,
  type Group,
  type Id,
  type Lab,
  type GroupMember,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { compareCodeUnits } from '../bundle/canonical.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { collectGroups } from '../rollout/groups.ts'
import { listLinkFailures, type LinkFailure } from './link-failures.ts'
import { hostFailure, failedComponentIds, listSingleFailures, type FailureCase } from './failure-case.ts'
import { createFailureCascade, type FailureCascade } from './failure-cascade.ts'
import { userFacingGroups } from './user-facing-groups.ts'
import {
  recoversAfterFailover,
  createCapacityCalculator,
  type GroupCapacity,
  type CapacityCalculator,
} from './group-capacity.ts'
import { predictGuestFailovers, type GuestFailover } from './guest-failover.ts'
import { singleNodeWarning, singleNetworkWarnings, singlePointOfFailureWarning } from './single-point-of-failure.ts'
import { indexProviderGroups, simulateFencing, type ProviderGroupLookup } from './fencing.ts'
import { selectNodePairs } from './node-pairs.ts'

export interface FailureImpact extends FailureCase {
  /**
   * outage: a service stays unavailable.
   * pause: a service is unavailable for some minutes, until other nodes have started the failed node's guests.
   * no-margin: everything keeps running, but one more failure could cause an outage.
   */
  readonly outcome: 'outage' | 'pause' | 'no-margin' | 'fine'
  /** Everything that is down before any failover, sorted: "corosync@pve1", "net:cluster@pve1". */
  readonly away: readonly Id[]
  /** The remaining capacity of each group that loses a member, worst first. */
  readonly groups: readonly GroupCapacity[]
  readonly moves: readonly VipMove[]
  /** Nodes that are fenced (reset) a minute later, because they have lost quorum and run HA guests. Sorted. */
  readonly resets: readonly string[]
  /** HA guests that other nodes have to start. */
  readonly restarts: readonly GuestFailover[]
  /** For each group that a single failure takes down: the cause, and where in the lab to fix it. */
  readonly fixes: readonly Finding[]
}

/** A virtual IP that moves to another host. */
export interface VipMove {
  readonly address: string
  readonly from: string
  readonly to: string
}

/**
 * Returns the impacts, worst first: outages from a single failure, then from two nodes, then failures that leave no
 * margin. `kinds` limits which failures are analyzed.
 */
export function analyzeFailures(
  lab: Lab,
  rendering: Rendering,
  renderers: readonly Renderer[],
  kinds: readonly FailureCase['kind'][] = ['node', 'two-nodes', 'guest', 'carrier', 'network', 'line'],
): readonly FailureImpact[] {
  const groups = [...collectGroups(rendering).values()]
  const essential = userFacingGroups(lab, groups, renderers)
  const members = [...new Set([...groups, ...essential].flatMap((group) => group.members))]
  const running = renderers.filter(({ service }) => Object.hasOwn(lab.services, service))
  const failover = running.flatMap((renderer) => renderer.failover?.(lab) ?? [])[0] ?? null
  const context = {
    lab,
    members,
    failover,
    cascade: createFailureCascade(lab, members),
    findProviders: indexProviderGroups(groups),
    capacities: createCapacityCalculator(essential),
  }
  const isRequested = ({ kind }: FailureCase) => kinds.includes(kind)
  const nodes = listNodes(lab)
    .map(({ name }) => name)
    .toSorted(compareCodeUnits)
  const single = listSingleFailures(lab, nodes, members)
    .filter(isRequested)
    .map((failure) => failureImpact(context, failure))
  const nodeFailures = single.filter(({ kind }) => kind === 'node')
  const pairs = kinds.includes('two-nodes') ? selectNodePairs(nodes, nodeFailures) : []
  const carried = running.flatMap((renderer) => renderer.carried?.(lab) ?? [])
  const links = kinds.includes('line') ? listLinkFailures(lab, nodes, groups, carried) : []
  const all = [
    ...single,
    ...pairs.map((both) => failureImpact(context, hostFailure('two-nodes', both))),
    ...links.map((link) => linkFailureImpact(context, link)),
  ]
  return all.toSorted(
    (a, b) =>
      severityRank(a) - severityRank(b) ||
      countFailedGroups(b) - countFailedGroups(a) ||
      b.groups.length - a.groups.length,
  )
}

interface AnalysisContext {
  readonly lab: Lab
  readonly members: readonly GroupMember[]
  readonly failover: FailoverPolicy | null
  readonly cascade: FailureCascade
  readonly findProviders: ProviderGroupLookup
  /** Covers the groups that users rely on. */
  readonly capacities: CapacityCalculator
}

/** Either end of the link may be the one that is isolated, so this reports the worse case. */
function linkFailureImpact(context: AnalysisContext, { ends, splitNetworks, fixes }: LinkFailure): FailureImpact {
  const failure: FailureCase = { kind: 'line', hosts: ends, carrier: null, network: null }
  const isolate = (node: string) =>
    failureImpact(
      context,
      failure,
      splitNetworks.map((network) => networkAttachmentId(network, node)),
    )
  const [one, other] = [isolate(ends[0]), isolate(ends[1])]
  return {
    ...(severityRank(other) < severityRank(one) || other.resets.length > one.resets.length ? other : one),
    fixes,
  }
}

function failureImpact(
  context: AnalysisContext,
  failure: FailureCase,
  failed = failedComponentIds(failure),
): FailureImpact {
  const { lab } = context
  const { away, later, resets, restarts: restarted } = simulateFailure(context, failure, failed)
  const affected = context.capacities(away, later)
  const groups = affected.map(({ capacity }) => capacity)
  const failedGroups =
    failure.kind === 'two-nodes' ? [] : affected.filter(({ capacity }) => staysDown(capacity)).map(({ group }) => group)
  const isOnlyNode = failure.kind === 'node' && listNodes(lab).length === 1
  return {
    ...failure,
    outcome: isOnlyNode ? 'outage' : classifyOutcome(groups),
    away: [...away].toSorted(compareCodeUnits),
    groups: groups.toSorted((a, b) => a.margin - b.margin || compareCodeUnits(a.group, b.group)),
    moves: affected.flatMap(({ group }) => vipMoves(group, away)),
    resets,
    restarts: restarted,
    fixes:
      failure.network === null
        ? [
            ...(isOnlyNode ? listNodes(lab).map(singleNodeWarning) : []),
            ...failedGroups.map((group) => singlePointOfFailureWarning(lab, failure, group)),
          ]
        : singleNetworkWarnings(failure.network, failedGroups),
  }
}

/** Works out what is down immediately (`away`) and what is still down after failover (`later`). */
function simulateFailure(
  { lab, members, failover, cascade, findProviders }: AnalysisContext,
  { hosts, kind }: FailureCase,
  failed: readonly Id[],
) {
  const failedHosts = failed.length === 0 && kind !== 'line' ? hosts : []
  // A guest that fails on its own is not started on another node.
  if (failover === null || kind === 'guest') {
    const away = cascade(failedHosts, failed)
    return { away, later: away, resets: [], restarts: [] }
  }
  const { nodes, resets, away } = simulateFencing(lab, failover, findProviders, failedHosts, (more) =>
    cascade([...failedHosts, ...more], failed),
  )
  const downHosts = [...failedHosts, ...resets]
  const restarted = predictGuestFailovers(lab, failover, new Set(downHosts), { nodes, away })
  const recovered = new Map(
    restarted.flatMap(({ guest, to, runs }) => (runs === 'yes' && to !== null ? [[guest, to]] : [])),
  )
  const later = recovered.size === 0 ? away : createFailureCascade(lab, members, recovered)(downHosts, failed)
  return { away, later, resets, restarts: restarted }
}

/** If only one member holds a group's addresses, it is the last one in the group's order. */
function vipMoves({ members, agree, offers = [] }: Group, away: ReadonlySet<Id>): readonly VipMove[] {
  const from = members.at(-1)
  const to = members.findLast(({ id }) => !away.has(id))
  if (!agree.some(({ across }) => across === 'one') || from === undefined || to === undefined || from === to) return []
  return offers.flatMap((offer) =>
    offer.kind === 'address' ? [{ address: offer.address, from: from.host, to: to.host }] : [],
  )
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
