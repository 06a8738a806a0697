/** Restores lost guests and then deploys, so that they get their files, pools, HA and backups. */
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { ExitCode } from '../../failure.ts'
import {
  addDurations,
  transferTime,
  typicalTime,
  variableTime,
  type DurationEstimate,
} from '../../rollout/typical-times.ts'
import { needsRestore, type GuestSurvey } from '../../deploy/restore/survey-guests.ts'
import type { RestoreContext } from '../../deploy/restore/request.ts'
import { restoreGuests, type GuestRestoreOutcome } from '../../deploy/restore/restore-guests.ts'

export interface RecoveryTools {
  /** Takes no lease. */
  survey(): Promise<GuestSurvey>
  /** Holds the lease if the context has `apply`. */
  onNodes<T>(
    work: (context: RestoreContext, survey: GuestSurvey) => Promise<T>,
    options?: { readonly apply: boolean },
  ): Promise<T>
  /** Deploys the lab without the `unrestored` guests, and prints the outcome. */
  deploy(unrestored: readonly OrderedGuest[], createEmpty: readonly string[]): Promise<ExitCode>
}

export interface RecoveryOutcome {
  readonly guests: readonly GuestRestoreOutcome[]
  /** The exit code of the last deployment, or null if there was none. */
  readonly deployment: ExitCode | null
  readonly nodeFiles?: readonly string[]
  readonly otherBackups?: readonly string[]
  /** Only in a dry run without failures. */
  readonly estimate?: DurationEstimate
}

export async function restoreAndDeploy(
  tools: RecoveryTools,
  names: readonly string[],
  { apply }: { readonly apply: boolean },
): Promise<RecoveryOutcome> {
  const guests = await tools.onNodes((context, survey) => restoreGuests(context, survey.guests, names))
  const hasWork = guests.some(({ failure, operations }) => failure === null || operations.length > 0)
  return { guests, deployment: apply && hasWork ? await tools.deploy(listUnrestored(await tools.survey()), []) : null }
}

export function listUnrestored({ guests }: GuestSurvey): readonly OrderedGuest[] {
  return guests.filter(needsRestore).map(({ guest }) => guest)
}

/** A deployment's exit code 3 would say that everything is as before. */
export function toRecoveryExitCode({ guests, deployment }: RecoveryOutcome): ExitCode {
  if (guests.some(({ failure }) => failure !== null)) return 4
  return deployment === 3 && guests.length > 0 ? 4 : (deployment ?? 0)
}

/** For a dry run. `deployments` are the estimates of those that come before the guests. */
export function estimateRecovery(
  lab: string,
  guests: readonly GuestRestoreOutcome[],
  deployments: readonly DurationEstimate[],
): DurationEstimate {
  // The operations of an unchecked guest can be planned only once its storages are online.
  const restores = guests.map(({ guest, outcome, estimate }) =>
    outcome === 'unchecked' ? estimateRestoreAndStart(guest) : estimate,
  )
  return addDurations([...deployments, ...restores, guests.length > 0 && variableTime('deployment', lab)])
}

export function estimateRestoreAndStart(guest: string): DurationEstimate {
  return addDurations([transferTime('restore', guest), typicalTime('startGuests')])
}
