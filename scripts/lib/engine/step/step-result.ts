/** How a step can end: confirmed, not started, or rolled back. */
import {
  failed,
  type ExitCode,
  type Failure,
  type FailureError,
  type FailureTraits,
  type SuggestedOptions,
} from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { ActionFailure, GuestChangeAwaitingRestart } from '../../hosts/client/generation.ts'
import type { EntryOwnership } from '../../../../renderers/renderer.ts'
import type { DeployedEntryVersions } from '../../bundle/entries/merge.ts'
import type { ContainerLog } from '../outcome.ts'
import type { PerHost } from '../../../../renderers/shared/model/lab.ts'

export type StepResult = ConfirmedStep | FailedStepResult
export type FailedStepResult = NotStartedStep | UndoneStep

/** By step id. */
export type StepResults = Map<number, StepResult>

interface StepEnd {
  /** Whether HA was rearmed, if it was disarmed for the step. */
  readonly ha?: HaRearmResult
  /** The guests that the step is known to have rebooted. */
  readonly rebooted?: readonly string[]
}

interface ConfirmedStep extends StepEnd {
  readonly kind: 'confirmed'
  /** The name under which the hosts store the previous files. */
  readonly generation: string
  readonly sharedWrites?: readonly CoManagedFileWrite[]
  /** The optional actions that failed. Absent if there are none. */
  readonly failures?: readonly HostActionFailure[]
  readonly pendingGuestChanges?: readonly GuestChangeAwaitingRestart[]
}

interface StepFailure extends StepEnd {
  readonly code: FailureCode
  readonly why: string
  readonly traits?: FailureTraits
  /** One message for each failed probe, and one for each unhealthy group. */
  readonly faults: readonly string[]
  /** Another writer was changing a file that all nodes share, so the step can be retried. */
  readonly hadConcurrentWrite?: boolean
}

/** Nothing was activated on any host. */
interface NotStartedStep extends StepFailure, Pick<Failure, 'suggests'> {
  readonly kind: 'not-started'
  readonly exit: ExitCode
  readonly next: string
  /** The gate has refused only because other members are still down. */
  readonly needsRepair?: true
}

export interface UndoneStep extends StepFailure {
  readonly kind: 'undone'
  /** When the rollback timers were armed, in ISO 8601. */
  readonly armedAt: string
  /** The known state of each host. */
  readonly hosts: PerHost<HostRollbackOutcome>
  /** Read before the rollback. Absent if there are none. */
  readonly containerLogs?: readonly ContainerLog[]
  /** Replaces the general advice if the step was rolled back. */
  readonly next?: string
}

export interface HostRollbackOutcome {
  readonly state: 'reverted' | 'confirmed' | 'unknown'
  /** A sentence on what is known about the host. */
  readonly detail: string
  /**
   * The name of the generation (the step's version of the files) that the host keeps trying to roll back. Absent if the
   * rollback is not stuck.
   */
  readonly stuckGeneration?: string
  /** The step is closed, but something that used to work has failed, which an administrator must check. */
  readonly needsCheck?: true
}

export interface HostActionFailure extends ActionFailure {
  readonly host: string
}

export type HaRearmResult = { readonly kind: 'armed-again' } | { readonly kind: 'disarmed'; readonly failure: Failure }

/** A step's write to a file that others also write. */
export interface CoManagedFileWrite {
  readonly host: string
  readonly path: string
  readonly ownership: EntryOwnership
  /** The names of the entries that the step sets or removes. */
  readonly names: readonly string[]
  readonly entryVersions: DeployedEntryVersions
  /** The whole file before the step. */
  readonly before: string
  /** The whole file as the step writes it. */
  readonly text: string
  /** By path, the earlier text of each file from which the step removes a user's password or second factors. */
  readonly logins?: Readonly<Record<string, string>>
}

export function notStartedError(
  code: FailureCode,
  where: string,
  what: string,
  next: string,
  suggests: SuggestedOptions = {},
): FailureError {
  return failed(code, where, { what, now: 'the step was not started', next, suggests })
}

export function toNotStarted({ failure: { code, what, next, suggests }, exit, traits }: FailureError): NotStartedStep {
  return { kind: 'not-started', code, why: what, traits, faults: [], exit, next, ...(suggests && { suggests }) }
}
