/** Describes backups, replication and HA that start, stop or are reduced. */
import { defineEffect, serviceDefinition, setDifference, type Lab, type LabEffect } from '../../renderer.ts'
import { findBackupInterval } from '../../shared/model/backup-interval.ts'
import {
  defaultReplicationRateMBps,
  formatGuestReplicationJobs,
  listHaGuests,
  addHaGuestsToPveDefinition,
} from '../ha/replication-jobs-and-ha-guests.ts'
import type { ProxmoxService } from '../schema.ts'
import { pveStorageType } from '../storage.ts'
import type { GuestBeforeAndAfter } from './guest-pairs.ts'

const backupStarted = defineEffect('backup-started', 'info', 'Starts backups of', 'guest')
const backupStopped = defineEffect('backup-stopped', 'unprotected', 'Stops backups of', 'guest')
const backupReduced = defineEffect('backup-reduced', 'unprotected', 'Reduces backups of', 'guest')
const replicationStarted = defineEffect('replication-started', 'info', 'Starts replication of', 'guest')
const replicationStopped = defineEffect('replication-stopped', 'unprotected', 'Stops replication of', 'guest', false)
const replicationReduced = defineEffect('replication-reduced', 'unprotected', 'Reduces replication of', 'guest')
const haArmed = defineEffect('ha-armed', 'info', 'Turns on HA for', 'guest')
const haReleased = defineEffect('ha-released', 'unprotected', 'Turns off HA for', 'guest')
const haStopped = defineEffect('guest-stopped', 'outage', 'Shuts down', 'guest')

export function describeBackupAndHaChanges(
  before: Lab,
  after: Lab,
  pairs: readonly GuestBeforeAndAfter[],
): readonly LabEffect[] {
  const [old, next] = [readProtection(before), readProtection(after)]
  return [
    ...describeJobForAllGuests(old.service, next.service),
    ...pairs.flatMap((pair) => {
      const names = [pair.old?.name ?? '', pair.next?.name ?? ''] as const
      return [
        ...describeBackup(before, after, pair),
        ...describeReplication(pair, old.replicas.get(names[0]) ?? [], next.replicas.get(names[1]) ?? []),
        ...describeHa(pair.name, old.haStates.get(names[0]), next.haStates.get(names[1])),
      ]
    }),
  ]
}

/** Both maps are keyed by guest name. */
interface Protection {
  readonly service: ProxmoxService | null
  readonly replicas: ReadonlyMap<string, readonly string[]>
  readonly haStates: ReadonlyMap<string, string>
}

function readProtection(lab: Lab): Protection {
  const service = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  const resources = Object.entries(
    (service === null ? undefined : addHaGuestsToPveDefinition(lab, service).ha)?.resources ?? {},
  )
  return {
    service,
    replicas: new Map(
      listHaGuests(lab).map((haGuest) => [
        haGuest.host.name,
        formatGuestReplicationJobs(haGuest) === null ? [] : haGuest.nodes,
      ]),
    ),
    haStates: new Map(
      resources.flatMap(([name, { state = 'started' }]) => (state === 'ignored' ? [] : [[name, state]])),
    ),
  }
}

function describeJobForAllGuests(before: ProxmoxService | null, after: ProxmoxService | null): readonly LabEffect[] {
  const [hadAll, hasAll] = [before?.backups?.all === true, after?.backups?.all === true]
  const subject = 'guests outside the lab'
  if (!hasAll)
    return hadAll ? [backupStopped(subject, 'Guests that the lab does not have are no longer backed up.')] : []
  if (!hadAll)
    return [backupStarted(subject, `Guests that the lab does not have are backed up daily${describeSpeed(after)}.`)]
  return setDifference(after?.backups?.exclude ?? [], before?.backups?.exclude ?? [])
    .filter((each) => typeof each === 'number')
    .map((vmid) => backupStopped(String(vmid), `Guest ${vmid} is excluded from the job for all guests.`))
}

/** With a Proxmox Backup Server, only a VM's backup obeys the limit (pve-container 6.1.10, VZDump/LXC.pm). */
function describeSpeed(service: ProxmoxService | null, type?: string): string {
  const { backups, datacenter, storage = {} } = service ?? {}
  if (backups === undefined || backups.jobs !== undefined) return ''
  const target = storage[backups.storage]
  const limit = `at up to ${datacenter?.bandwidth ?? defaultReplicationRateMBps} MB/s (datacenter.bandwidth)`
  if (type === 'vm' || target === undefined || pveStorageType(target) !== 'pbs') return `, ${limit}`
  const unlimited = "as fast as the backup server's traffic control allows"
  return type === undefined ? `, VMs ${limit} and containers ${unlimited}` : `, ${unlimited}`
}

function describeBackup(before: Lab, after: Lab, { name, old, next }: GuestBeforeAndAfter): readonly LabEffect[] {
  const service = serviceDefinition<ProxmoxService>(after, 'proxmox')
  if (next === undefined && service?.backups?.all === true) return []
  const [previous, current] = [old && findBackupInterval(before, old), next && findBackupInterval(after, next)]
  if (current === undefined)
    return previous === undefined
      ? []
      : [backupStopped(name, `${name} is no longer backed up. Its existing backups are kept.`)]
  const excluded = Object.entries(next?.guest.create?.mounts ?? {}).flatMap(([folder, { backup }]) => {
    const mount = old?.guest.create?.mounts?.[folder]
    return backup === false && mount !== undefined && mount.backup !== false ? [folder] : []
  })
  const effect = previous === 'daily' ? backupReduced : backupStarted
  return [
    ...(previous === current
      ? []
      : [
          effect(
            name,
            `${name} is backed up ${current}${previous === undefined ? describeSpeed(service, next?.guest.type) : ''}.`,
          ),
        ]),
    ...excluded.map((folder) => backupReduced(name, `${folder} in ${name} is no longer backed up.`)),
  ]
}

function describeReplication(
  { name, old, next }: GuestBeforeAndAfter,
  oldNodes: readonly string[],
  nodes: readonly string[],
): readonly LabEffect[] {
  const [previous = Infinity, current = 0] = [old?.guest.lossMinutes, next?.guest.lossMinutes]
  const removed = setDifference(oldNodes, nodes)
  if (nodes.length === 0 && removed.length > 0) {
    if (next === undefined) return []
    return [replicationStopped(name, `${name} is no longer replicated, and its replicas are deleted.`)]
  }
  const added = setDifference(nodes, [...oldNodes, next?.guest.node ?? ''])
  return [
    ...(added.length === 0 ? [] : [replicationStarted(name, `${name} is replicated to ${added.join(', ')}.`)]),
    ...(removed.length === 0 ? [] : [replicationReduced(name, `${name} loses its replica on ${removed.join(', ')}.`)]),
    ...(nodes.length > 0 && current > previous
      ? [replicationReduced(name, `${name} may lose ${current} min of data if its node fails, instead of ${previous}.`)]
      : []),
  ]
}

function describeHa(name: string, previous: string | undefined, current: string | undefined): readonly LabEffect[] {
  if (previous === current) return []
  if (current === undefined) return [haReleased(name, `HA no longer restarts ${name} if its node fails.`)]
  if (current !== 'started') return [haStopped(name, `HA shuts ${name} down, because its state is "${current}".`)]
  return [haArmed(name, `HA restarts ${name} if its node fails. That node reboots if it loses quorum.`)]
}
