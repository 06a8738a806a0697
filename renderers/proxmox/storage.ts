/** The lab's storages: their types, their sections of storage.cfg, and what they can store. */
import type { Lab } from '../renderer.ts'
import { normalizePath } from '../shared/formats/normalize-path.ts'
import { formatStorageOption } from '../shared/formats/storage-options.ts'
import { sortedEntries } from '../shared/collections.ts'
import type { PveStorageDefinition } from './definition.ts'
import { createPveSection, type PveConfigSection, type PveProperties } from './config-format.ts'

/** The keys that select a storage's type and location. Each storage has exactly one. */
export const pveStorageTypeKeys = [
  'dir',
  'btrfs',
  'lvm',
  'lvmthin',
  'zfspool',
  'nfs',
  'cifs',
  'pbs',
  'rbd',
  'cephfs',
  'existing',
] as const

/** Types that Proxmox VE always treats as shared (pve-storage 9.1.7, Plugin.pm). */
const sharedTypes = ['iscsi', 'nfs', 'cifs', 'rbd', 'cephfs', 'iscsidirect', 'zfs', 'drbd', 'pbs']

/** Returns the storage's type as written in storage.cfg. */
export function pveStorageType(storage: PveStorageDefinition): string {
  return storage.existing ?? pveStorageTypeKeys.find((kind) => storage[kind] !== undefined) ?? ''
}

export function isSharedStorage(storage: PveStorageDefinition): boolean {
  return storage.shared === true || sharedTypes.includes(pveStorageType(storage))
}

/** A slash that is added or removed in the lab changes nothing on the nodes. */
export function normalizeStorageFolders(storage: PveStorageDefinition): PveStorageDefinition {
  const { dir, btrfs, nfs, cifs, cephfs } = storage
  return {
    ...storage,
    ...(dir !== undefined && { dir: normalizePath(dir) }),
    ...(btrfs !== undefined && { btrfs: normalizePath(btrfs) }),
    ...(nfs !== undefined && { nfs: { ...nfs, export: normalizePath(nfs.export) } }),
    ...(cifs?.subdir !== undefined && { cifs: { ...cifs, subdir: normalizePath(cifs.subdir) } }),
    ...(cephfs?.subdir !== undefined && { cephfs: { ...cephfs, subdir: normalizePath(cephfs.subdir) } }),
  }
}

/**
 * Null for a storage that the lab only refers to. The mount point of a share is written because Proxmox VE would add it
 * (pve-storage, Plugin.pm).
 */
export function renderStorageCfgSection(lab: Lab, id: string, storage: PveStorageDefinition): PveConfigSection | null {
  const { existing, content, nodes, shared, sparse, mountpoint } = storage
  if (existing !== undefined) return null
  const { dir = '', btrfs, lvm, lvmthin, zfspool, nfs, cifs, pbs, rbd, cephfs } = normalizeStorageFolders(storage)
  const passedThrough = Object.fromEntries(formatStorageOptions(storage))
  const section = (type: string, location: PveProperties, options?: PveProperties) =>
    createPveSection(type, id, {
      ...location,
      content: content.join(','),
      nodes: nodes?.join(','),
      ...options,
      ...passedThrough,
    })
  const path = `/mnt/pve/${id}`
  if (rbd !== undefined) {
    const { pool, dataPool, namespace, krbd, monitors, username } = rbd
    return section('rbd', { pool }, { 'data-pool': dataPool, krbd, namespace, monhost: monitors?.join(' '), username })
  }
  if (cephfs !== undefined) {
    const { name, subdir, fuse, monitors, username } = cephfs
    return section('cephfs', { path }, { 'fs-name': name, fuse, subdir, monhost: monitors?.join(' '), username })
  }
  if (nfs !== undefined)
    return section('nfs', { export: nfs.export, path, server: nfsServerAddress(lab, nfs) ?? nfs.server })
  if (cifs !== undefined) {
    const { server, share, subdir, domain, username } = cifs
    return section('cifs', { path, server, share }, { domain, subdir, username })
  }
  if (pbs !== undefined) {
    const { datastore, server, username, namespace, fingerprint, encrypted } = pbs
    return section('pbs', { datastore, server, 'encryption-key': encrypted || null, fingerprint, namespace, username })
  }
  if (lvmthin !== undefined) {
    const [vgname = '', thinpool = ''] = lvmthin.split('/')
    return section('lvmthin', { thinpool, vgname })
  }
  if (lvm !== undefined) return section('lvm', { vgname: lvm }, { shared })
  if (btrfs !== undefined) return section('btrfs', { path: btrfs })
  if (zfspool !== undefined) return section('zfspool', { pool: zfspool }, { sparse })
  return section('dir', { path: dir }, { is_mountpoint: mountpoint, shared })
}

/** The values of `options` as storage.cfg has them, by name. */
export function formatStorageOptions(storage: PveStorageDefinition): ReadonlyMap<string, string> {
  const type = pveStorageType(storage)
  const options = sortedEntries(storage.options ?? {})
  return new Map(options.map(([name, value]) => [name, formatStorageOption(type, name, value)]))
}

/** Returns the address of an NFS server in the share's network, if the server is a lab host. */
export function nfsServerAddress(lab: Lab, nfs: NonNullable<PveStorageDefinition['nfs']>): string | undefined {
  return nfs.network === undefined ? undefined : lab.hosts[nfs.server]?.addresses[nfs.network]?.addresses[0]?.ip
}
