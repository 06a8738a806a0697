/** The dependencies that every phase of a step uses. */
import type { DeployRequest } from '../request.ts'
import type { Session } from '../../hosts/session.ts'
import type { CephStepGuard } from '../../proxmox/ceph/step-guard.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { Clock } from '../../clock.ts'
import type { DeployEventListener } from '../../hosts/event.ts'
import type { MergedStep } from '../../rollout/steps/merge-steps.ts'
import type { BackendWatch } from './backend-watch.ts'

export interface StepFailureCause {
  readonly code: FailureCode
  readonly why: string
}

export interface StepContext {
  readonly session: Session
  readonly clock: Clock
  readonly report: DeployEventListener
  /** For masking what a host has logged. */
  readonly secrets?: DeployRequest['secrets']
  /**
   * Called when everything that a step changed is healthy, and only the soak (the wait that shows it stays healthy)
   * remains.
   */
  readonly onSoakStart?: () => void
  /** Called if the step has failed with its new files. `isReachable` is false if its host is cut off or busy rolling back. */
  readonly beforeRollback?: (cause: StepFailureCause, isReachable: boolean) => Promise<void>
  /** Called right before a step that is not a rollback. Null if no working server of a proxy depends on the step. */
  readonly watchStepBackends?: (step: MergedStep) => Promise<BackendWatch | null>
  /** Set for a step that touches a Ceph member's network or firewall. */
  readonly ceph?: CephStepGuard
  /** Set while a step is rolled back: the duration of its timer, and of its actions without the timeout factor. */
  readonly timer?: { readonly seconds: number; readonly actionSeconds: number }
}
