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
import { findBackupInterval } from '../../shared/model/backup-interval.ts'
import { minBackupKeyBytes } from '../../shared/model/backup-key.ts'
import { formatDidYouMeanHelp } from '../../shared/did-you-mean.ts'
import { listBackupServers } from '../guests/guest-dependencies.ts'
import { selectGuestsByNameOrTag } from '../guests/select-guests.ts'
import type { ProxmoxService } from '../schema.ts'
import { isSharedStorage } from '../storage.ts'
import { unique } from '../../shared/collections.ts'
import { listHaGuests } from './replication-jobs-and-ha-guests.ts'

export function validateGuestBackupSettings(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  const backedUpGuests = selectGuestsByNameOrTag(lab, Object.keys(lab.hosts)).filter(
    ({ guest }) => guest.backup !== undefined,
  )
  if (service?.backups === undefined) {
    return backedUpGuests.slice(0, 1).map((host) => {
      const message = `no backup storage is configured for ${backedUpGuests.map(({ name }) => name).join(', ')}`
      const help =
        'add  backups: { storage: … }  to services/proxmox.yaml, naming a storage with "backup" in its content'
      return keyErrorFinding('backup-without-storage', hostLabPath(host, 'backup'), message, help)
    })
  }
  const { storage = {}, backups } = service
  const at = serviceLabPath('proxmox', 'backups', 'storage')
  const target = Object.hasOwn(storage, backups.storage) ? storage[backups.storage] : undefined
  const backupStorages = Object.keys(storage).filter((id) => storage[id]?.content.includes('backup') === true)
  if (target === undefined || !backupStorages.includes(backups.storage)) {
    const message = `there is no storage "${backups.storage}" with "backup" in its content`
    return [
      errorFinding(
        'backups-nowhere',
        at,
        message,
        formatDidYouMeanHelp(backups.storage, backupStorages, 'backup storage'),
      ),
    ]
  }
  const selection = [...validateBackupSelection(lab, backups), ...checkStorageNodes(lab, backups.storage, target.nodes)]
  if (isSharedStorage(target)) return selection
  const message = `"${backups.storage}" is local to each node, so losing a node also loses the backups of its guests`
  return [
    ...selection,
    warningFinding('backups-on-the-node', at, message, 'use a storage on another machine:  pbs:  or  nfs:'),
  ]
}

/** A guest is backed up by the node that it runs on, also after a failover. */
function checkStorageNodes(lab: Lab, id: string, nodes: readonly string[] | undefined): readonly Finding[] {
  if (nodes === undefined) return []
  const failoverNodes = new Map(listHaGuests(lab).map((each) => [each.host.name, each.nodes]))
  const needed = selectGuestsByNameOrTag(lab, Object.keys(lab.hosts))
    .filter((host) => findBackupInterval(lab, host) !== undefined)
    .flatMap(({ name, guest }) => [guest.node, ...(failoverNodes.get(name) ?? [])])
  const missing = unique(needed)
    .filter((node) => !nodes.includes(node))
    .toSorted()
    .join(', ')
  if (missing === '') return []
  const message = `backups of guests on ${missing} would fail, because the storage "${id}" is not available there`
  return [
    warningFinding(
      'backup-storage-not-on-node',
      serviceLabPath('proxmox', 'storage', id, 'nodes'),
      message,
      `add ${missing} to "nodes"`,
    ),
  ]
}

function validateBackupSelection(
  lab: Lab,
  { all = false, exclude = [] }: NonNullable<ProxmoxService['backups']>,
): readonly Finding[] {
  const at = (...path: readonly (string | number)[]) => serviceLabPath('proxmox', 'backups', ...path)
  const guests = selectGuestsByNameOrTag(lab, Object.keys(lab.hosts))
  if (!all && exclude.length > 0)
    return [
      warningFinding(
        'exclude-without-all',
        at('exclude'),
        '"exclude" has no effect without "all"',
        'add  all: true  or remove "exclude"',
      ),
    ]
  if (!all && guests.every(({ guest }) => guest.backup === undefined)) {
    const help = 'add  all: true  here, or  backup: daily  to the files of some guests'
    return [warningFinding('backups-unused', at('storage'), 'no guest is backed up, so there is no backup job', help)]
  }
  const names = unique(guests.flatMap(({ name, tags }) => [name, ...tags]))
  return exclude.flatMap((name, index) =>
    typeof name === 'number' || names.includes(name)
      ? []
      : [
          errorFinding(
            'unknown-guest',
            at('exclude', index),
            `there is no guest or tag "${name}"`,
            formatDidYouMeanHelp(name, names, 'guest'),
          ),
        ],
  )
}

/** Recommends a backup for every HA guest, and keeping the encryption key outside the nodes. */
export function suggestGuestBackupImprovements(lab: Lab): readonly Finding[] {
  const { storage = {}, backups } = serviceDefinition<ProxmoxService>(lab, 'proxmox') ?? {}
  const missingBackups = selectGuestsByNameOrTag(lab, Object.keys(lab.hosts))
    .filter((host) => host.guest.lossMinutes !== undefined && findBackupInterval(lab, host) === undefined)
    .filter((host) => !listBackupServers(lab).includes(host))
    .map((host) => {
      const message = `${host.name} has no backup, and HA does not protect against deleted or damaged data`
      const help = `${backups === undefined ? 'name a storage under "backups" in services/proxmox.yaml, and ' : ''}add  backup: daily`
      return warningFinding('survives-without-backup', hostLabPath(host, 'survives'), message, help)
    })
  const id = backups?.storage ?? ''
  const pbs = storage[id]?.pbs
  if (pbs === undefined || pbs.encrypted !== undefined) return missingBackups
  const message = `the lab has no encryption key for the backups on "${id}", so they are either unencrypted or unreadable if all nodes are lost`
  const help = `add  encrypted: true  and store the key as the secret proxmox.storage.${id}.key`
  return [
    ...missingBackups,
    warningFinding('backups-without-key', serviceLabPath('proxmox', 'storage', id, 'pbs'), message, help),
  ]
}

export function validateBackupEncryptionKeys(lab: Lab, sizes: Readonly<Record<string, number>>): readonly Finding[] {
  return Object.entries(serviceDefinition<ProxmoxService>(lab, 'proxmox')?.storage ?? {}).flatMap(([id, { pbs }]) => {
    const secret = `proxmox.storage.${id}.key`
    if (pbs?.encrypted !== true || (sizes[secret] ?? Infinity) >= minBackupKeyBytes) return []
    const message = `the secret "${secret}" is too short to be a key file, so every backup would fail`
    const help = `run  proxmox-backup-client key create --kdf none FILE  and set the secret to the contents of FILE`
    return [
      errorFinding('backup-key-invalid', serviceLabPath('proxmox', 'storage', id, 'pbs', 'encrypted'), message, help),
    ]
  })
}
