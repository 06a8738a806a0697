/** Finds the backups on all storages of a cluster, and decides which of them are a guest's own. */
import { parseGuestConfig, type GuestConfigSetting } from '../../../renderers/shared/formats/parse-guest-config.ts'
import type { PveSection } from '../../../renderers/shared/formats/parse-pve-sections.ts'
import { isSharedStorageSection, isStorageOnNode } from '../../../renderers/shared/formats/parse-storage-cfg.ts'
import { asFailure, FailureError } from '../failure.ts'
import { truncateOutput } from '../hosts/truncate-output.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { queryOrFail } from '../hosts/command-runner.ts'
import type { OrderedGuest } from '../../../renderers/shared/model/ordered-guest.ts'
import type { GuestNameHistory } from '../bundle/guests/guest-renames.ts'
import type { PveQueryRunner } from './pvesh.ts'
import {
  readStorageConfig,
  isStorageOnRootFileSystem,
  listNodeStorages,
  listStorageVolumes,
  type PveNodeStorage,
  type PveStorageVolume,
} from './storages.ts'
import { isNamedAs } from './guest-kinds.ts'
import { isSameBackup } from '../hosts/client/destructions.ts'

export interface BackupStorageLocation {
  readonly storage: string
  /** The node that was asked. */
  readonly node: string
  readonly isShared: boolean
  readonly isBackupServer: boolean
}

export interface StoredBackup extends PveStorageVolume, BackupStorageLocation {
  /** The guest's name in the log beside the backup. Absent if that was not read. */
  readonly loggedName?: string
}

export interface BackupCatalog {
  /** Newest first. */
  readonly backups: readonly StoredBackup[]
  readonly storages: readonly BackupStorageLocation[]
  /** What could not be listed. `storage` is null if a node did not list its storages. */
  readonly unreadable: readonly { readonly node: string; readonly storage: string | null; readonly why: string }[]
}

export interface UnlistedStorage {
  /** Null if it may be any storage. */
  readonly storage: string | null
  readonly why: string
}

/** How `listBackups` learns of a node's storages. */
export interface BackupStorageSource {
  list(node: string): Promise<readonly PveNodeStorage[]>
  /** True only if the storage certainly has no backups, which saves listing it. */
  isEmpty?(node: string, storage: string): Promise<boolean>
}

/** A shared storage is read on the first of the nodes that has it. Without `vmids`, lists all backups. */
export async function listBackups(
  commands: PveQueryRunner,
  nodes: readonly string[],
  vmids?: readonly number[],
  source: BackupStorageSource = { list: (node) => listNodeStorages(commands, node, 'backup') },
): Promise<BackupCatalog> {
  const unreadable: BackupCatalog['unreadable'][number][] = []
  const orNone = <T>(node: string, storage: string | null, list: Promise<readonly T[]>) =>
    list.catch((error: unknown): readonly T[] => {
      if (!(error instanceof FailureError) || !['command-failed', 'malformed-reply'].includes(error.failure.code))
        throw error
      unreadable.push({ node, storage, why: truncateOutput(error.failure.what, 300) })
      return []
    })
  const found = await mapConcurrently(nodes, async (node) => {
    const own = await orNone(node, null, source.list(node))
    return own.map(({ id, type, isShared, isActive }) => {
      return { isActive, node, storage: id, isShared, isBackupServer: type === 'pbs' }
    })
  })
  const storages = found
    .flat()
    .filter(({ storage }) => /^[A-Za-z][\w.-]*$/.test(storage))
    .filter((each, _, all) => !each.isShared || each === all.find(({ storage }) => storage === each.storage))
  const backups = await mapConcurrently(storages, async ({ isActive, ...location }) => {
    const { node, storage } = location
    if (isActive && (await source.isEmpty?.(node, storage)) === true) return []

    const volumes: PveStorageVolume[] = []
    for (const filter of vmids?.map((vmid) => ({ vmid })) ?? [{}]) {
      const listing = listStorageVolumes(commands, node, storage, { content: 'backup', ...filter })
      for (const volume of await orNone(node, storage, listing)) volumes.push({ ...volume, ...filter })
    }
    // Listing fails if a storage cannot be activated, but a stale mount lists as empty (pve-storage 9.1.7, volume_list).
    if (!isActive && volumes.length === 0 && !unreadable.some((each) => each.node === node && each.storage === storage))
      unreadable.push({ node, storage, why: `"${storage}" is offline` })
    // Accepts only safe characters, because the volume ID ends up in shell commands for the user.
    return volumes.filter(({ id }) => /^\w[\w.:/@+=-]+$/.test(id)).map((volume) => ({ ...volume, ...location }))
  })
  return { backups: backups.flat().toSorted((a, b) => b.createdAt - a.createdAt), storages, unreadable }
}

/**
 * Returns the storages that may have backups which the catalog lacks. A guest has "no backup" only if there are none.
 * `nodes` are those that the catalog was listed on, and `absentNodes` those that do not answer.
 */
