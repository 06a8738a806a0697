/** Backups that nobody would make, or that die with what they are of. */
import {
  doubt,
  hostPlace,
  mistake,
  mistakenKey,
  serviceOf,
  servicePlace,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import { remedyForName } from '../../shared/nearest.ts'
import { guestsOf } from '../guests/guests-of.ts'
import type { ProxmoxService } from '../schema.ts'
import { isSharedStorage } from '../storage.ts'

export function backupProblems(lab: Lab): readonly Finding[] {
  const service = serviceOf<ProxmoxService>(lab, 'proxmox')
  const asked = guestsOf(lab, Object.keys(lab.hosts)).filter(({ guest }) => guest.backup !== undefined)
  if (service?.backups === undefined) {
    return asked.slice(0, 1).map((host) => {
      const message = `nothing says where the backups of ${asked.map(({ name }) => name).join(', ')} go`
      const help = 'add to services/proxmox.yaml  backups: { storage: … }  with a storage that holds backups'
      return mistakenKey('backup-without-storage', hostPlace(host, 'backup'), message, help)
    })
  }
  const { storage = {}, backups } = service
  const at = servicePlace('proxmox', 'backups', 'storage')
  const known = Object.hasOwn(storage, backups.storage) ? storage[backups.storage] : undefined
  const fitting = Object.keys(storage).filter((id) => storage[id]?.content.includes('backup') === true)
  if (known === undefined || !fitting.includes(backups.storage)) {
    const message = `there is no storage "${backups.storage}" that holds backups`
    return [mistake('backups-nowhere', at, message, remedyForName(backups.storage, fitting, 'storage for backups'))]
  }
  if (isSharedStorage(known)) return []
  const message = `each node keeps the backups of its guests itself, on "${backups.storage}", and takes them along when it dies`
  return [doubt('backups-on-the-node', at, message, 'use a storage on another machine:  pbs:  or  nfs:')]
}

/** A backup of every guest that is to live on, and its key in another place than on the nodes. */
export function backupAdvice(lab: Lab): readonly Finding[] {
  const { storage = {}, backups } = serviceOf<ProxmoxService>(lab, 'proxmox') ?? {}
  const lacking = guestsOf(lab, Object.keys(lab.hosts))
    .filter(({ guest }) => guest.lossMinutes !== undefined && guest.backup === undefined)
    .map((host) => {
      const message = `${host.name} has no backup: what is deleted in it is gone on all nodes within minutes`
      return doubt('survives-without-backup', hostPlace(host, 'survives'), message, 'add  backup: daily')
    })
  const id = backups?.storage ?? ''
  const pbs = storage[id]?.pbs
  if (pbs === undefined || pbs.encrypted !== undefined) return lacking
  const message = `the lab has no key for the backups on "${id}": they are not encrypted, or their key dies with the nodes`
  const help = `add  encrypted: true  and keep the key as the secret proxmox.storage.${id}.key`
  return [...lacking, doubt('backups-without-key', servicePlace('proxmox', 'storage', id, 'pbs'), message, help)]
}

/** A key file is JSON with two dates and 32 bytes in Base64, so it is longer than this. */
const shortestKeyFile = 100

export function backupKeyProblems(lab: Lab, sizes: Readonly<Record<string, number>>): readonly Finding[] {
  return Object.entries(serviceOf<ProxmoxService>(lab, 'proxmox')?.storage ?? {}).flatMap(([id, { pbs }]) => {
    const secret = `proxmox.storage.${id}.key`
    if (pbs?.encrypted !== true || (sizes[secret] ?? Infinity) >= shortestKeyFile) return []
    const message = `the secret "${secret}" is too short to be a key file, so every backup would fail`
    const help = `run  proxmox-backup-client key create --kdf none FILE  and set the secret to the contents of FILE`
    return [mistake('backup-key-invalid', servicePlace('proxmox', 'storage', id, 'pbs', 'encrypted'), message, help)]
  })
}
