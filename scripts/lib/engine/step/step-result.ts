import type { ExitCode, Failure } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { ActionFailure, GuestChangeAwaitingRestart } from '../../hosts/client/generation.ts'
import type { CoManagedFileWrite } from './files/co-managed-write.ts'

export type RolloutStepResult =
  /** `generation` is the name under which the hosts store the previous files. */
  (
    | {
        readonly kind: 'confirmed'
        readonly generation: string
        readonly sharedWrites?: readonly CoManagedFileWrite[]
        /** The optional actions that failed. Absent if there are none. */
        readonly failures?: readonly HostActionFailure[]
        readonly pendingGuestChanges?: readonly GuestChangeAwaitingRestart[]
      }
    /** Nothing was activated on any host. */
    | {
        readonly kind: 'not-started'
        readonly code: FailureCode
        readonly why: string
        readonly faults: readonly string[]
        readonly exit: ExitCode
        readonly next: string
        /** Another writer was changing a file that all nodes share, so the step can be retried. */
        readonly hadConcurrentWrite?: boolean
      }
    | {
        readonly kind: 'undone'
        readonly code: FailureCode
        readonly why: string
        /** One message for each failed probe, and one for each unhealthy group. */
        readonly faults: readonly string[]
        /** When the rollback timers were armed, in ISO 8601. */
        readonly armedAt: string
        /** The known state of each host. */
        readonly hosts: Readonly<Record<string, HostRollbackOutcome>>
        readonly hadConcurrentWrite?: boolean
        /** Replaces the general advice if the step was rolled back. */
        readonly next?: string
      }
  ) & {
    /** Whether HA was rearmed, if it was disarmed for the step. */
    readonly ha?: HaRearmResult
    /** The guests that the step is known to have rebooted. */
    readonly rebooted?: readonly string[]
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
