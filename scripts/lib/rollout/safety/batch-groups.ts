/** Decides whether steps on different guests may put members of one group at risk together. */
import type { Group, Id } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import type { RolloutPlannerModel } from '../planner-model.ts'
import type { DraftRolloutStep } from '../steps/draft.ts'
import { groupsAffectedByStep } from './claims.ts'
import { createFailureMarginCalculator, type FailureMarginCalculator } from './failure-margin.ts'
import { indexIdsLostWithEachHost } from './interruption.ts'
import { isLowRiskStep } from './step-risk.ts'

/** The most members of one group that change together. */
const maxStepsPerGroup = 16

export interface BatchGroupRules {
  /** The groups that the step checks, or that it would weaken if the change were bad. */
  groupsAtRisk(draft: DraftRolloutStep): readonly Id[]
  /** Whether the group keeps its minimum and its spare even if all these steps fail. */
  canShareGroup(group: Id, drafts: readonly DraftRolloutStep[]): boolean
}

export function createBatchGroupRules(model: RolloutPlannerModel, lost: readonly string[]): BatchGroupRules {
  const losses = indexIdsLostWithEachHost(model.members)
  // A bad low-risk change takes down its own service. Any other may cut off the whole guest.
  const worstCase = (draft: DraftRolloutStep) => [
    ...draft.own,
    ...draft.away,
    ...(isLowRiskStep(draft) ? [] : draft.writes.flatMap(({ host }) => [...(losses.get(host) ?? [])])),
  ]
  let createCalculator: ((down: ReadonlySet<Id>) => FailureMarginCalculator) | undefined
  const pools = new Map<Id, ReadonlyMap<Id, number> | null>()
  return {
    groupsAtRisk(draft) {
      const weakened = model.interruption(worstCase(draft), 'doubtful')
      const groups = [...model.index.memberships(weakened)]
        .filter(({ group, member }) => group.minimum > 0 && weakened.has(member.id))
        .map(({ group }) => group.id)
      return [...new Set([...groups, ...groupsAffectedByStep(model, draft, false)])]
    },
    canShareGroup(group, drafts) {
      if (!pools.has(group)) pools.set(group, findMembersOfPlainPool(model, group))
      const available = pools.get(group) ?? null
      if (available === null || drafts.length > maxStepsPerGroup) return false
      const needs = model.before.groups.get(group)?.minimum ?? 0
      if (needs === 0) return true
      const calculate = (createCalculator ??= createFailureMarginCalculator(model, lost))
      const without = (steps: readonly DraftRolloutStep[]) =>
        calculate(model.interruption(steps.flatMap(worstCase)))(available, needs)
      const { during, margin } = without(drafts)
      // One more member may always fail. The margin also counts the failure of a node, with all its guests.
      return during > needs && (margin > 0 || drafts.every((draft) => without([draft]).margin < 1))
    },
  }
}

/**
 * The members that are up, or null unless the group is a pool of independent members that the rollout does not redefine.
 * Members that vote, probe each other or must agree would blame a step for what another one did.
 */
function findMembersOfPlainPool({ before, after, lostIds }: RolloutPlannerModel, id: Id): Map<Id, number> | null {
  const [old, next] = [before.groups.get(id), after.groups.get(id)]
  if (old === undefined || next === undefined || !isPlainPool(old) || !isPlainPool(next)) return null
  const shape = ({ minimum, members }: Group) => canonicalJson([minimum, members.map((member) => member.id)])
  const ids = old.members.map((member) => member.id)
  const isDeployed = ids.every((member) => before.deployed.has(member) && after.deployed.has(member))
  if (shape(old) !== shape(next) || !isDeployed) return null
  return new Map(ids.filter((member) => !lostIds.has(member)).map((member) => [member, 1]))
}

function isPlainPool({ kind, agree, external, members }: Group): boolean {
  const hosts = new Set(members.map(({ host }) => host))
  const probesPeers = members.some(({ up }) => up.some(({ peers = [] }) => peers.some((peer) => hosts.has(peer))))
  return kind === 'pool' && agree.length === 0 && external === undefined && !probesPeers
}
