/** Adds the order of applications to the other rules. Applications are in no group, so any order of them is safe. */
import { inflect } from '../../../../../renderers/shared/words.ts'
import type { PlannerModel } from '../../planner-model.ts'
import { firstHost } from '../../rollout.ts'
import type { LockLookup } from '../../safety/claims.ts'
import { isPartOfApps, listApplicationSteps } from '../../steps/application-steps.ts'
import type { DraftStep } from '../../steps/draft.ts'
import { findNewGuests } from '../../steps/new-guests.ts'
import type { PartBatch, StepOrderingRules } from '../precedence.ts'
import { toStepDependency, type StepEdge } from '../step-edges.ts'
import { listApplicationEdges } from './edges.ts'

export interface ApplicationOrder {
  readonly rules: StepOrderingRules
  /** Keeps the steps that have an order in separate waves of one sequence. */
  readonly locks: LockLookup
  explain(draft: DraftStep): readonly string[]
}

export function orderApplications(
  model: PlannerModel,
  drafts: readonly DraftStep[],
  base: StepOrderingRules,
): ApplicationOrder {
  if (!drafts.some(({ part }) => isPartOfApps(part))) return { rules: base, locks: () => new Map(), explain: () => [] }

  const steps = listApplicationSteps(model, drafts)
  const newGuests = findNewGuests(model.before.rendering, model.after.rendering)
  const isOnNewHost = (draft: DraftStep) => Number(Object.hasOwn(newGuests, firstHost(draft)))
  const canaries = [...Map.groupBy(steps, ({ draft }) => draft.part).values()].flatMap((ofPart) => {
    const [canary, ...others] = ofPart
      .flatMap(({ draft, next }) => (next === undefined ? [] : draft))
      .toSorted((a, b) => isOnNewHost(a) - isOnNewHost(b) || base.compare(a, b))
    return canary === undefined || others.length === 0 ? [] : { canary, others }
  })
  const afterCanary = canaries.flatMap(({ canary, others }) => others.map((later) => ({ earlier: canary, later })))
  const { edges, waitsFor } = omitCycles(base, [...afterCanary, ...listApplicationEdges(model, drafts, steps)])
  const needs = toStepDependency(edges)
  const dependsOn = (draft: DraftStep, other: DraftStep) => needs([draft], [other]) || base.dependsOn(draft, other)

  const reasons = new Map<DraftStep, Set<string>>()
  const addReason = (draft: DraftStep, reason: string) => reasons.getOrInsert(draft, new Set()).add(reason)
  for (const { later, reason } of edges) if (reason !== undefined) addReason(later, reason)
  for (const { canary, others } of canaries) {
    const rest = others.length > 3 ? `${others.length} other hosts` : others.map(firstHost).join(', ')
    const outlook = `if it fails there, ${rest} ${inflect(others, 'is', 'are')} left unchanged`
    addReason(canary, `the ${canary.part} change goes to ${firstHost(canary)} first; ${outlook}`)
  }
  return {
    rules: { ...base, waitsFor, dependsOn },
    locks: toLocks(edges),
    explain: (draft) => [...(reasons.get(draft) ?? [])],
  }
}

/** Keeps each edge that contradicts neither the other rules nor an edge before it in `wanted`. */
function omitCycles(base: StepOrderingRules, wanted: readonly StepEdge[]) {
  const { batches, batchByStep } = base
  // `wanted` decides whether an application that moves is added or removed first.
  const isMove = (batch: PartBatch, other: PartBatch) =>
    other.isRemoval && batch.name === other.name && isPartOfApps(other.drafts[0]!.part)
  const listFollowers = (batch: PartBatch) =>
    batches.filter((other) => !isMove(batch, other) && base.waitsFor(other, batch))
  const followers = new Map(batches.map((batch) => [batch, new Set(listFollowers(batch))]))
  const leadsTo = (from: PartBatch, to: PartBatch) => {
    const reached = new Set([from])
    for (const batch of reached) for (const follower of followers.get(batch)!) reached.add(follower)
    return reached.has(to)
  }

  const edges = wanted.filter((edge) => {
    const [earlier, later] = [batchByStep.get(edge.earlier)!, batchByStep.get(edge.later)!]
    if (earlier === later || followers.get(earlier)!.has(later)) return true
    if (leadsTo(later, earlier)) return false
    followers.get(earlier)!.add(later)
    return true
  })
  return { edges, waitsFor: (batch: PartBatch, other: PartBatch) => followers.get(other)!.has(batch) }
}

function toLocks(edges: readonly StepEdge[]): LockLookup {
  const locks = new Map<DraftStep, Map<string, string>>()
  for (const { earlier, later } of edges) {
    const key = `before ${later.part}@${firstHost(later)}`
    locks.getOrInsert(earlier, new Map()).set(key, 'earlier')
    locks.getOrInsert(later, new Map()).set(key, 'later')
  }
  return (draft) => locks.get(draft) ?? new Map()
}
