/** Finds the backups of guests on all storages of a cluster. */
import { parseGuestConfig, type GuestConfigSetting } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { PveConfigFileSection } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { isSharedStorageSection, isStorageOnNode } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { FailureError } from '../../failure.ts'
import { requireCommandSuccess } from '../host/command-runner.ts'
import { truncateOutput } from '../host/truncate-output.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import type { PveQueryRunner } from './pvesh.ts'
import { listNodeStorages, listStorageVolumes, type PveStorageVolume } from './storages.ts'

export interface BackupStorageLocation {
  readonly storage: string
  /** The node that was asked. */
  readonly node: string
  readonly isShared: boolean
  readonly isBackupServer: boolean
}

export interface StoredBackup extends PveStorageVolume, BackupStorageLocation {}

export interface BackupCatalog {
  /** Newest first. */
  readonly backups: readonly StoredBackup[]
  readonly storages: readonly BackupStorageLocation[]
  /** What could not be listed. `storage` is null if a node did not list its storages. */
  readonly unreadable: readonly { readonly node: string; readonly storage: string | null; readonly why: string }[]
}

/** A shared storage is read on the first of the nodes that has it. Without `vmids`, lists all backups. */
export async function listBackups(
  commands: PveQueryRunner,
  nodes: readonly string[],
  vmids?: readonly number[],
): Promise<BackupCatalog> {
  const unreadable: BackupCatalog['unreadable'][number][] = []
  const orNone = <T>(node: string, storage: string | null, list: Promise<readonly T[]>) =>
    list.catch((error: unknown): readonly T[] => {
      if (!(error instanceof FailureError) || !['command-failed', 'malformed-reply'].includes(error.failure.code))
        throw error
      unreadable.push({ node, storage, why: truncateOutput(error.failure.what, 300) })
      return []
    })
  const found = await mapConcurrently(nodes, async (node) =>
    (await orNone(node, null, listNodeStorages(commands, node, 'backup'))).map(({ id, type, isShared }) => ({
      node,
      storage: id,
      isShared,
      isBackupServer: type === 'pbs',
    })),
  )
  const storages = found
    .flat()
    .filter(({ storage }) => /^[A-Za-z][\w.-]*$/.test(storage))
    .filter((each, _, all) => !each.isShared || each === all.find(({ storage }) => storage === each.storage))
  const backups = await mapConcurrently(storages, async (location) => {
    const { node, storage } = location
    const volumes: PveStorageVolume[] = []
    for (const filter of vmids?.map((vmid) => ({ vmid })) ?? [{}]) {
      const listed = await orNone(
        node,
        storage,
        listStorageVolumes(commands, node, storage, { content: 'backup', ...filter }),
      )
      volumes.push(...listed.map((volume) => ({ ...volume, ...filter })))
    }
    // Accepts only safe characters, because the volume ID ends up in shell commands for the user.
    return volumes.filter(({ id }) => /^\w[\w.:/@+=-]+$/.test(id)).map((volume) => ({ ...volume, ...location }))
  })
  return { backups: backups.flat().toSorted((a, b) => b.createdAt - a.createdAt), storages, unreadable }
}

/** Lists a storage's backups on all of the `nodes` that have it. Returns the reason if that is not possible. */
export async function listBackupsOnStorage(
  commands: PveQueryRunner,
  nodes: readonly string[],
  storage: PveConfigFileSection,
): Promise<readonly PveStorageVolume[] | string> {
  const asked = nodes.filter((node) => isStorageOnNode(storage, node))
  if (asked.length === 0) return 'no node in this run has the storage'
  try {
    const lists = await mapConcurrently(isSharedStorageSection(storage) ? asked.slice(0, 1) : asked, (node) =>
      listStorageVolumes(commands, node, storage.id, { content: 'backup' }),
    )
    return lists.flat()
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return error.failure.what
  }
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
  const result = await commands.query(node, ['pvesm', 'extractconfig', volume])
  return parseGuestConfig(requireCommandSuccess(node, `reading ${volume}`, result)).current
}
