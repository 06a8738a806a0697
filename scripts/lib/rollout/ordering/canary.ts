/** A change that could lock quorate out of several hosts is applied to one of them first, the canary. */
import { groupByKey } from '../../../../renderers/shared/collections.ts'
import { findRenderedHostBundle, type PlannerModel } from '../planner-model.ts'
import { exclusiveMode, type StepLocks } from '../safety/claims.ts'
import type { DraftStep } from '../steps/draft.ts'
import type { SshAccessChange } from '../rollout.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import type { BatchMembership } from './batches.ts'

/**
 * Maps each step that affects SSH access to its canary: the first such step of the same part on a host of the same kind.
 * A change that works on a guest proves nothing for a node, and the reverse. `ordered` has all steps.
 */
export function findCanarySteps(
  model: PlannerModel,
  ordered: readonly DraftStep[],
  accessChanges: ReadonlyMap<DraftStep, readonly SshAccessChange[]>,
): ReadonlyMap<DraftStep, DraftStep> {
  const accessSteps = ordered.filter((draft) => (accessChanges.get(draft)?.length ?? 0) > 0)
  const parts = [...groupByKey(accessSteps, (draft) => canaryLockName(model, draft)).values()]
  return new Map(parts.flatMap(([first, ...others]) => others.map((other) => [other, first as DraftStep] as const)))
}

function canaryLockName({ before, after }: PlannerModel, { part, writes }: DraftStep): string {
  const host = writes[0]?.host ?? ''
  const bundle = findRenderedHostBundle(after.rendering, host) ?? findRenderedHostBundle(before.rendering, host)
  return `canary of ${part}, ${bundle?.kind}`
}

/**
 * Makes the other steps of a part wait for their canary. They may then run in parallel. The second canary of a part also
 * waits for the first, so that a change that works nowhere reaches only one host.
 */
export function canaryOrderingLocks(
  model: PlannerModel,
  ordered: readonly DraftStep[],
  accessChanges: ReadonlyMap<DraftStep, readonly SshAccessChange[]>,
): (draft: DraftStep) => StepLocks {
  const accessSteps = ordered.filter((draft) => (accessChanges.get(draft)?.length ?? 0) > 0)
  const locks = new Map(accessSteps.map((draft) => [draft, new Map<string, string>()]))
  for (const lockName of [({ part }: DraftStep) => `canary of ${part}`, canaryLockName.bind(null, model)])
    for (const [name, drafts] of groupByKey(accessSteps, lockName))
      for (const [index, draft] of drafts.entries())
        locks.get(draft)?.set(name, index === 0 ? exclusiveMode : 'after the canary')
  return (draft) => locks.get(draft) ?? new Map()
}

/**
 * Keeps changes to a node's SSH access apart from those to a guest reached through that node, because a failure of one
 * would be blamed on the other.
 */
export function jumpHostOrderingLocks(
  accessChanges: readonly SshAccessChange[],
  jumpHostsFor: (host: string) => readonly string[],
): StepLocks {
  const routed = accessChanges.flatMap(({ host }) =>
    jumpHostsFor(host).map((node) => [`jump host ${node}`, 'behind it'] as const),
  )
  return new Map([...routed, ...accessChanges.map(({ host }) => [`jump host ${host}`, exclusiveMode] as const)])
}

/** The human-readable reason that is shown with each canary. `batchByStep` has the steps that follow in batches. */
export function explainCanarySteps(
  canaryByStep: ReadonlyMap<DraftStep, DraftStep>,
  batchByStep: ReadonlyMap<DraftStep, BatchMembership>,
): ReadonlyMap<DraftStep, string> {
  const hosts = (drafts: readonly DraftStep[]) => drafts.flatMap(({ writes }) => writes.map(({ host }) => host))
  const describeCanary = (draft: DraftStep) => `the ${draft.part} change goes to ${hosts([draft]).join(', ')} first`
  const reasons = new Map<DraftStep, string>()
  for (const { canary } of batchByStep.values())
    reasons.set(
      canary,
      `${describeCanary(canary)}; once it is confirmed there, guests that get the same change follow in batches`,
    )
  for (const [canary, waiting] of groupByKey([...canaryByStep], ([, first]) => first)) {
    const others = hosts(waiting.map(([other]) => other))
    const rest = others.length > 3 ? `${others.length} other hosts` : others.join(', ')
    const are = inflect(others, 'is', 'are')
    reasons.set(canary, `${describeCanary(canary)}; if that breaks SSH access, ${rest} ${are} left unchanged`)
  }
  return reasons
}
