/** Finds what would be lost together with all nodes. Changes nothing. */
import { isSharedStorageSection } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { FailureError } from '../../failure.ts'
import { listBackups } from '../proxmox/backups.ts'
import type { PveQueryRunner } from '../proxmox/pvesh.ts'
import { readStorageConfig } from '../proxmox/read-files.ts'
import { isStorageOnRootFileSystem } from '../proxmox/storage-folders.ts'
import { findBundleFileByPath } from '../state/bundle-lookup.ts'

export interface RebuildReadiness {
  readonly withoutRecentBackup: readonly string[]
  /** The guests whose recent backups are all on the nodes or on one of their guests. */
  readonly backedUpOnlyInLab: readonly string[]
  /** The storages whose encryption key is not a secret of the lab. */
  readonly keysOnlyOnNodes: readonly string[]
  /** What could not be read, in words. */
  readonly unreadable: readonly string[]
}

/** Allows for a weekly job that the lab does not manage. */
const defaultMaxAgeHours = 180

/** Null if the lab has no guests, or no node has answered. `now` is in milliseconds. */
export async function queryRebuildReadiness(
  commands: PveQueryRunner,
  target: LabRendering,
  nodes: readonly string[],
  now: number,
): Promise<RebuildReadiness | null> {
  const { guestOrder: guests = [], hosts } = target
  const bundle = hosts[nodes[0] ?? '']
  if (bundle === undefined || guests.length === 0) return null
  try {
    const [{ backups, unreadable }, storages] = await Promise.all([
      listBackups(commands, nodes),
      readStorageConfig(commands, bundle.host),
    ])
    const labServers = new Set([
      ...Object.values(hosts).flatMap(({ host, way }) => [host, ...way.addresses]),
      ...guests.flatMap(({ addresses }) => addresses),
      'localhost',
      '127.0.0.1',
    ])
    const outside = new Set<string>()
    for (const [id, storage] of storages) {
      const isOwnCeph = storage.type === 'cephfs' && storage.get('monhost') === undefined
      const isServedByLab =
        isOwnCeph || labServers.has(storage.value('server')) || guests.some(({ serves }) => serves?.includes(id))
      if (
        isSharedStorageSection(storage) &&
        !isServedByLab &&
        !(await isStorageOnRootFileSystem(commands, bundle.host, storage))
      )
        outside.add(id)
    }
    const recent = guests.map(({ name, vmid, backup }) => {
      const since = now / 1000 - (backup?.maxAgeHours ?? defaultMaxAgeHours) * 3600
      return {
        name,
        found: backups.filter((each) => each.vmid === vmid && each.createdAt >= since && !each.hasFailedVerification),
      }
    })
    return {
      withoutRecentBackup: recent.filter(({ found }) => found.length === 0).map(({ name }) => name),
      backedUpOnlyInLab: recent
        .filter(({ found }) => found.length > 0 && !found.some(({ storage }) => outside.has(storage)))
        .map(({ name }) => name),
      keysOnlyOnNodes: [...storages.values()]
        .filter(
          ({ id, get }) =>
            get('encryption-key') !== undefined &&
            findBundleFileByPath(bundle, `/etc/pve/priv/storage/${id}.enc`) === null,
        )
        .map(({ id }) => id),
      unreadable: unreadable.map(({ node, why }) => `${node}: ${why}`),
    }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return { withoutRecentBackup: [], backedUpOnlyInLab: [], keysOnlyOnNodes: [], unreadable: [error.failure.what] }
  }
}
