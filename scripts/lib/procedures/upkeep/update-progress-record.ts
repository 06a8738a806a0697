/**
 * The update state that a host stores in /var/lib/quorate/upkeep/note. It has everything that another run needs to
 * resume.
 */
import { malformedReplyError } from '../../hosts/call-errors.ts'
import type { FailingServices } from '../../hosts/container-problems.ts'
import type { Dependant } from '../../proxmox/guests/dependants.ts'
import type { HeldPackageUpdate } from './pending-updates.ts'

/** Times are in milliseconds since 1970. A round (one rolling update of the lab) is identified by its start time. */
export interface UpdateProgress {
  /** The start time of the rolling update whose packages have been downloaded to this host and await installation. */
  readonly kept?: number | undefined
  /** The start time of the last rolling update that this host completed. */
  readonly round?: number | undefined
  /**
   * `updated` is when the host last installed updates, `current` when it was last known to be up to date, and
   * `restarted` when upkeep last rebooted it.
   */
  readonly updated?: number
  readonly current?: number
  readonly restarted?: number
  /** The ID of the boot during which a reboot was postponed. */
  readonly restartDue?: string | undefined
  /** A kernel that failed to boot. It is only tried again with --retry-kernel. */
  readonly badKernel?: string | undefined
  /** The package updates that the last rolling update held back. */
  readonly held?: readonly HeldPackageUpdate[] | undefined
  /** Written before the host's update changes anything, and removed once everything is healthy again. */
  readonly turn?: UnfinishedUpdate | undefined
}

export interface UnfinishedUpdate extends Omit<DrainedGuests, 'leftStopped'> {
  /** The host's boot ID before the update. */
  readonly boot: string
  /** The units that had already failed before the update. */
  readonly failed: readonly string[]
  /** The containers that already had a problem. Absent if the host has no applications. */
  readonly containers?: FailingServices
  /** By name, the planned versions of programs that are not installed from a package. */
  readonly programs?: Readonly<Record<string, string>>
  /** The Ceph daemons that were up before the update, such as "osd.3". Absent if there were none. */
  readonly cephDaemons?: readonly string[]
  /** The kernel that the host was asked to reboot into. */
  readonly kernel?: string
}

/** The guests that a drain moves or stops. */
export interface DrainedGuests {
  /** The VMIDs of the guests that were running on the node. `managed` lists the HA guests, and `guests` the others. */
  readonly managed: readonly number[]
  readonly guests: readonly number[]
  /**
   * The HA resources, such as "vm:120", that HA must not migrate. HA ignores them during the update, and they are
   * listed in `guests`. Absent if there are none.
   */
  readonly unmovable?: readonly string[]
  /** Set if the node goes into HA's maintenance mode even if it has no HA guests. */
  readonly usesHaMaintenance?: boolean
  /** The guests that are stopped because they would lose a storage. Absent if there are none. */
  readonly dependants?: readonly Dependant[]
  /** True if the node's guests may have been shut down. */
  readonly isCleared?: boolean
  /** The VMIDs of the guests that an administrator has shut down on another node. They return, but are not started. */
  readonly leftStopped?: readonly number[]
}

export function listDrainedVmids({ guests, managed, dependants }: DrainedGuests): readonly number[] {
  return [...guests, ...managed, ...(dependants ?? []).map(({ vmid }) => vmid)]
}

export function parseUpdateProgress(host: string, text: string): UpdateProgress {
  try {
    const note = JSON.parse(text) as UpdateProgress
    const { kept = 0, round = 0, updated = 0, restarted = 0, turn } = note
    const numbers = [kept, round, updated, restarted]
    if (turn !== undefined)
      numbers.push(...listDrainedVmids(turn), turn.failed.length, turn.cephDaemons?.map(String).length ?? 0)
    numbers.push(...Object.values(turn?.containers ?? {}).map((services) => services.map(String).length))
    if (!numbers.every(Number.isFinite) || turn?.unmovable?.some((id) => !/^(?:vm|ct):\d+$/.test(id)) === true)
      throw new Error('not a number')
    return note
  } catch (error) {
    const next = `check that ${host} is not in maintenance mode and that its guests are running, then remove the file`
    throw malformedReplyError(host, '/var/lib/quorate/upkeep/note is damaged', error, next)
  }
}
