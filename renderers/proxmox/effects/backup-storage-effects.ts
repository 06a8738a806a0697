/** Describes changes to where backups go, how long they are kept, who owns them and which key reads them. */
import { defineEffect, serviceDefinition, type Lab, type LabEffect } from '../../renderer.ts'
import { describeBackupPlace } from '../../shared/formats/parse-storage-cfg.ts'
import { defaultBackupRetention, type KeptBackupCounts } from '../../shared/model/backup-interval.ts'
import { backupKeyPath } from '../../shared/model/backup-key.ts'
import type { ProxmoxService } from '../schema.ts'
import { renderStorageCfgSection } from '../storage.ts'
import type { GuestBeforeAndAfter } from './guest-pairs.ts'

const backupsMoved = defineEffect('backups-moved', 'info', 'Sends backups to', 'storage')
const placeChanged = defineEffect('backups-moved', 'info', 'Changes the location of', 'storage')
const retentionShortened = defineEffect('retention-shortened', 'loss', 'Deletes older backups on', 'storage', false)
const pruningStopped = defineEffect('pruning-stopped', 'info', 'Stops pruning on', 'storage')
const ownerChanged = defineEffect('backup-owner-changed', 'unprotected', 'Changes the backup account of', 'storage')
const keyAdded = defineEffect('backup-key-added', 'notice', 'Installs a backup key for', 'storage')
const keyDropped = defineEffect('backup-key-dropped', 'unprotected', 'Stops managing the backup key of', 'storage')

export function describeBackupStorageChanges(
  before: Lab,
  after: Lab,
  pairs: readonly GuestBeforeAndAfter[],
): readonly LabEffect[] {
  const [old, next] = [readBackupStorages(before), readBackupStorages(after)]
  const isInUse =
    old.backups?.all === true ||
    next.backups?.all === true ||
    pairs.some((pair) => pair.old?.guest.backup !== undefined && pair.next?.guest.backup !== undefined)
  return [
    ...(isInUse ? describeJobChanges(old, next) : []),
    ...old.storages.flatMap((storage) => describeAccessChanges(storage, old, next)),
  ]
}

interface BackupStorage {
  readonly id: string
  /** The ID if the lab only refers to the storage. */
  readonly place: string
  readonly pbs: NonNullable<ProxmoxService['storage']>[string]['pbs']
}

interface BackupStorages {
  readonly backups: ProxmoxService['backups']
  readonly storages: readonly BackupStorage[]
}

function readBackupStorages(lab: Lab): BackupStorages {
  const { backups, storage = {} } = serviceDefinition<ProxmoxService>(lab, 'proxmox') ?? {}
  const storages = Object.entries(storage).map(([id, definition]) => {
    const section = renderStorageCfgSection(lab, id, definition)
    const get = (key: string) => section?.properties.find((line) => line.startsWith(`${key} `))?.slice(key.length + 1)
    return { id, place: section === null ? id : describeBackupPlace({ type: section.type, get }), pbs: definition.pbs }
  })
  return { backups, storages }
}

function describeJobChanges(old: BackupStorages, next: BackupStorages): readonly LabEffect[] {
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
  if (next.all === true)
    return old.all === true
      ? []
      : [pruningStopped(id, `The nodes no longer prune backups on ${id}, so its server must.`)]
  const shortened = (['days', 'weeks', 'months', 'years'] as const).flatMap((unit) => {
    const [previous = 0, current = 0] = [old[unit], next[unit]]
    if (old.all === true) return current === 0 ? [] : [`${unit} all → ${current}`]
    return current < previous ? [`${unit} ${previous} → ${current}`] : []
  })
  const detail = `Older backups on ${id} will be deleted at the next backup run (${shortened.join(', ')}).`
  return shortened.length === 0 ? [] : [retentionShortened(id, detail)]
}

/** Compares a Proxmox Backup Server storage with the one that has its backups after the change. */
function describeAccessChanges(
  { id, place, pbs }: BackupStorage,
  old: BackupStorages,
  { backups, storages }: BackupStorages,
): readonly LabEffect[] {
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
    const detail = `Earlier encrypted backups on ${heir.id} need their old key, so proxmox.storage.${heir.id}.key should be that key.`
    effects.push(keyAdded(heir.id, detail))
  }
  const account = heir.pbs.username
  // A user may write to the backups of its own tokens (proxmox-backup, datastore.rs check_backup_owner).
  const isOwner = pbs === undefined || [pbs.username, pbs.username.split('!')[0]].includes(account)
  if (!isOwner && pbs.datastore === heir.pbs.datastore && pbs.namespace === heir.pbs.namespace) {
    const detail = `Existing backups on ${heir.id} are owned by ${pbs.username}. First change their owner to ${account} on the backup server, or new backups of those guests fail and the old ones may not be listed.`
    effects.push(ownerChanged(heir.id, detail))
  }
  return effects
}
