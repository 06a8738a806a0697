/** A change that could lock quorate out of several hosts is applied to one of them first, the canary. */
import { findHostBundle, type PlannerModel } from '../planner-model.ts'
import type { AccessChangesByStep } from '../safety/ssh-access.ts'
import { exclusiveMode, type LockLookup } from '../safety/claims.ts'
import type { DraftStep } from '../steps/draft.ts'
import { firstHost, writtenHosts } from '../rollout.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import type { BatchMembership } from './batches.ts'

/**
 * Makes the other steps of a part wait for their canary. They may then run in parallel. The second canary of a part also
 * waits for the first, so that a change that works nowhere reaches only one host.
 */
export function canaryOrderingLocks(model: PlannerModel, accessChanges: AccessChangesByStep): LockLookup {
  // The choice of canary depends on the key order: the keys are in step order, and the first for each lock is chosen.
  const accessSteps = [...accessChanges.keys()]
  const locks = new Map(accessSteps.map((draft) => [draft, new Map<string, string>()]))
  for (const lockName of [({ part }: DraftStep) => `canary of ${part}`, canaryLockName.bind(null, model)])
    for (const [name, drafts] of Map.groupBy(accessSteps, lockName))
      for (const [index, draft] of drafts.entries())
        locks.get(draft)?.set(name, index === 0 ? exclusiveMode : 'after the canary')
  return (draft) => locks.get(draft) ?? new Map()
}

/**
 * The canary is the first step of the same part that affects SSH access on a host of the same kind. A change that works
 * on a guest proves nothing for a node, and the reverse.
 */
function canaryLockName({ before, after }: PlannerModel, draft: DraftStep): string {
  const host = firstHost(draft)
  const bundle = findHostBundle(after.rendering, host) ?? findHostBundle(before.rendering, host)
  return `canary of ${draft.part}, ${bundle?.kind}`
}

/** The human-readable reason that is shown with each canary. `batchByStep` has the steps that follow in batches. */
export function explainCanarySteps(
  model: PlannerModel,
  accessChanges: AccessChangesByStep,
  batchByStep: ReadonlyMap<DraftStep, BatchMembership>,
): ReadonlyMap<DraftStep, string> {
  const reasons = new Map<DraftStep, string>()
  const explain = (canary: DraftStep, outlook: string) =>
    reasons.set(canary, `the ${canary.part} change goes to ${writtenHosts(canary).join(', ')} first; ${outlook}`)
  for (const { canary } of batchByStep.values())
    explain(canary, 'once it is confirmed there, guests that get the same change follow in batches')
  // As in canaryOrderingLocks, the key order decides which step is the canary.
  const byLock = Map.groupBy(accessChanges.keys(), (draft) => canaryLockName(model, draft))
  for (const [canary, ...waiting] of byLock.values()) {
    if (waiting.length === 0) continue
    const others = waiting.flatMap(writtenHosts)
    const rest = others.length > 3 ? `${others.length} other hosts` : others.join(', ')
    explain(canary!, `if that breaks SSH access, ${rest} ${inflect(others, 'is', 'are')} left unchanged`)
  }
  return reasons
}
