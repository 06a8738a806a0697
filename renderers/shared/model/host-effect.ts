/** Types for the actions and interruptions that a change triggers on a host. */
import type { Id } from './lab.ts'

/** A systemd unit action or a command to run on the host. `run` is an argument vector, never a shell line. */
export type HostAction =
  | { readonly unit: string; readonly do: 'enable' | 'start' | 'reload' | 'restart' | 'stop' | 'disable' }
  | { readonly run: readonly string[] }

/** The actions that a change triggers, and what they interrupt. */
export interface HostEffect {
  readonly acts: readonly HostAction[]
  /**
   * The IDs of the group members and other dependencies that are down during the actions. The planner works out what
   * else is affected.
   */
  readonly interrupts: readonly Id[]
  /** The maximum duration of the interruption. */
  readonly maxSeconds: number
  /** Absent if no guest is restarted. */
  readonly restarts?: GuestRestart
  /** Absent if no guest's addresses change. */
  readonly readdresses?: GuestAddressChange
}

/** The IP addresses that a guest gets and loses when its node changes its NICs. */
export interface GuestAddressChange {
  readonly guest: string
  readonly gains: readonly string[]
  readonly loses: readonly string[]
}

/**
 * A guest restart for a change that only takes effect at the next start. All services in the guest are down meanwhile.
 */
export interface GuestRestart {
  readonly guest: string
  /** The settings that need the restart, such as "features, memory". */
  readonly brings: string
  /** The command for a manual restart, such as "pct reboot 110". */
  readonly command: string
  /**
   * Set if the restart is left to the administrator. No actions run, nothing is interrupted, and the plan lists the
   * pending settings.
   */
  readonly byHand?: true
  /** Set if the guest has no network until the restart, so that the restart cannot be left to the administrator. */
  readonly isRequired?: true
  /** Set if the guest needs a new DHCP lease, so that it restarts even if Proxmox VE has no pending change. */
  readonly renewsLease?: true
  /** Set by the planner: the guests that lose a storage during the restart, in the order in which they start. */
  readonly dependants?: readonly string[]
  /** Set by the planner: a dependant with `restart: false`, because of which the restart is left to the administrator. */
  readonly heldBy?: string
}

/** The effect of a change that needs no reload or restart. */
export const noEffect: HostEffect = { acts: [], interrupts: [], maxSeconds: 0 }
