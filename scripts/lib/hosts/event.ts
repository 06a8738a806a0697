/** The progress events of every command that changes hosts. Printing them is up to the caller. */
import type { Id } from '../../../renderers/shared/model/lab.ts'
import type { Rollout } from '../rollout/rollout.ts'
import type { BackedUpVmids } from '../bundle/guests/backed-up-vmids.ts'
import type { DurationEstimate } from '../rollout/typical-times.ts'

export type RolloutStepPhase = 'staged' | 'validated' | 'gated' | 'armed' | 'activated' | 'probed' | 'confirmed'

interface StepEvent {
  readonly step: number
  /** The other steps that were merged into the reported step. */
  readonly mergedSteps?: readonly number[]
  readonly steps: number
}

export type DeployEvent =
  | { readonly kind: 'lease'; readonly hosts: readonly string[]; readonly fence: number; readonly seconds: number }
  | {
      readonly kind: 'inspected'
      readonly hosts: readonly string[]
      readonly unreachable: readonly string[]
      readonly driftCount: number
      /** A unit of the lab would not start at boot. */
      readonly hasUnitDrift?: true
    }
  | { readonly kind: 'recovered'; readonly host: string; readonly detail: string }
  /** What a procedure is doing on a host. */
  | { readonly kind: 'progress'; readonly host: string; readonly detail: string }
  /** A guest is created, started, stopped, migrated, backed up, restored or destroyed. */
  | { readonly kind: 'guest'; readonly host: string; readonly detail: string; readonly isCreation?: true }
  /** A host generated a key pair. `fingerprint` is that of the public key ("SHA256:…"). */
  | { readonly kind: 'key-generated'; readonly host: string; readonly key: Id; readonly fingerprint: string }
  /** An installation of packages starts or ends. After a failure, each line of apt's output follows. */
  | { readonly kind: 'installing'; readonly host: string; readonly detail: string }
  /** `estimate` covers the steps, and the operations that have not run yet. */
  | {
      readonly kind: 'planned'
      readonly rollout: Rollout
      readonly steps: number
      readonly estimate?: DurationEstimate
      /** In a dry run, the guests with "destroy" that the run would not destroy. */
      readonly spared?: readonly string[]
      /** Only in a dry run. */
      readonly backedUp?: BackedUpVmids
    }
  | (StepEvent & {
      readonly kind: 'phase'
      readonly hosts: readonly string[]
      readonly phase: RolloutStepPhase
      readonly detail: string
      readonly isRollback: boolean
    })
  | (StepEvent & {
      readonly kind: 'failed'
      readonly hosts: readonly string[]
      readonly why: string
    })
  | (StepEvent & { readonly kind: 'reverted'; readonly host: string; readonly detail: string })
  /** Unmanaged file content was overwritten. A backup is kept on the host. */
  | { readonly kind: 'kept'; readonly host: string; readonly path: string; readonly backupPath: string }
  /** HA was disarmed for a step, or re-armed after it. */
  | (StepEvent & { readonly kind: 'ha'; readonly ha: 'disarmed' | 'armed-again'; readonly detail: string })
  /** Something that needs attention, but does not stop the run. */
  | { readonly kind: 'warning'; readonly detail: string }
  | { readonly kind: 'waiting'; readonly detail: string }
  | { readonly kind: 'done'; readonly detail: string }

/** Receives the events in the order in which they occur. */
export type DeployEventListener = (event: DeployEvent) => void
