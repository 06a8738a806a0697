/**
 * Decides which steps on a host can be merged, which is safe if together they interrupt no more than the worst of them
 * alone.
 */
import { canonicalJson } from '../../bundle/canonical.ts'
import { exclusiveClaimMode } from '../safety/claims.ts'
import { isLowRiskStep, isNonDisruptiveStep } from '../safety/step-risk.ts'
import type { DraftStep } from './draft.ts'
import type { PlannerModel } from '../planner-model.ts'

/**
 * Steps with the same key may be merged, because they are on one host and interrupt the same things or nothing. Returns
 * `exclusiveClaimMode` for steps that involve several hosts, whose failure should be seen in isolation, or that may
 * break SSH access.
 */
export function stepMergeKey(model: PlannerModel, draft: DraftStep, affectsSshAccess: boolean): string {
  const { reach, writes, move, unlike: unknownTransition } = draft
  const [write, ...others] = writes
  const isPlain = reach === 'host' && others.length === 0 && move === null && unknownTransition === null
  if (write === undefined || !isPlain || !isLowRiskStep(draft) || affectsSshAccess) return exclusiveClaimMode
  return canonicalJson([write.host, isNonDisruptiveStep(model, draft) ? [] : [...draft.away].toSorted()])
}
