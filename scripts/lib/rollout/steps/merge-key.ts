/**
 * Decides which steps on a host can be merged. A merge is safe if the merged step interrupts no more than the most
 * disruptive single step.
 */
import { canonicalJson } from '../../bundle/canonical.ts'
import { exclusiveMode } from '../safety/claims.ts'
import { isLowRiskStep, isNonDisruptiveStep } from '../safety/step-risk.ts'
import type { DraftStep } from './draft.ts'
import type { PlannerModel } from '../planner-model.ts'

/**
 * Steps with the same key may be merged, because they are on one host and interrupt the same things or nothing. Returns
 * `exclusiveMode`, which prevents merging, if the step:
 * - involves several hosts
 * - should be seen to fail in isolation, or
 * - may break SSH access
 */
export function rolloutStepMergeKey(model: PlannerModel, draft: DraftStep, affectsSshAccess: boolean): string {
  const { reach, writes, lockstep, unknownTransition } = draft
  const [write, ...others] = writes
  const isPlain = reach === 'host' && others.length === 0 && lockstep === null && unknownTransition === null
  if (write === undefined || !isPlain || !isLowRiskStep(draft) || affectsSshAccess) return exclusiveMode
  return canonicalJson([write.host, isNonDisruptiveStep(model, draft) ? [] : [...draft.down].toSorted()])
}
