import type { FileChange } from '../../bundle/file-change.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { runRefusedError } from '../../failure.ts'
import { planRollout, type PlannerResult } from '../../rollout/plan.ts'
import type { PlannerOptions } from '../../rollout/planner-options.ts'
import { acceptAllOutagesHint } from '../../rollout/refusals.ts'
import type { PlanRefusal } from '../../rollout/rollout.ts'
import type { DeployRequest } from '../request.ts'

export interface PlannerInput {
  /** Both sides include the services that run on the hosts without being managed yet. */
  readonly before: Rendering
  readonly after: Rendering
  readonly changes: readonly FileChange[]
  /** What the planner can only learn from the hosts. */
  readonly observed: Pick<PlannerOptions, 'settled' | 'stores' | 'existing'>
}

/** Runs the planner. Throws a FailureError if no safe order exists. */
export function planOrRefuse(
  request: DeployRequest,
  { before, after, changes, observed }: PlannerInput,
): Extract<PlannerResult, { readonly kind: 'rollout' }> {
  const { renderers, last, acceptOutage, without: lost, postponeRestarts = false } = request
  const result = planRollout(before, after, changes, renderers, {
    last,
    acceptOutage,
    lost,
    postponeRestarts,
    ...observed,
  })
  if (result.kind === 'rollout') return result
  throw runRefusedError(
    'no-safe-order',
    `no safe order exists: ${result.refusals.map(({ why }) => why).join('; ')}`,
    result.refusals.map(({ part, host }) => `${part} on ${host}`).join(', '),
    describeAlternatives(result.refusals),
  )
}

/** Several outages are accepted with one command, because accepting only one of them would not help. */
function describeAlternatives(refusals: readonly PlanRefusal[]): string {
  const alternatives = [...new Set(refusals.flatMap(({ waysOut }) => waysOut))]
  const together = acceptAllOutagesHint(refusals)
  if (together === null) return alternatives.join('; or ')
  return [...alternatives.filter((text) => !text.includes('--accept-outage')), together].join('; or ')
}
