/** Types that declare what a step changes on a host besides files and units, and how much of it a rollback restores. */
import type { HostAction } from './host-effect.ts'
import type { RolloutLayer } from './part.ts'

/** The change that one step applies to one part on one host. */
export interface PartActivation<S = unknown> {
  readonly layer: RolloutLayer
  readonly files: readonly ChangedFile[]
  readonly acts: readonly HostAction[]
  /**
   * The service's settings on this host. Null if the service does not run there, or if another renderer version wrote
   * the settings.
   */
  readonly before: S | null
  readonly after: S | null
}

export interface ChangedFile {
  readonly path: string
  readonly kind: 'new' | 'changed' | 'removed'
  /** Set if a removed file remains on the host. */
  readonly stays?: true
  /**
   * Returns the new text without secrets, or an empty string if the file is removed. There is no such function for the old
   * text, because hosts only report its hash.
   */
  text(): string
}

/**
 * sysctl: kernel variables. network: interfaces, addresses, routes and routing rules. nftables: tables. wireguard: ports and peers. guests: the current and pending
 * settings of the guests whose files the step writes.
 */
export type RuntimeStateKind = 'guests' | 'network' | 'nftables' | 'sysctl' | 'wireguard'

/** What a rollback must restore. Files, and whether units are active and enabled, are always restored. */
export interface RollbackScope {
  /** Runtime state that the host saves before the step, and restores and verifies after a rollback. */
  readonly state?: readonly RuntimeStateKind[]
  /** Files that a unit creates when it starts. If one did not exist before, a rollback deletes it while that unit is stopped. */
  readonly created?: readonly { readonly path: string; readonly unit: string }[]
  /**
   * Set if the results of the step's commands may survive a reboot. A rollback at boot then runs the commands again
   * once the host is up.
   */
  readonly rerun?: true
  /** What a rollback cannot undo, as noun phrases for the plan: "the larger disk of guest 110". */
  readonly irreversible?: readonly string[]
  /** The changes that take effect only at the next boot, when no rollback is possible any more. */
  readonly nextBoot?: readonly NextBootChange[]
}

export interface NextBootChange {
  /** The absolute path of a file, or the name of a unit that is enabled or disabled. */
  readonly subject: string
  /** The start of a sentence, such as "Changing /etc/fstab". */
  readonly what: string
  /** A further sentence for the review. */
  readonly note?: string
}

/** The `rollback` implementation for a service that changes only its files and units. */
export function filesAndUnitsRollback(): RollbackScope {
  return {}
}
