/** Describes changes to what protects the guests: backups, their storage and keys, replication and HA. */
import { defineEffect, setDifference, type Host, type Lab, type LabEffect } from '../../renderer.ts'
import {
  findBackupInterval,
  defaultBackupRetention,
  backupKeyPath,
  type KeptBackupCounts,
} from '../../shared/model/backups.ts'
import { defaultReplicationRateMBps, resolveHaDefinition, findReplicatedGuests, type HaGuest } from '../ha/ha-guests.ts'
import type { ProxmoxService } from '../schema.ts'
import { pveStorageType, renderStorageCfgSection } from '../storage.ts'
import { describeBackupPlace } from '../../shared/formats/parse-storage-cfg.ts'
import { proxmoxService, type PveStorageDefinition, type VmOrContainerHost } from '../definition.ts'
import { getOwn } from '../../shared/collections.ts'
import { listExcludedLabData } from '../../shared/guests/backup-contents.ts'
import { joinWithAnd } from '../../shared/words.ts'
import type { GuestBeforeAndAfter } from './guest-pairs.ts'
import { mountChangeDelay } from './setting-effects.ts'

const backupsMoved = defineEffect('backups-moved', 'info', 'Sends backups to', 'storage')
const placeChanged = defineEffect('backups-moved', 'info', 'Changes the location of', 'storage')
const retentionShortened = defineEffect('retention-shortened', 'loss', 'Deletes older backups on', 'storage', false)
const pruningStopped = defineEffect('pruning-stopped', 'info', 'Stops pruning on', 'storage')
const ownerChanged = defineEffect('backup-owner-changed', 'unprotected', 'Changes the backup account of', 'storage')
const keyAdded = defineEffect('backup-key-added', 'notice', 'Installs a backup key for', 'storage')
const keyDropped = defineEffect('backup-key-dropped', 'unprotected', 'Stops managing the backup key of', 'storage')

const backupStarted = defineEffect('backup-started', 'info', 'Starts backups of', 'guest')
const backupHeld = defineEffect('backup-held', 'notice', 'May not back up', 'guest')
const backupStopped = defineEffect('backup-stopped', 'unprotected', 'Stops backups of', 'guest')
const backupReduced = defineEffect('backup-reduced', 'unprotected', 'Reduces backups of', 'guest')
const dataExcluded = defineEffect('data-not-backed-up', 'info', 'Adds data without backups to', 'guest')
const replicationStarted = defineEffect('replication-started', 'info', 'Starts replication of', 'guest')
const replicationStopped = defineEffect('replication-stopped', 'unprotected', 'Stops replication of', 'guest', false)
const replicationReduced = defineEffect('replication-reduced', 'unprotected', 'Reduces replication of', 'guest')
const haArmed = defineEffect('ha-armed', 'info', 'Turns on HA for', 'guest')
const haReleased = defineEffect('ha-released', 'unprotected', 'Turns off HA for', 'guest')
const haStopped = defineEffect('guest-stopped', 'outage', 'Shuts down', 'guest')

export function describeProtectionChanges(before: Lab, after: Lab, pairs: readonly GuestBeforeAndAfter[]): LabEffect[] {
  const old = readProtection(before)
  const next = readProtection(after)
  const hasJobs =
    old.backups?.all === true ||
    next.backups?.all === true ||
    pairs.some((pair) => isBackedUp(before, pair.old) && isBackedUp(after, pair.next))
  return [
    ...(hasJobs ? describeJobChanges(old, next) : []),
    ...old.storages.flatMap((storage) => describeKeyAndOwner(storage, old, next)),
    ...describeJobForAllGuests(old, next),
    ...pairs.flatMap((pair) => [
      ...describeBackup(old, next, pair),
      ...describeReplication(old, next, pair),
      ...describeHa(pair.name, old.haStates.get(pair.old?.name ?? ''), next.haStates.get(pair.next?.name ?? '')),
    ]),
  ]
}

function isBackedUp(lab: Lab, host: Host | undefined): boolean {
  return host !== undefined && findBackupInterval(lab, host) !== undefined
}

/** Both maps are keyed by guest name. */
interface Protection {
  readonly lab: Lab
  readonly backups: ProxmoxService['backups']
  readonly storages: readonly BackupStorage[]
  readonly replicated: ReadonlyMap<string, HaGuest>
  readonly haStates: ReadonlyMap<string, string>
}

interface BackupStorage {
  readonly id: string
  /** The ID if the lab only refers to the storage. */
  readonly place: string
  readonly pbs: PveStorageDefinition['pbs']
}

function readProtection(lab: Lab): Protection {
  const { backups, storage = {} } = proxmoxService(lab) ?? {}
  const storages = Object.entries(storage).map(([id, definition]) => {
    const section = renderStorageCfgSection(lab, id, definition)
    const get = (key: string) => section?.properties.find((line) => line.startsWith(`${key} `))?.slice(key.length + 1)
    return { id, place: section === null ? id : describeBackupPlace({ type: section.type, get }), pbs: definition.pbs }
  })
  const haStates = new Map<string, string>()
  for (const [name, { state = 'started' }] of Object.entries(resolveHaDefinition(lab)?.resources ?? {}))
    if (state !== 'ignored') haStates.set(name, state)
  return { lab, backups, storages, replicated: findReplicatedGuests(lab), haStates }
}

