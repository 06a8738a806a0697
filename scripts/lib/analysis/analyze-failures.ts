/** Computes the impact on the lab of every single failure, and of two nodes failing at once. Pure. */
import {
  clusterFilesystemId,
  networkAttachmentId,
  listNodes,
  type FailoverPolicy,
  type Group,
  type Id,
  type Lab,
  type GroupMember,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { compareStringsByCodeUnit, unique, sumBy } from '../../../renderers/shared/collections.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { collectAvailabilityGroups } from '../rollout/groups.ts'
import { listNodeLinkFailureScenarios, type NodeToNodeLinkFailure } from './link-failures.ts'
import {
  createHostFailureScenario,
  failedComponentIds,
  listSingleFailureScenarios,
  type FailureScenario,
} from './failure-scenario.ts'
import { createCascadingFailureResolver, type CascadingFailureResolver } from './failure-cascade.ts'
import { userFacingAvailabilityGroups } from './user-facing-groups.ts'
import {
  doesGroupRecoverAfterFailover,
  createGroupCapacityCalculator,
  type GroupCapacityAfterFailure,
  type RemainingGroupCapacityCalculator,
} from './group-capacity.ts'
import { predictGuestFailovers, type GuestFailover } from './guest-failover.ts'
import {
  singleNodeLabWarning,
  nonRedundantNetworkWarnings,
  singlePointOfFailureWarning,
  storageServerWarning,
  type HaAvailability,
} from './single-point-of-failure.ts'
import { indexGroupsByProvidedDependency, simulateFencing, type ProviderGroupsByDependencyId } from './fencing.ts'
import { createStalledGuestFinder, type StalledGuestFinder } from './stalled-guests.ts'
import { createLostStorageFinder, type LostStorageFinder } from './lost-storages.ts'
import { selectNodePairsForFailureAnalysis } from './node-pairs.ts'
import type { FailureImpact, VirtualIpFailover } from './failure-impact.ts'

/**
 * Returns the impacts, worst first: outages from a single failure, then from two nodes, then failures that leave no
 * margin. `kinds` limits which failures are analyzed.
 */
export function analyzeFailureScenarios(
  lab: Lab,
  rendering: LabRendering,
  renderers: readonly Renderer[],
  kinds: readonly FailureScenario['kind'][] = ['node', 'two-nodes', 'guest', 'carrier', 'network', 'line'],
): readonly FailureImpact[] {
  const groups = [...collectAvailabilityGroups(rendering).values()]
  const essential = userFacingAvailabilityGroups(lab, groups, renderers)
  const members = unique([...groups, ...essential].flatMap((group) => group.members))
  const running = renderers.filter(({ service }) => Object.hasOwn(lab.services, service))
  const failover = running.flatMap((renderer) => renderer.failover?.(lab) ?? [])[0] ?? null
  const diskGroups = running.flatMap((renderer) => Object.entries(renderer.diskGroups?.(lab) ?? {}))
  const context = {
    stalled: createStalledGuestFinder(lab, groups, Object.fromEntries(diskGroups)),
    findLostStorages: createLostStorageFinder(lab, rendering),
    lab,
    members,
    failover,
    ha: describeHaAvailability(groups, failover),
    cascade: createCascadingFailureResolver(lab, members),
    findProviders: indexGroupsByProvidedDependency(groups),
    capacities: createGroupCapacityCalculator(essential),
  }
  const isRequested = ({ kind }: FailureScenario) => kinds.includes(kind)
  const nodes = listNodes(lab)
    .map(({ name }) => name)
    .toSorted(compareStringsByCodeUnit)
  const single = listSingleFailureScenarios(lab, nodes, members)
    .filter(isRequested)
    .map((failure) => failureImpact(context, failure))
  const nodeFailures = single.filter(({ kind }) => kind === 'node')
  const pairs = kinds.includes('two-nodes') ? selectNodePairsForFailureAnalysis(nodes, nodeFailures) : []
  const carried = running.flatMap((renderer) => renderer.carried?.(lab) ?? [])
  const links = kinds.includes('line') ? listNodeLinkFailureScenarios(lab, nodes, groups, carried) : []
  const all = [
    ...single,
    ...pairs.map((pair) => failureImpact(context, createHostFailureScenario('two-nodes', pair))),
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
  readonly ha: HaAvailability
  readonly cascade: CascadingFailureResolver
  readonly stalled: StalledGuestFinder
  readonly findLostStorages: LostStorageFinder
  readonly findProviders: ProviderGroupsByDependencyId
  /** Covers the groups that users rely on. */
  readonly capacities: RemainingGroupCapacityCalculator
}

function describeHaAvailability(groups: readonly Group[], failover: FailoverPolicy | null): HaAvailability {
  const expendableNodes = groups.flatMap(({ members, minimum }) => {
    const spareVotes = sumBy(members, ({ votes }) => votes) - minimum
    // With a minimum of one vote, both halves of a split cluster would start the guest.
    return members
      .filter(
        ({ host, votes, provides }) =>
          provides.includes(clusterFilesystemId(host)) && minimum > 1 && votes <= spareVotes,
      )
      .map(({ host }) => host)
  })
  return { guests: new Set(failover?.guests.map(({ guest }) => guest)), expendableNodes: new Set(expendableNodes) }
}

/** Either end of the link may be the one that is isolated, so this reports the worse case. */
function linkFailureImpact(
  context: AnalysisContext,
  { ends, splitNetworks, fixes }: NodeToNodeLinkFailure,
): FailureImpact {
  const failure: FailureScenario = { kind: 'line', hosts: ends, carrier: null, network: null }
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
  failure: FailureScenario,
  failed = failedComponentIds(failure),
): FailureImpact {
  const { lab } = context
  const { away, later, atBest, resets, restarts: restarted, dependants } = simulateFailure(context, failure, failed)
  const affected = context.capacities(away, later)
  const groups = affected.map(({ capacity }) => capacity)
  const certain = atBest === later ? affected : context.capacities(away, atBest)
  const isUncertain = groups.some(staysDown) && !certain.some(({ capacity }) => staysDown(capacity))
  // The fix for a guest without storage is that of the storage's group.
  const withoutStorage = new Set(context.stalled.withoutStorage(away))
  const failedGroups =
    failure.kind === 'two-nodes'
      ? []
      : certain
          .filter(
            ({ group, capacity }) => staysDown(capacity) && !group.members.some(({ host }) => withoutStorage.has(host)),
          )
          .map(({ group }) => group)
  const explain = (group: Group) => {
    const lost = dependants.find(({ guest }) => group.members.some(({ host }) => host === guest))
    return lost === undefined
      ? singlePointOfFailureWarning(lab, failure, group, context.ha)
      : storageServerWarning(lab, lost)
  }
  const isOnlyNode = failure.kind === 'node' && listNodes(lab).length === 1
  return {
    ...failure,
    outcome: isOnlyNode ? 'outage' : classifyOutcome(groups),
    ...(isUncertain && { isUncertain }),
    down: [...away].toSorted(compareStringsByCodeUnit),
    groups: groups.toSorted((a, b) => a.margin - b.margin || compareStringsByCodeUnit(a.group, b.group)),
    moves: affected.flatMap(({ group }) => vipMoves(group, away)),
    resets,
    restarts: restarted,
    ...(dependants.length > 0 && { dependants }),
    fixes:
      failure.network === null
        ? isOnlyNode
          ? listNodes(lab).map(singleNodeLabWarning)
          : failedGroups.map(explain)
        : nonRedundantNetworkWarnings(failure.network, failedGroups),
  }
}

/** Works out what is down immediately, what is still down after failover, and what is down if every guest starts. */
function simulateFailure(
  { lab, members, failover, cascade, findProviders, stalled, findLostStorages }: AnalysisContext,
  { hosts, kind }: FailureScenario,
  failed: readonly Id[],
) {
  const failedHosts = failed.length === 0 && kind !== 'line' ? hosts : []
  const resolve = (resolver: CascadingFailureResolver, down: readonly string[], moved: readonly string[] = []) => {
    const ids = resolver(down, failed)
    const guests = [...stalled.withoutStorage(ids), ...stalled.cutOff(ids).filter((guest) => !moved.includes(guest))]
    guests.push(...findLostStorages([...down, ...guests], ids).map(({ guest }) => guest))
    return guests.length === 0 ? ids : resolver([...down, ...guests], failed)
  }
  // A guest that fails on its own is not started on another node.
  if (failover === null || kind === 'guest') {
    const down = resolve(cascade, failedHosts)
    return {
      away: down,
      later: down,
      atBest: down,
      resets: [],
      restarts: [],
      dependants: findLostStorages(failedHosts, down),
    }
  }
  const { nodes, resets, down } = simulateFencing(lab, failover, findProviders, failedHosts, (more) =>
    resolve(cascade, [...failedHosts, ...more]),
  )
  const downHosts = [...failedHosts, ...resets]
  const withoutStorage = new Set(stalled.withoutStorage(down))
  const predicted = predictGuestFailovers(lab, failover, new Set(downHosts), { nodes, down }).map(
    (restart): GuestFailover => (withoutStorage.has(restart.guest) ? { ...restart, runs: 'no' } : restart),
  )
  const downAfterStarting = (started: readonly GuestFailover[]) => {
    const recovered = new Map(started.flatMap(({ guest, to }) => (to === null ? [] : [[guest, to]])))
    return recovered.size === 0
      ? down
      : resolve(createCascadingFailureResolver(lab, members, recovered), downHosts, [...recovered.keys()])
  }
  const dependants = findLostStorages(downHosts, down)
  // A guest cannot start on another node unless the server of its storage comes back too.
  const guestsWithoutStorage =
    dependants.length === 0
      ? []
      : findLostStorages(downHosts, downAfterStarting(predicted.filter(({ runs }) => runs !== 'no')))
  const restarted = predicted.map((restart): GuestFailover =>
    guestsWithoutStorage.some(({ guest }) => guest === restart.guest) ? { ...restart, runs: 'no' } : restart,
  )
  const downAfterFailover = downAfterStarting(restarted.filter(({ runs }) => runs === 'yes'))
  const downInBestCase = restarted.some(({ runs }) => runs === 'unknown')
    ? downAfterStarting(restarted.filter(({ runs }) => runs !== 'no'))
    : downAfterFailover
  return { away: down, later: downAfterFailover, atBest: downInBestCase, resets, restarts: restarted, dependants }
}

/**
 * Returns the virtual IPs that move because of the failure. If only one member of a group holds the addresses at a
 * time, that member is the last available one in the group's order.
 */
function vipMoves({ members, agree, offers = [] }: Group, down: ReadonlySet<Id>): readonly VirtualIpFailover[] {
  const from = members.at(-1)
  const to = members.findLast(({ id }) => !down.has(id))
  if (!agree.some(({ across }) => across === 'one') || from === undefined || to === undefined || from === to) return []
  return offers.flatMap((offer) =>
    offer.kind === 'address' ? [{ address: offer.address, from: from.host, to: to.host }] : [],
  )
}

function classifyOutcome(groups: readonly GroupCapacityAfterFailure[]): FailureImpact['outcome'] {
  const margin = Math.min(1, ...groups.map((group) => group.margin))
  if (margin < 0) return groups.some(staysDown) ? 'outage' : 'pause'
  return margin === 0 ? 'no-margin' : 'fine'
}

function staysDown(group: GroupCapacityAfterFailure): boolean {
  return group.margin < 0 && !doesGroupRecoverAfterFailover(group)
}

function severityRank({ outcome, kind }: FailureImpact): number {
  return ['outage', 'pause', 'no-margin', 'fine'].indexOf(outcome) * 2 + Number(kind === 'two-nodes')
}

function countFailedGroups({ groups }: FailureImpact): number {
  return groups.filter(({ margin }) => margin < 0).length
}
