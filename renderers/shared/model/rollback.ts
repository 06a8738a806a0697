/** What a step changes on a host besides files and units, and what a rollback can do about it. */
import type { Act } from './effect.ts'
import type { Layer } from './part.ts'

/** What one step does to one part on one host. */
export interface Activation<S = unknown> {
  readonly layer: Layer
  readonly files: readonly ChangedFile[]
  readonly acts: readonly Act[]
  /** The service's settings on this host; null if it does not run there, or if another version of the renderer wrote them. */
  readonly before: S | null
  readonly after: S | null
}

export interface ChangedFile {
  readonly path: string
  readonly kind: 'new' | 'changed' | 'removed'
  /** The new text without its secrets; empty if the file is removed. The old text is not known to a deployment. */
  text(): string
}

/**
 * sysctl: kernel variables. network: interfaces, addresses, routes and routing rules. nftables: tables. wireguard: ports and peers. guests: the current and pending
 * settings of the guests whose files the step writes.
 */
export type StateKind = 'guests' | 'network' | 'nftables' | 'sysctl' | 'wireguard'

/** Files, and whether units are active and enabled, are always restored. */
export interface Rollback {
  /** Running state that the host saves before the step, and restores and compares after a rollback. */
  readonly state?: readonly StateKind[]
  /** Files that a unit creates when it starts. If one did not exist before, a rollback deletes it while that unit is stopped. */
  readonly created?: readonly { readonly path: string; readonly unit: string }[]
  /** The results of its commands may outlast a reboot, so a rollback at boot runs them again once the host is up. */
  readonly rerun?: true
  /** What a rollback cannot undo, as noun phrases for the plan: "the larger disk of guest 110". */
  readonly irreversible?: readonly string[]
}

/** For a service that changes nothing but its files and its units. */
export function filesAndUnits(): Rollback {
  return {}
}