function describeJobChanges(old: Protection, next: Protection): readonly LabEffect[] {
  const [from, to] = [old, next].map(({ backups, storages }) => storages.find(({ id }) => id === backups?.storage))
  if (from === undefined || to === undefined) return []
  const isTakenOver = from.id === to.id && from.place === from.id
  if (from.place === to.place || isTakenOver) return describeRetention(to.id, old.backups?.keep, next.backups?.keep)
  const detail =
    from.id === to.id
      ? `New backups are stored in ${to.place}. Existing backups remain in ${from.place}, where ${to.id} no longer lists them.`
      : `New backups are stored on ${to.id}. Existing backups remain on ${from.id}.`
  return [(from.id === to.id ? placeChanged : backupsMoved)(to.id, detail)]
}

function describeRetention(
  id: string,
  old: KeptBackupCounts = defaultBackupRetention,
  next: KeptBackupCounts = defaultBackupRetention,
): readonly LabEffect[] {
  if (next.all === true && old.all === true) return []
  if (next.all === true) return [pruningStopped(id, `The nodes no longer prune backups on ${id}, so its server must.`)]
  const shortened = (['days', 'weeks', 'months', 'years'] as const).flatMap((unit) => {
    const previous = old[unit] ?? 0
    const current = next[unit] ?? 0
    if (old.all === true) return current === 0 ? [] : [`${unit} all → ${current}`]
    return current < previous ? [`${unit} ${previous} → ${current}`] : []
  })
  const detail = `Older backups on ${id} will be deleted at the next backup run (${shortened.join(', ')}). If there are any, the deployment stops without --accept-loss.`
  return shortened.length === 0 ? [] : [retentionShortened(id, detail)]
}

/** Compares a Proxmox Backup Server storage with the one that has its backups after the change. */
function describeKeyAndOwner({ id, place, pbs }: BackupStorage, old: Protection, next: Protection): LabEffect[] {
  const { backups, storages } = next
  const atPlace = storages.filter((each) => each.place === place)
  const sameId = storages.find((each) => each.id === id)
  const heir =
    (id === old.backups?.storage ? atPlace.find((each) => each.id === backups?.storage) : undefined) ?? sameId
  const secret = `proxmox.storage.${id}.key`
  const effects: LabEffect[] = []
  if (pbs?.encrypted === true && sameId?.pbs?.encrypted !== true) {
    const state =
      sameId?.pbs === undefined
        ? `The backups on ${id} still need their key`
        : `Backups on ${id} stay encrypted, because the nodes keep ${backupKeyPath(id)}`
    effects.push(keyDropped(id, `${state}, but a rebuild no longer installs it. Keep the secret ${secret}.`))
  }
  if (heir?.pbs === undefined || (pbs === undefined && place !== id)) return effects
  const isKnown = old.storages.some((each) => each.id === heir.id && each.pbs?.encrypted === true)
  if (heir.pbs.encrypted === true && !isKnown) {
    const detail = `The storage ${heir.id} gets a backup key. Earlier encrypted backups on ${heir.id} need their old key, so proxmox.storage.${heir.id}.key should be that key.`
    effects.push(keyAdded(heir.id, detail))
  }
  const account = heir.pbs.username
  // A user may write to the backups of its own tokens (proxmox-backup, datastore.rs check_backup_owner).
  const isOwner = pbs === undefined || [pbs.username, pbs.username.split('!')[0]].includes(account)
  if (!isOwner && pbs.datastore === heir.pbs.datastore && pbs.namespace === heir.pbs.namespace) {
    const detail = `The backup account of ${heir.id} changes, but its existing backups are owned by ${pbs.username}. First change their owner to ${account} on the backup server, or new backups of those guests fail and the old ones may not be listed.`
    effects.push(ownerChanged(heir.id, detail))
  }
  return effects
}

function describeJobForAllGuests(before: Protection, after: Protection): readonly LabEffect[] {
  const hadAll = before.backups?.all === true
  const subject = 'guests outside the lab'
  if (after.backups?.all !== true)
    return hadAll ? [backupStopped(subject, 'Guests that the lab does not have are no longer backed up.')] : []
  if (!hadAll)
    return [backupStarted(subject, `Guests that the lab does not have are backed up daily${describeSpeed(after)}.`)]
  return setDifference(after.backups.exclude ?? [], before.backups.exclude ?? [])
    .filter((each) => typeof each === 'number')
    .map((vmid) => backupStopped(String(vmid), `Guest ${vmid} is excluded from the job for all guests.`))
}

