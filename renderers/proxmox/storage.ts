/** Renders the sections of storage.cfg. */
import type { Lab } from '../renderer.ts'
import { normalizePath } from '../shared/formats/normalize-path.ts'
import type { PveStorageDefinition } from './definition-types.ts'
import { booleanToPveFlag, createPveConfigSection, type PveConfigSection } from './config-section.ts'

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

/** Null for a storage that the lab only refers to. The mount point of a share is written because Proxmox VE would add it (pve-storage, Plugin.pm). */
export function renderStorageCfgSection(lab: Lab, id: string, storage: PveStorageDefinition): PveConfigSection | null {
  const { dir, btrfs, lvm, lvmthin, zfspool, nfs, cifs, pbs, rbd, cephfs, existing, content, nodes } =
    normalizeStorageFolders(storage)
  const common = { content: content.join(','), nodes: nodes?.join(',') ?? null }
  const shared = booleanToPveFlag(storage.shared)
  const path = `/mnt/pve/${id}`
  if (existing !== undefined) return null
  if (rbd !== undefined) {
    const { pool, dataPool = null, namespace = null, krbd } = rbd
    const options = { 'data-pool': dataPool, krbd: booleanToPveFlag(krbd), namespace }
    return createPveConfigSection('rbd', id, { pool, ...common, ...options, ...externalCephProperties(rbd) })
  }
  if (cephfs !== undefined) {
    const { name = null, subdir = null, fuse } = cephfs
    const options = { 'fs-name': name, fuse: booleanToPveFlag(fuse), subdir }
    return createPveConfigSection('cephfs', id, { path, ...common, ...options, ...externalCephProperties(cephfs) })
  }
  if (nfs !== undefined) {
    const server = nfsServerAddresses(lab, nfs)[0] ?? nfs.server
    return createPveConfigSection('nfs', id, { export: nfs.export, path, server, ...common })
  }
  if (cifs !== undefined) {
    const { server, share, subdir = null, domain = null, username = null } = cifs
    return createPveConfigSection('cifs', id, { path, server, share, ...common, domain, subdir, username })
  }
  if (pbs !== undefined) {
    const { datastore, server, username, namespace = null, fingerprint = null } = pbs
    const key = pbs.encrypted === true ? 1 : null
    return createPveConfigSection('pbs', id, {
      datastore,
      server,
      'encryption-key': key,
      fingerprint,
      namespace,
      username,
      ...common,
    })
  }
  if (lvmthin !== undefined) {
    const [group = '', pool = ''] = lvmthin.split('/')
    return createPveConfigSection('lvmthin', id, { thinpool: pool, vgname: group, ...common })
  }
  if (lvm !== undefined) return createPveConfigSection('lvm', id, { vgname: lvm, ...common, shared })
  if (btrfs !== undefined) return createPveConfigSection('btrfs', id, { path: btrfs, ...common })
  if (zfspool !== undefined)
    return createPveConfigSection('zfspool', id, { pool: zfspool, ...common, sparse: booleanToPveFlag(storage.sparse) })
  return createPveConfigSection('dir', id, {
    path: dir ?? '',
    ...common,
    is_mountpoint: booleanToPveFlag(storage.mountpoint),
    shared,
  })
}

type CephConnection = Pick<NonNullable<PveStorageDefinition['rbd']>, 'monitors' | 'username'>

function externalCephProperties({ monitors, username }: CephConnection) {
  return { monhost: monitors?.join(' ') ?? null, username: username ?? null }
}

/** Returns the addresses of an NFS server in the share's network. Empty unless the server is a lab host. */
export function nfsServerAddresses(
  lab: Lab,
  { network, server }: NonNullable<PveStorageDefinition['nfs']>,
): readonly string[] {
  return network === undefined ? [] : (lab.hosts[server]?.addresses[network]?.addresses.map(({ ip }) => ip) ?? [])
}
