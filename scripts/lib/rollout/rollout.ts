/**
 * A rollout is the ordered waves of steps that take the hosts from one set of bundles to another. It is plain, sorted
 * data with a digest.
 */
import type {
  HostAction,
  GuestAddressChange,
  Id,
  LabEdit,
  LabEffect,
  RolloutLayer,
  PerHost,
  ReloadCheck,
  RollbackScope,
} from '../../../renderers/renderer.ts'
import type { FileChange } from '../bundle/compare.ts'
import type { SshEndpoint } from '../bundle/ssh-route.ts'
import type { SshRouteNetworkDependency } from '../bundle/rendering.ts'
import type { ExternalGroupLabel } from './groups.ts'
import type { DurationEstimate } from './typical-times.ts'

export type RolloutPlan =
  /**
   * `effects` is sorted most severe first. It is absent in plans of older releases and if the labs are not available.
   */
  | {
      readonly kind: 'rollout'
      readonly rollout: Rollout
      readonly effects?: readonly LabEffect[]
      /** Absent if the effects name every edit, and in plans of older releases. */
      readonly edits?: readonly LabEdit[]
      /** Includes the operations, and is not part of the digest. Absent in plans of older releases. */
      readonly estimate?: DurationEstimate | undefined
    }
  | { readonly kind: 'refused'; readonly refusals: readonly PlanRefusal[] }

export interface Rollout {
  readonly format: 1
  /** Hexadecimal SHA-256 of all other fields except `packages`. */
  readonly digest: string
  readonly lab: string
  /**
   * The steps of a wave may run in parallel, because every group keeps its minimum meanwhile. Steps that write
   * to the same host are applied and rolled back as one (see merge-steps.ts).
   */
  readonly waves: readonly (readonly Step[])[]
  /**
   * Manual tasks that must be done after these steps, before the remaining services can be deployed. Absent if there
   * are none.
   */
  readonly byHand?: readonly RolloutManualTask[]
  /**
   * Newly needed packages, which are installed before the first step if missing. Only in plans that do not query the
   * hosts; absent if there are none.
   */
  readonly packages?: readonly AptPackagesToInstall[]
  /** Guests to create, each before the first step that writes to it. Absent if there are none. */
  readonly makes?: readonly GuestToCreate[]
}

export interface AptPackagesToInstall {
  readonly host: string
  readonly packages: readonly string[]
}

export interface GuestToCreate {
  readonly host: string
  /** For example "container 110 on pve1: 8 GiB on local-lvm, 512 MiB of memory, from debian-13-standard". */
  readonly what: string
  /** The steps after which the creation can start. Absent if it starts with the guest's first step, or after the last step. */
  readonly startsAfter?: readonly number[]
}

export interface RolloutManualTask {
  readonly service: string
  readonly why: string
  /** The commands to run, in order. */
  readonly manual: string
  /** Set if a deployment does the task itself, before the first step. */
  readonly automatic?: true
}

export interface Step {
  /** Numbered from 1, in wave order. */
  readonly id: number
  readonly service: string
  readonly part: string
  readonly layer: RolloutLayer
  readonly writes: readonly HostWrite[]
  /**
   * The hosts that the step writes to, and those on which it may interrupt a group member. Each gets a rollback timer
   * and is probed. Sorted.
   */
  readonly affects: readonly string[]
  /** Everything that is down during the step, including whatever depends on an interrupted network or VPN. Sorted. */
  readonly interrupts: readonly Id[]
  /** The maximum duration of the interruption. */
  readonly maxSeconds: number
  /** The estimated duration if nothing goes wrong. Absent in plans of older releases. */
  readonly seconds?: number
  /**
   * The previously working groups that the step affects, sorted. A group is affected if the step:
   * - changes or interrupts one of its members
   * - runs the user's own commands on one of its voters
   * - cuts one of a member's two redundant paths
   * - relies on one of its members for the remaining path
   */
  readonly groups: readonly GroupFailureMargin[]
  /**
   * Groups that must be healthy before the step starts, except for the members in `missing`. These are all `groups`
   * that are not already below their minimum. Sorted.
   */
  readonly gate: readonly Id[]
  /**
   * Members of the `gate` groups that are known to be down when the step starts, sorted. They are not probed, and their
   * groups must keep their minimum without them throughout the step. Such a member is:
   * - on a lost host
   * - left unfinished by an earlier rollout
   * - configured for a guest's old address, or
   * - not running on an adopted host
   */
  readonly missing: readonly Id[]
  /**
   * Members that were down before the run, and that no later step changes. Sorted, and absent if there are none. Only a
   * deployment knows them, so this field and the next two are never in the output of `plan`.
   */
  readonly repairs?: readonly Id[]
  /** Members that were down before the run, and may still be after the step has changed them. They are judged later. */
  readonly mayStayDown?: readonly Id[]
  /** Members that earlier steps may have left down, and that must be healthy before this step changes their group. */
  readonly awaits?: readonly Id[]
  /**
   * Members of the `gate` groups that other steps of the same batch change, sorted. Those steps probe them, and `groups`
   * counts their interruptions too. Absent if there are none.
   */
  readonly beside?: readonly Id[]
  /**
   * Groups outside `gate` with a member on this guest and on another of its batch, sorted. Unless they are healthy, the
   * batch runs one step at a time. Absent if there are none.
   */
  readonly batchGroups?: readonly Id[]
  /** The units that are watched for crashes only until their check passes. Absent if there are none. */
  readonly reloaded?: readonly ReloadedUnit[]
  /**
   * Groups that must be healthy, and stay so for their soak time, before the step is confirmed. These are `gate` plus
   * `completes`. Sorted.
   */
  readonly whole: readonly Id[]
  /**
   * The groups in `whole` that fully match their new definition after this step, sorted. All their new members are
   * probed. In other groups only the remaining old members are probed, because a new member cannot be up before its
   * peers know it.
   */
  readonly completes: readonly Id[]
  /** The hosts whose SSH access the step may affect; SshAccessChange describes how they are tested. Sorted by host. */
  readonly ways: readonly SshAccessChange[]
  /** Human-readable reasons for the step's position in the rollout. */
  readonly because: readonly string[]
  /** Guests that the step restarts. Everything on them is probed afterwards. Absent if there are none. */
  readonly restarts?: readonly string[]
  /**
   * The guests that need a storage of those in `restarts`, in the order in which they start. They are shut down for the
   * step, which runs alone. Absent if there are none.
   */
  readonly dependants?: readonly string[]
  /** Guests that need a new DHCP lease. Those that are not in `restarts` keep the old one. Absent if there are none. */
  readonly renews?: readonly string[]
  /** Guests whose addresses the step changes. Absent if there are none. */
  readonly readdresses?: readonly GuestAddressChange[]
  /** Present only if the old and new settings are incompatible, so that the hosts must change in a fixed sequence. */
  readonly lockstep?: LockstepPlan
}

