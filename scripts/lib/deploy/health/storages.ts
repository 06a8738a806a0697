/** Asks a node which of its storages are online, and says which of them the lab's backups need. */
import { unique } from '../../../../renderers/shared/collections.ts'
import { parsePveSections, type PveSection } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { backupJobsPath } from '../../bundle/guests/withhold-guests.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { nullForFailure } from '../../failure.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { listNodeStorages, prefetchStorages, type PveNodeStorage } from '../../proxmox/storages.ts'

export const storageConfigPath = '/etc/pve/storage.cfg'

type Bundle = HostConfigBundle | null | undefined

/** The node's enabled storages, or null if it cannot list them. */
export function queryStorages(commands: PveQueryRunner, node: string): Promise<readonly PveNodeStorage[] | null> {
  const prefetched = prefetchStorages(commands, new Map([[node, { volumesOf: 'none', images: [] }]]))
  return listNodeStorages(prefetched, node).catch(nullForFailure)
}

/** The storages that the lab defines, also those that are limited to other nodes. */
export function listLabStorages(bundle: Bundle): readonly PveSection[] {
  return listSections(bundle, storageConfigPath)
}

/** The IDs of the storages that the lab's jobs write to, and of those that it defines for backups. */
export function listBackupStorages(bundle: Bundle): readonly string[] {
  const defined = listLabStorages(bundle).filter(({ list }) => list('content').includes('backup'))
  return unique([...listJobStorages(bundle), ...defined.map(({ id }) => id)])
}

/** The IDs of the storages that the lab's jobs write to. */
export function listJobStorages(bundle: Bundle): readonly string[] {
  return listSections(bundle, backupJobsPath).flatMap(({ get }) => get('storage') ?? [])
}

/** The guest or node of the lab that serves the storage. Empty if there is none. */
export function listStorageServers(
  { guestOrder = [], storageNodes = {} }: LabRendering,
  id: string,
): readonly string[] {
  const guests = guestOrder.filter(({ serves }) => serves?.includes(id)).map(({ name }) => name)
  return Object.hasOwn(storageNodes, id) ? [...guests, storageNodes[id]!] : guests
}

export function adviseOnOfflineStorage(id: string): string {
  return `"pvesm list ${id}" shows the error there; correct the storage in services/proxmox.yaml or its secret, or bring it online`
}

function listSections(bundle: Bundle, path: string): readonly PveSection[] {
  return Object.values(findBundleFile(bundle, path)?.entries ?? {}).flatMap(parsePveSections)
}
