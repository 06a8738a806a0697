import type { Change } from '../../bundle/change.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { refusedRun } from '../../failure.ts'
import { plan, type Planned } from '../../rollout/plan.ts'
import type { Order } from '../../rollout/planner-options.ts'
import { acceptedTogether } from '../../rollout/refusal.ts'
import type { Refusal } from '../../rollout/rollout.ts'
import type { DeployRequest } from '../request.ts'

export interface PlannerInput {
  /** Both sides include the services that run on the hosts without being managed yet. */
  readonly before: Rendering
  readonly after: Rendering
  readonly changes: readonly Change[]
  /** What the planner can only learn from the hosts. */
  readonly observed: Pick<Order, 'settled' | 'stores' | 'existing'>
}

/** Runs the planner. Throws a FailureError if no safe order exists. */
export function planOrRefuse(
  request: DeployRequest,
  { before, after, changes, observed }: PlannerInput,
): Extract<Planned, { readonly kind: 'rollout' }> {
  const { renderers, last, acceptOutage, without: lost, postponeRestarts = false } = request
  const result = plan(before, after, changes, renderers, { last, acceptOutage, lost, postponeRestarts, ...observed })
  if (result.kind === 'rollout') return result
  throw refusedRun(
    'no-safe-order',
    `no safe order exists: ${result.refusals.map(({ why }) => why).join('; ')}`,
    result.refusals.map(({ part, host }) => `${part} on ${host}`).join(', '),
    describeAlternatives(result.refusals),
  )
}

/** Several outages are accepted with one command, because accepting only one of them would not help. */
function describeAlternatives(refusals: readonly Refusal[]): string {
  const alternatives = [...new Set(refusals.flatMap(({ waysOut }) => waysOut))]
  const together = acceptedTogether(refusals)
  if (together === null) return alternatives.join('; or ')
  return [...alternatives.filter((text) => !text.includes('--accept-outage')), together].join('; or ')
}