/** A unit that a step reloads, and the command that proves that it has loaded the new files. */
export interface ReloadedUnit extends ReloadCheck {
  readonly unit: string
}

/** Whether the proof also ends the soak of the step's groups, and not only the watch of the unit. */
export function endsGroupSoaks({ isKernelOnly, isRecordsOnly }: ReloadCheck): boolean {
  return isKernelOnly === true || isRecordsOnly === true
}

/**
 * A lockstep change has three phases: the other hosts stop the service, the master gets its files and reloads, and then
 * the others do the same.
 */
export interface LockstepPlan {
  /**
   * The master, which keeps running while the others are stopped and whose result decides for all. It may have no
   * changes of its own.
   */
  readonly inCharge: string
  /** The master changes after the others instead of before them. */
  readonly isLast?: boolean
  /** For each of the other hosts, the actions to run before any host's files change. */
  readonly stop: PerHost<readonly HostAction[]>
  /** How long hosts with old and new settings can run side by side before they interfere with each other. */
  readonly apartSeconds: number
}

/** The changes that a step makes on one host. */
export interface HostWrite {
  readonly host: string
  /**
   * Empty if another host of the step writes the shared files on pmxcfs. This host then only records the new version.
   */
  readonly changes: readonly FileChange[]
  /** The actions to run after the files are in place, in order and without duplicates. */
  readonly acts: readonly HostAction[]
  /** What a rollback restores besides files and units, and what it cannot undo. Absent if there is neither. */
  readonly rollback?: RollbackScope
  /** Absent if there are none. */
  readonly unusedUnits?: readonly UnusedUnit[]
}

/** A custom item's unit that nothing in the lab uses after the step. A plan that has not asked the host lacks its record. */
export interface UnusedUnit {
  readonly unit: string
  readonly outcome: 'stopped' | 'stopped-if-recorded' | 'kept-for-access' | 'kept-without-record'
}

/**
 * While a quorum's definition changes, both the old and the new definition must be satisfied. The numbers here are then
 * those of the stricter definition.
 */
export interface GroupFailureMargin {
  readonly group: Id
  readonly kind: 'quorum' | 'pool'
  /** Counted in votes for a quorum and in members for a pool. */
  readonly before: number
  readonly during: number
  readonly needs: number
  /**
   * How many more hosts, besides lost ones, could fail during the step before the group falls below its minimum. −1
   * means that it falls below anyway, and that the outage was accepted.
   */
  readonly margin: number
  /** Absent unless the group's servers are installed outside quorate. */
  readonly external?: ExternalGroupLabel
}

/** The reason why no safe rollout exists. */
export interface PlanRefusal {
  readonly group: Id | null
  readonly service: string
  readonly part: string
  readonly host: string
  readonly why: string
  /** What the user can do instead. The key is part of `plan --json`. */
  readonly waysOut: readonly string[]
}

/**
 * How a step affects SSH access to one host. The step is confirmed only if new connections succeed to `opens` and to
 * every endpoint in `keeps` that responded before.
 */
export interface SshAccessChange {
  readonly host: string
  /** Endpoints in both the old and the new definition. */
  readonly keeps: readonly SshEndpoint[]
  /** New SSH endpoints. They must respond after this step, because no later step affects SSH access to the host. */
  readonly opens: readonly SshEndpoint[]
  /** Endpoints that the new definition no longer has. */
  readonly closes: readonly SshEndpoint[]
  readonly carriers: readonly SshRouteNetworkDependency[]
}

export function writtenHosts({ writes }: Pick<Step, 'writes'>): string[] {
  return writes.map(({ host }) => host)
}

export function firstHost({ writes }: Pick<Step, 'writes'>): string {
  return writes[0]?.host ?? ''
}

export function guestsLosingAddress({ readdresses = [] }: Pick<Step, 'readdresses'>): string[] {
  return readdresses.filter(({ loses }) => loses.length > 0).map(({ guest }) => guest)
}
