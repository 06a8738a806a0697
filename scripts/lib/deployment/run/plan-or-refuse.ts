import type { FileChange } from '../../bundle/file-change.ts'
import { listRenderedAvailabilityGroups } from '../../bundle/list-groups.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { createRunRefusedError } from '../../failure.ts'
import { planRollout, type RolloutPlannerResult } from '../../rollout/plan.ts'
import type { RolloutPlannerOptions } from '../../rollout/planner-options.ts'
import { acceptAllOutagesHint } from '../../rollout/refusals.ts'
import type { RolloutPlanRefusal } from '../../rollout/rollout.ts'
import { adviseToStart } from '../proxmox-guests/stopped-guests.ts'
import type { DeploymentRun } from './run.ts'

export interface RolloutPlannerInput {
  /** `before` and `after` both include the services that run on the hosts without being managed yet. */
  readonly before: LabRendering
  readonly after: LabRendering
  readonly changes: readonly FileChange[]
  /** What the planner can only learn from the hosts. */
  readonly observed: Pick<
    RolloutPlannerOptions,
    | 'completedManualServices'
    | 'pmxcfsByHost'
    | 'existingHosts'
    | 'liveGuestSettings'
    | 'failedParts'
    | 'unfinishedGuests'
    | 'partsAwaitingPackages'
    | 'stoppedGuests'
  >
}

/** Runs the planner. Throws a FailureError if no safe order exists. */
export function planSafeRolloutOrThrow(
  request: Pick<
    DeploymentRun,
    'progress' | 'renderers' | 'without' | 'acceptOutage' | 'postponeRestarts' | 'deployLast'
  >,
  { before, after, changes, observed }: RolloutPlannerInput,
): Extract<RolloutPlannerResult, { readonly kind: 'rollout' }> {
  const { renderers, deployLast, acceptOutage, without: lost, postponeRestarts = false } = request
  const result = planRollout(before, after, changes, renderers, {
    last: deployLast,
    acceptOutage,
    lost,
    postponeRestarts,
    ...observed,
  })
  if (result.kind === 'rollout') return result
  const members = listRenderedAvailabilityGroups(before)
    .filter(({ id }) => result.refusals.some(({ group }) => group === id))
    .flatMap((group) => group.members.map(({ host }) => host))
  const starts = [...(request.progress.stoppedGuests ?? [])].flatMap(([name, guest]) =>
    members.includes(name) ? [`${adviseToStart(name, guest)} and deploy again`] : [],
  )
  throw createRunRefusedError(
    'no-safe-order',
    `no safe order exists: ${result.refusals.map(({ why }) => why).join('; ')}`,
    result.refusals.map(({ part, host }) => `${part} on ${host}`).join(', '),
    [...starts, describeAlternatives(result.refusals)].join('; or '),
  )
}

/** Combines all --accept-outage hints into one command, because accepting only one of the outages would not help. */
function describeAlternatives(refusals: readonly RolloutPlanRefusal[]): string {
  const alternatives = [...new Set(refusals.flatMap(({ waysOut }) => waysOut))]
  const acceptAllHint = acceptAllOutagesHint(refusals)
  if (acceptAllHint === null) return alternatives.join('; or ')
  return [...alternatives.filter((text) => !text.includes('--accept-outage')), acceptAllHint].join('; or ')
}