/** With a Proxmox Backup Server, only a VM's backup obeys the limit (pve-container 6.1.10, VZDump/LXC.pm). */
function describeSpeed({ lab }: Protection, type?: string): string {
  const { backups, datacenter, storage = {} } = proxmoxService(lab) ?? {}
  if (backups === undefined || backups.jobs !== undefined) return ''
  const target = storage[backups.storage]
  const limit = `at up to ${datacenter?.bandwidth ?? defaultReplicationRateMBps} MB/s (datacenter.bandwidth)`
  if (type === 'vm' || target === undefined || pveStorageType(target) !== 'pbs') return `, ${limit}`
  const unlimited = "as fast as the backup server's traffic control allows"
  return type === undefined ? `, VMs ${limit} and containers ${unlimited}` : `, ${unlimited}`
}

function describeBackup(before: Protection, after: Protection, { name, old, next }: GuestBeforeAndAfter): LabEffect[] {
  if (next === undefined && after.backups?.all === true) return []
  const previous = old && findBackupInterval(before.lab, old)
  const current = next && findBackupInterval(after.lab, next)
  if (next === undefined || current === undefined)
    return previous ? [backupStopped(name, `${name} is no longer backed up. Its existing backups are kept.`)] : []
  if (old === undefined && returnsEmpty(before.lab, next)) {
    const condition = `only if no earlier backup of VMID ${next.guest.vmid} is on that storage, because the job would prune it`
    return [backupHeld(name, `${name} is backed up to ${after.backups?.storage} ${condition}.`)]
  }
  const effect = previous === 'daily' ? backupReduced : backupStarted
  const speed = previous === undefined ? describeSpeed(after, next.guest.type) : ''
  const effects =
    previous === current ? [] : [effect(name, `${name} is backed up ${current}${speed}.${describeGaps(next)}`)]
  return [...effects, ...describeNewGaps(name, old, next, previous === current)]
}

function returnsEmpty({ guestsToDestroy = {} }: Lab, { name, guest }: VmOrContainerHost): boolean {
  const entry = getOwn(guestsToDestroy, name)
  const isCreated = guest.create !== undefined && guest.create.existing !== true
  return isCreated && entry?.host.guest.vmid === guest.vmid && !entry.finalBackup
}

/** Follows every sentence that calls a guest backed up. */
function describeGaps({ guest: { create } }: VmOrContainerHost): string {
  const excluded = listExcludedLabData(create).map(({ label }) => label)
  const known = excluded.length === 0 ? '' : ` No backup has ${joinWithAnd(excluded)}.`
  const isDescribed = create !== undefined && create.existing !== true
  return isDescribed ? known : `${known} "quorate status" names any disks and mounts that its backups lack.`
}

/** setting-effects.ts names the disks of a VM that leave its backups. */
function describeNewGaps(
  name: string,
  old: VmOrContainerHost | undefined,
  next: VmOrContainerHost,
  isScheduleUnchanged: boolean,
): readonly LabEffect[] {
  const { disks, mounts, nodeDisks } = old?.guest.create ?? {}
  const earlier = listExcludedLabData(old?.guest.create).map(({ label }) => label)
  const effects: LabEffect[] = []
  for (const { place, label } of listExcludedLabData(next.guest.create)) {
    if (earlier.includes(label) || getOwn(disks ?? {}, place) !== undefined) continue

    const wasBackedUp = getOwn(mounts ?? {}, place) !== undefined || nodeDisks?.[place]?.backup === true
    const delay = next.guest.type === 'lxc' ? ` ${mountChangeDelay}` : ''
    if (wasBackedUp) effects.push(backupReduced(name, `${place} in ${name} is no longer backed up.${delay}`))
    else if (isScheduleUnchanged)
      effects.push({ ...dataExcluded(name, `No backup of ${name} has ${label}.`), secondary: true })
  }
  return effects
}

function describeReplication(before: Protection, after: Protection, pair: GuestBeforeAndAfter): readonly LabEffect[] {
  const { name, old, next } = pair
  if (next === undefined) return []
  const oldNodes = before.replicated.get(old?.name ?? '')?.nodes ?? []
  const current = after.replicated.get(name)
  if (current === undefined) {
    if (oldNodes.length === 0) return []
    return [replicationStopped(name, `${name} is no longer replicated, and its replicas are deleted.`)]
  }
  const added = setDifference(current.nodes, [...oldNodes, next.guest.node])
  const removed = setDifference(oldNodes, current.nodes)
  const effects = added.length === 0 ? [] : [replicationStarted(name, `${name} is replicated to ${added.join(', ')}.`)]
  if (removed.length > 0) effects.push(replicationReduced(name, `${name} loses its replica on ${removed.join(', ')}.`))
  const oldLoss = old?.guest.lossMinutes ?? Infinity
  const loss = `${name} may lose ${current.lossMinutes} min of data if its node fails, instead of ${oldLoss}.`
  if (current.lossMinutes > oldLoss) effects.push(replicationReduced(name, loss))
  return effects
}

function describeHa(name: string, previous: string | undefined, current: string | undefined): readonly LabEffect[] {
  if (previous === current) return []
  if (current === undefined) return [haReleased(name, `HA no longer restarts ${name} if its node fails.`)]
  if (current !== 'started') return [haStopped(name, `HA shuts ${name} down, because its state is "${current}".`)]
  return [haArmed(name, `HA restarts ${name} if its node fails. That node reboots if it loses quorum.`)]
}
