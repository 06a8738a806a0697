/** Decodes the records of open work that an inspection returns. Older releases have written them too. Pure. */
import { malformedReplyError, MalformedHostReplyError } from '../call-errors.ts'
import type { HostStatusReply } from '../client/inspection.ts'
import { recoveryStates, type RecoveryRecord } from '../client/recovery.ts'
import type { Sha256 } from '../../bundle/rendering.ts'

/** Every node has a copy, so that it can be read while that node is off, without quorum and without Proxmox VE. */
export const maintenanceRecordPath = '/var/lib/quorate/maintenance'

const maintenanceStates = ['starting', 'active', 'ending'] as const

/** Each change is listed before it is made. Times are in milliseconds since 1970. */
export interface MaintenanceRecord {
  readonly node: string
  /** It is safe to power the node off only in the state "active". */
  readonly state: (typeof maintenanceStates)[number]
  readonly since: number
  /** renderers/notify/agent/maintenance_hold.py reads this, with `node`, `down`, `dependants` and `cephDaemons`. */
  readonly alertsHeldUntil: number
  /** The guests that are down with the node, by their name in the lab or else by VMID. */
  readonly down: readonly string[]
  /** The VMIDs of the guests that were running on the node. HA migrates those in `managed`. */
  readonly managed: readonly number[]
  readonly guests: readonly number[]
  /** The HA resources among `guests`, such as "vm:120". HA ignores them meanwhile. */
  readonly unmovable: readonly string[]
  /** The guests that are stopped because they would lose a storage, as proxmox/guests/dependants.ts describes them. */
  readonly dependants: readonly {
    readonly name: string
    readonly vmid: number
    readonly storages: readonly string[]
    readonly isHa: boolean
  }[]
  /** Whether quorate puts the node into HA's maintenance mode. */
  readonly usesHaMaintenance: boolean
  /** The units that are stopped so that another host takes over their virtual IPs. */
  readonly units: readonly string[]
  /** The Ceph daemons that were up, such as "osd.3". */
  readonly cephDaemons: readonly string[]
  /** The OSDs on which quorate sets noout. */
  readonly nooutOsds: readonly string[]
}

export class DamagedMaintenanceError extends MalformedHostReplyError {}

export function parseMaintenanceRecord(host: string, text: string): MaintenanceRecord {
  try {
    const record = JSON.parse(text) as MaintenanceRecord
    const { node, state, since, alertsHeldUntil, down, managed, guests, dependants } = record
    const names = [node, ...down, ...record.unmovable, ...record.units, ...record.cephDaemons, ...record.nooutOsds]
    const numbers = [since, alertsHeldUntil, ...managed, ...guests, ...dependants.map(({ vmid }) => vmid)]
    const isValid =
      maintenanceStates.includes(state) &&
      numbers.every(Number.isSafeInteger) &&
      names.every((name) => typeof name === 'string' && /^\w[\w.:@-]*$/.test(name))
    if (!isValid) throw new Error('invalid value')
    return record
  } catch (error) {
    const next = `replace the file on ${host} with its copy from another node, or remove it if no node is in maintenance`
    const { failure, exit } = malformedReplyError(host, `${maintenanceRecordPath} is damaged`, error, next)
    throw new DamagedMaintenanceError(failure, exit, { cause: error })
  }
}

type StoppedGuests = Partial<Pick<MaintenanceRecord, 'unmovable' | 'dependants'>>

export function listHaVmids({ unmovable = [], dependants = [] }: StoppedGuests = {}): readonly number[] {
  const haDependants = dependants.filter(({ isHa }) => isHa).map(({ vmid }) => vmid)
  return [...unmovable.map((id) => Number(id.split(':')[1])), ...haDependants]
}

/** The guests in the note of an update, or in the list of those that are stopped for a storage server. By VMID. */
export interface RecordedGuests {
  /** They were to be migrated or shut down. */
  readonly drained: readonly number[]
  readonly dependants: readonly number[]
  readonly ignoredByHa: readonly number[]
  readonly isDamaged?: true
}

/** A damaged record excuses nothing. The command that resumes its work says how to repair it. */
export function parseRecordedGuests(kind: 'update' | 'stopped-guests', json: string): RecordedGuests {
  type Turn = StoppedGuests & { readonly guests?: readonly number[]; readonly isCleared?: boolean }
  try {
    const { turn } = JSON.parse(kind === 'update' ? json : `{"turn":{"dependants":${json}}}`) as { readonly turn: Turn }
    const drained = turn.isCleared === true ? [...(turn.guests ?? [])] : []
    const dependants = (turn.dependants ?? []).map(({ vmid }) => vmid)
    const ignoredByHa = listHaVmids(turn)
    if (![...drained, ...dependants, ...ignoredByHa].every(Number.isSafeInteger)) throw new Error('not a VMID')
    return { drained, dependants, ignoredByHa }
  } catch {
    return { drained: [], dependants: [], ignoredByHa: [], isDamaged: true }
  }
}

export interface GuestRecovery {
  readonly vmid: number
  /** The node that has a guest with this VMID, or null. */
  readonly node: string | null
  readonly record: RecoveryRecord
}

export function toGuestRecovery({ vmid, node, json }: HostStatusReply['recovery'][number]): GuestRecovery {
  const record = parseRecoveryRecord(json)
  const isRestoredByHand = record.state === 'missing' && node !== null
  return { vmid, node, record: isRestoredByHand ? { ...record, state: 'started' } : record }
}

/** A damaged record keeps the guest stopped and out of the backup jobs. */
function parseRecoveryRecord(json: string): RecoveryRecord {
  try {
    const record = JSON.parse(json) as RecoveryRecord
    return recoveryStates.includes(record.state) ? record : { state: 'stopped' }
  } catch {
    return { state: 'stopped' }
  }
}

export interface FailedDeploymentRecord {
  /** The commit that was being deployed. */
  readonly commit: string
  /** The run's fencing number. Anything that a later run deployed has a higher number. */
  readonly fence: number
  /** For each failure, the intended renderHash by "host:path", or null for a file that was to be removed. */
  readonly steps: readonly Readonly<Record<string, Sha256 | null>>[]
  /** Set if every step passed, and something had stopped working afterwards. `steps` then has one entry for them all. */
  readonly isAfterLastStep?: true
}

/** Returns null for a record that is not in this version's format. */
export function parseFailedRun(json: string): FailedDeploymentRecord | null {
  try {
    const { commit, fence, steps, isAfterLastStep } = JSON.parse(json) as Partial<FailedDeploymentRecord>
    const isValid = Array.isArray(steps) && steps.length > 0 && steps.every((files) => Object.keys(files).length > 0)
    const isCommit = typeof commit === 'string' && /^[0-9a-f]{40,64}$/.test(commit)
    if (!isCommit || typeof fence !== 'number' || !isValid) return null
    return { commit, fence, steps, ...(isAfterLastStep === true && { isAfterLastStep }) }
  } catch {
    return null
  }
}
