/**
 * The record of a node's maintenance. Every node has a copy in /var/lib/quorate/maintenance, so that it can be read
 * while that node is off, without quorum and without Proxmox VE. Pure.
 */
import { createMalformedHostReplyError } from '../malformed-reply.ts'
import type { HostStatusReply } from '../client/inspection.ts'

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
  /** The guests that are stopped because they would lose a storage, as proxmox-guests/dependants.ts describes them. */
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

export function parseMaintenanceRecord(host: string, text: string): MaintenanceRecord {
  try {
    const record = JSON.parse(text) as MaintenanceRecord
    const { node, state, since, alertsHeldUntil, down, managed, guests, dependants } = record
    const names = [node, ...down, ...record.unmovable, ...record.units, ...record.cephDaemons, ...record.nooutOsds]
    const isValid =
      maintenanceStates.includes(state) &&
      [since, alertsHeldUntil, ...managed, ...guests, ...dependants.map(({ vmid }) => vmid)].every(
        Number.isSafeInteger,
      ) &&
      names.every((name) => typeof name === 'string' && /^\w[\w.:@-]*$/.test(name))
    if (!isValid) throw new Error('invalid value')
    return record
  } catch (error) {
    const next = `replace the file on ${host} with its copy from another node, or remove it if no node is in maintenance`
    throw createMalformedHostReplyError(host, `${maintenanceRecordPath} is damaged`, error, next)
  }
}

type StoppedGuests = Partial<Pick<MaintenanceRecord, 'unmovable' | 'dependants'>>

export function listHaVmids({ unmovable = [], dependants = [] }: StoppedGuests = {}): readonly number[] {
  return [
    ...unmovable.map((id) => Number(id.split(':')[1])),
    ...dependants.flatMap(({ vmid, isHa }) => (isHa ? vmid : [])),
  ]
}

/** A damaged record excuses nothing. The command that resumes its work reports the damage. */
export function readIgnoredHaGuests(status: HostStatusReply): readonly number[] {
  try {
    const { turn } = JSON.parse(status['upkeep-open']?.json ?? '{}') as { readonly turn?: StoppedGuests }
    const dependants = JSON.parse(status['stopped-guests']?.json ?? '[]') as MaintenanceRecord['dependants']
    return [...listHaVmids(turn), ...listHaVmids({ dependants })]
  } catch {
    return []
  }
}
