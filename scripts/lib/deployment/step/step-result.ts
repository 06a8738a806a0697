import type { ExitCode } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { HostRollbackOutcome } from './roll-back-step.ts'
import type { CoManagedFileWrite } from './files/concurrent-writes.ts'
import type { HaRearmResult } from './proxmox-ha/disarm.ts'

export type RolloutStepResult =
  /** `generation` is the name under which the hosts store the previous files. */
  (
    | { readonly kind: 'confirmed'; readonly generation: string; readonly shared?: readonly CoManagedFileWrite[] }
    /** Nothing was activated on any host. */
    | {
        readonly kind: 'not-started'
        readonly code: FailureCode
        readonly why: string
        readonly faults: readonly string[]
        readonly exit: ExitCode
        readonly next: string
        /** Another writer was changing a file that all nodes share, so the step can be retried. */
        readonly disturbed?: boolean
      }
    | {
        readonly kind: 'undone'
        readonly code: FailureCode
        readonly why: string
        /** One message for each failed probe, and one for each unhealthy group. */
        readonly faults: readonly string[]
        /** When the rollback timers were armed, in ISO 8601. */
        readonly since: string
        /** The known state of each host. */
        readonly hosts: Readonly<Record<string, HostRollbackOutcome>>
        readonly disturbed?: boolean
      }
  ) & {
    /** Whether HA was rearmed, if it was disarmed for the step. */
    readonly ha?: HaRearmResult
  }
