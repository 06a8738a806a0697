/** The strategy by which hosts move from one set of settings to another. */
import type { PerHost } from './lab.ts'
import type { HostEffect, HostAction } from './host-effect.ts'
import type { Probe } from './group.ts'

export type RolloutTransition =
  /**
   * Old and new settings are compatible, so hosts can change one by one.
   * `effects`: replaces the actions that the files declare, per host and part.
   * `first`: a note for reviewers. It says what the deployment does before the cluster-wide change, or what takes
   * effect only later.
   * `caution`: a note for reviewers on each step that interrupts the service. It says what else they will notice.
   */
  | {
      readonly kind: 'rolling'
      readonly effects?: PerHost<Readonly<Record<string, HostEffect>>>
      readonly first?: string
      readonly caution?: string
    }
  /**
   * Old and new settings are incompatible. Each entry of `moves` lists hosts that change together in one step, and all
   * other hosts change one by one. A host's part may appear in only one entry.
   */
  | { readonly kind: 'lockstep'; readonly moves: readonly LockstepMove[] }
  /**
   * The administrator must first run the commands in `manual`. Once the probe `done` succeeds on every host of the
   * service, the change is rolled out normally. Until then the service is not changed, and the rest of the rollout
   * proceeds (`goes-on`) or is blocked (`waits`).
   */
  | {
      readonly kind: 'by-hand'
      readonly why: string
      readonly manual: string
      readonly done: Probe
      readonly rest: 'goes-on' | 'waits'
      /** Set if a deployment does the work itself before the first step, as it does for a new quorum device. */
      readonly automatic?: true
    }
  /** There is no safe transition. `why` gives the reason, and `manual` what the administrator can do. */
  | {
      readonly kind: 'refuse'
      readonly why: string
      readonly manual: string
      /** The transition for a rollback, if that leaves out the part of the change that is refused. */
      readonly inRollback?: RolloutTransition
    }

/**
 * A change that is applied to several hosts in one step. The standby hosts stop, the active host changes, and the
 * standby hosts start with the new settings. With `isLast`, the standby hosts change before the active one. The change
 * succeeds or fails on all hosts according to its result on the active host.
 */
export interface LockstepMove {
  readonly part: string
  /** A short description of the change, such as 'the id of the router "services" changes from 10 to 11'. */
  readonly why: string
  /** The active host, which keeps running while the others are stopped. */
  readonly inCharge: string
  /** If true, the active host changes last. By default it changes first. */
  readonly isLast?: boolean
  /** For each standby host, the actions to run before any files change. */
  readonly stop: PerHost<readonly HostAction[]>
  /** For every host, the actions to run once its files are in place, and what the whole move interrupts there. */
  readonly effects: PerHost<HostEffect>
  /** How long old and new settings may run side by side before they interfere with each other. */
  readonly apartSeconds: number
}
