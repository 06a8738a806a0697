/**
 * Finds the backup that `restore` would take, and checks that its node has the memory and disk space to restore it. Changes
 * nothing.
 */
import type { GuestConfigSetting } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { GuestNameHistory } from '../../bundle/guests/guest-renames.ts'
import { failed, type FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { kindOf } from '../../proxmox/guest-kinds.ts'
import type { GuestSummary } from '../../proxmox/guests.ts'
import { createMissingKeyError, markBackupsWithoutKey } from '../../proxmox/backup-keys.ts'
import { findRestoreTestNeed, listDisks } from '../../proxmox/restore-command.ts'
import {
  findUnlistedStorages,
  listBackups,
  readBackupConfig,
  findGuestBackups,
  selectBackupsByVmid,
} from '../../proxmox/backups.ts'
import { querySpareMemoryBytes } from '../../proxmox/spare-memory.ts'
import { listNodeStorages } from '../../proxmox/storages.ts'
import type { HostCommandRunner } from '../../hosts/command-runner.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

export interface RestorableBackup {
  /** The volume ID, for example "safe:backup/ct/110/2026-01-04T02:30:00Z". */
  readonly volume: string
  /** The node to restore on: the guest's own, unless only another can read the backup. */
  readonly node: string
  readonly config: readonly GuestConfigSetting[]
  /** The storage to restore to. `diskGiB` is the total size of the disks in the backup. */
  readonly storage: string
  readonly diskGiB: number
  /** The backup storages that were offline and could not be searched. */
  readonly offline: readonly string[]
}

export interface RestoreTestSearch extends GuestNameHistory {
  /** The nodes that have answered. Their local storages are searched too. */
  readonly nodes?: readonly string[]
}

const gibibyte = 2 ** 30

/** Throws a FailureError if there is no backup, or not enough memory or disk space. */
export async function findRestorableBackup(
  commands: HostCommandRunner,
  guest: Pick<GuestSummary, 'node' | 'vmid' | 'type'> & { readonly name: string },
  search: RestoreTestSearch = {},
): Promise<RestorableBackup> {
  const { name, vmid } = guest
  const owner = { name, vmid, tool: kindOf(guest).tool }
  const nodes = unique([guest.node, ...(search.nodes ?? [])])
  const catalog = await listBackups(commands, nodes, [vmid])
  const withVmid = await markBackupsWithoutKey(commands, guest.node, selectBackupsByVmid(owner, catalog.backups))
  const [newest] = await findGuestBackups(commands, owner, withVmid, search)
  const { id: volume = '', node = guest.node } = newest ?? {}

  if (newest?.lacksKey === true) throw createMissingKeyError(newest, node)
  const unlisted = volume === '' ? await findUnlistedStorages(commands, catalog, nodes) : []
  if (unlisted.length > 0) {
    const what = `the backups of guest ${vmid} are unknown: ${unlisted.map(({ why }) => why).join('; ')}`
    throw notRestoredError('backup-not-found', node, what, `check "pvesm status" on ${node}`)
  }
  const others = withVmid[0] === undefined ? '' : ` with the name ${name}; ${withVmid[0].id} is of another guest`
  const advice = `create one: vzdump ${vmid} --storage STORAGE`
  if (volume === '') throw notRestoredError('backup-not-found', node, `guest ${vmid} has no backup${others}`, advice)

  const config = await readBackupConfig(commands, node, volume)
  const { neededBytes, storage } = findRestoreTestNeed(config)
  const diskBytes = neededBytes || Number.NaN
  const [problem, fix] = listDisks(config).some(({ isInBackup }) => isInBackup)
    ? ['does not record the size of its disks', 'give each disk a size']
    : ['has no disk', 'include the boot disk in backups']
  if (Number.isNaN(diskBytes))
    throw notRestoredError('backup-unusable', node, `${volume} ${problem}`, `${fix} and create a new backup`)
  const memoryBytes = Number(/\d+/.exec(config.find(({ key }) => key === 'memory')?.value ?? '512')?.[0]) * 2 ** 20
  const storages = await listNodeStorages(commands, node)
  const { freeBytes = Number.NaN, totalBytes = 0 } = storages.find(({ id }) => id === storage) ?? {}
  const resources = [
    ['of memory', memoryBytes, await querySpareMemoryBytes(commands, node)],
    [`on "${storage}"`, diskBytes, freeBytes - totalBytes / 10],
  ] as const
  for (const [what, needed, spare] of resources) {
    if (needed <= spare) continue
    const format = (bytes: number) => `${(bytes / gibibyte).toFixed(1)} GiB`
    const lack = `the restored guest needs ${format(needed)} ${what}, but ${node} can spare only ${format(Math.max(0, spare || 0))}`
    throw notRestoredError('restore-no-capacity', node, lack, 'free up memory or disk space on the node and run again')
  }
  const offline = unique(catalog.unreadable.map((each) => each.storage ?? each.node))
  return { volume, node, config, storage, diskGiB: Math.ceil(diskBytes / gibibyte), offline }
}

export function notRestoredError(code: FailureCode, where: string, what: string, next: string): FailureError {
  return failed(code, where, { what, now: 'nothing was restored', next })
}
