/** Reports backups that would never run, or that would be lost together with the guest's node. */
import {
  warningFinding,
  hostLabPath,
  errorFinding,
  keyErrorFinding,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import { suggestValidName } from '../../shared/did-you-mean.ts'
import { selectGuests } from '../guests/select-guests.ts'
import type { ProxmoxService } from '../schema.ts'
import { isSharedStorage } from '../storage.ts'

export function backupProblems(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  const backedUpGuests = selectGuests(lab, Object.keys(lab.hosts)).filter(({ guest }) => guest.backup !== undefined)
  if (service?.backups === undefined) {
    return backedUpGuests.slice(0, 1).map((host) => {
      const message = `nothing says where the backups of ${backedUpGuests.map(({ name }) => name).join(', ')} go`
      const help = 'add to services/proxmox.yaml  backups: { storage: … }  with a storage that holds backups'
      return keyErrorFinding('backup-without-storage', hostLabPath(host, 'backup'), message, help)
    })
  }
  const { storage = {}, backups } = service
  const at = serviceLabPath('proxmox', 'backups', 'storage')
  const target = Object.hasOwn(storage, backups.storage) ? storage[backups.storage] : undefined
  const backupStorages = Object.keys(storage).filter((id) => storage[id]?.content.includes('backup') === true)
  if (target === undefined || !backupStorages.includes(backups.storage)) {
    const message = `there is no storage "${backups.storage}" that holds backups`
    return [
      errorFinding(
        'backups-nowhere',
        at,
        message,
        suggestValidName(backups.storage, backupStorages, 'storage for backups'),
      ),
    ]
  }
  if (isSharedStorage(target)) return []
  const message = `each node keeps the backups of its guests itself, on "${backups.storage}", and takes them along when it dies`
  return [warningFinding('backups-on-the-node', at, message, 'use a storage on another machine:  pbs:  or  nfs:')]
}

/** Recommends a backup for every HA guest, and keeping the encryption key outside the nodes. */
export function backupAdvice(lab: Lab): readonly Finding[] {
  const { storage = {}, backups } = serviceDefinition<ProxmoxService>(lab, 'proxmox') ?? {}
  const missingBackups = selectGuests(lab, Object.keys(lab.hosts))
    .filter(({ guest }) => guest.lossMinutes !== undefined && guest.backup === undefined)
    .map((host) => {
      const message = `${host.name} has no backup: what is deleted in it is gone on all nodes within minutes`
      return warningFinding('survives-without-backup', hostLabPath(host, 'survives'), message, 'add  backup: daily')
    })
  const id = backups?.storage ?? ''
  const pbs = storage[id]?.pbs
  if (pbs === undefined || pbs.encrypted !== undefined) return missingBackups
  const message = `the lab has no key for the backups on "${id}": they are not encrypted, or their key dies with the nodes`
  const help = `add  encrypted: true  and keep the key as the secret proxmox.storage.${id}.key`
  return [
    ...missingBackups,
    warningFinding('backups-without-key', serviceLabPath('proxmox', 'storage', id, 'pbs'), message, help),
  ]
}

/** A key file is JSON with two dates and 32 bytes in Base64, so it is longer than this. */
const minKeyFileBytes = 100

export function backupKeyProblems(lab: Lab, sizes: Readonly<Record<string, number>>): readonly Finding[] {
  return Object.entries(serviceDefinition<ProxmoxService>(lab, 'proxmox')?.storage ?? {}).flatMap(([id, { pbs }]) => {
    const secret = `proxmox.storage.${id}.key`
    if (pbs?.encrypted !== true || (sizes[secret] ?? Infinity) >= minKeyFileBytes) return []
    const message = `the secret "${secret}" is too short to be a key file, so every backup would fail`
    const help = `run  proxmox-backup-client key create --kdf none FILE  and set the secret to the contents of FILE`
    return [
      errorFinding('backup-key-invalid', serviceLabPath('proxmox', 'storage', id, 'pbs', 'encrypted'), message, help),
    ]
  })
}