export async function findUnlistedStorages(
  commands: PveQueryRunner,
  { backups, unreadable }: BackupCatalog,
  nodes: readonly string[],
  absentNodes: readonly string[] = [],
): Promise<readonly UnlistedStorage[]> {
  const unlisted = unreadable.map(({ node, storage, why }) => ({ storage, why: `${node}: ${why}` }))
  const node = nodes.find((name) => !unreadable.some((each) => each.node === name && each.storage === null))
  if (node === undefined) return unlisted
  const findReason = async (storage: PveSection) => {
    const hasStorage = (name: string) => isStorageOnNode(storage, name)
    const absent = absentNodes.filter(hasStorage)
    if (storage.isSet('disable')) return 'is disabled'
    if (!nodes.some(hasStorage)) return `is only on ${storage.list('nodes').join(', ')}`
    if (!isSharedStorageSection(storage)) return absent.length === 0 ? null : `cannot be listed on ${absent.join(', ')}`
    if (backups.some((each) => each.storage === storage.id)) return null
    return (await isStorageOnRootFileSystem(commands, node, storage)) ? `does not seem to be mounted on ${node}` : null
  }
  for (const storage of (await readStorageConfig(commands, node)).values()) {
    const hasBackups = storage.type === 'pbs' || storage.list('content').includes('backup')
    const reason = hasBackups ? await findReason(storage) : null
    if (reason !== null) unlisted.push({ storage: storage.id, why: `"${storage.id}" ${reason}` })
  }
  return unlisted
}

/** Lists a storage's backups on all of the `nodes` that have it. Returns the reason if that is not possible. */
export async function listBackupsOnStorage(
  commands: PveQueryRunner,
  nodes: readonly string[],
  storage: PveSection,
): Promise<readonly PveStorageVolume[] | string> {
  const asked = nodes.filter((node) => isStorageOnNode(storage, node))
  if (asked.length === 0) return 'no node in this run has the storage'
  try {
    const lists = await mapConcurrently(isSharedStorageSection(storage) ? asked.slice(0, 1) : asked, (node) =>
      listStorageVolumes(commands, node, storage.id, { content: 'backup' }),
    )
    return lists.flat()
  } catch (error) {
    return asFailure(error).failure.what
  }
}

/** Finds the backup that a record names, on its own storage or else on any other one. */
export function findRecordedBackup<Backup extends StoredBackup>(
  backups: readonly Backup[],
  volume: string | undefined,
): Backup | undefined {
  return backups.find(({ id }) => id === volume) ?? backups.find(({ id }) => isSameBackup(id, volume))
}

export function isBackupVolume(id: string): boolean {
  return id.includes(':backup/')
}

/** Returns the guest's configuration as the backup has it. */
export async function readBackupConfig(
  commands: PveQueryRunner,
  node: string,
  volume: string,
): Promise<readonly GuestConfigSetting[]> {
  const text = await queryOrFail(commands, node, ['pvesm', 'extractconfig', volume], `reading ${volume}`)
  return parseGuestConfig(text).current
}

/** A guest's own backups are those with its VMID, its type and its name. */
export interface BackupOwner extends Pick<OrderedGuest, 'vmid' | 'tool'> {
  /** Null for a guest outside the lab. Its earlier names are unknown, so any name counts. */
  readonly name: string | null
}

/** The finished backups with the guest's VMID and type, under any name. */
export function selectBackupsByVmid<Backup extends StoredBackup>(
  { vmid, tool }: Omit<BackupOwner, 'name'>,
  backups: readonly Backup[],
): readonly Backup[] {
  const type = tool === 'pct' ? /:backup\/(?:ct\/|vzdump-lxc-)/ : /:backup\/(?:vm\/|vzdump-qemu-)/
  return backups.filter((each) => each.vmid === vmid && each.isUnfinished !== true && type.test(each.id))
}

/**
 * Returns the guest's newest backup, followed by the older ones with its VMID and type, whose names are not read.
 * `backups` are sorted newest first. One that cannot be read counts as the guest's own, so that damage is not hidden.
 */
export async function findGuestBackups<Backup extends StoredBackup>(
  commands: PveQueryRunner,
  guest: BackupOwner,
  backups: readonly Backup[],
  { listEarlierNames }: GuestNameHistory = {},
): Promise<readonly Backup[]> {
  const { name, vmid } = guest
  const candidates = selectBackupsByVmid(guest, backups)
  if (name === null) return candidates
  for (const [index, { node, id, loggedName }] of candidates.entries()) {
    if (loggedName !== undefined && isNamedAs(loggedName, vmid, name)) return candidates.slice(index)

    const config = await readBackupConfig(commands, node, id).catch((error: unknown) => {
      if (!(error instanceof FailureError) || error.failure.code !== 'command-failed') throw error
      return null
    })
    const stored = config?.find(({ key }) => key === 'hostname' || key === 'name')?.value
    const matches = (each: string) => isNamedAs(stored, vmid, each)
    if (config === null || matches(name) || (await listEarlierNames?.({ name, vmid }))?.some(matches) === true)
      return candidates.slice(index)
  }
  return []
}

/** For a guest that the lab's backup job leaves out. `risk` says why its backups could prune those of an earlier guest. */
export function describeHeldBackups(
  { name, vmid }: { readonly name: string; readonly vmid: number },
  risk: string,
): string {
  return `${name} is not backed up, because it was created empty and ${risk}; use another backup storage, or protect the earlier backups that you need and deploy with --accept-loss backups@${vmid}`
}
