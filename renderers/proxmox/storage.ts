/** The sections of storage.cfg. */
import type { Lab } from '../renderer.ts'
import type { Storage } from './definition.ts'
import { flag, section, type Section } from './section.ts'

/** The keys that say where a storage is. Each storage has exactly one. */
export const storageKinds = ['dir', 'btrfs', 'lvm', 'lvmthin', 'zfspool', 'nfs', 'cifs', 'pbs', 'existing'] as const

/** Types that Proxmox VE always treats as shared (pve-storage 9.1.7, Plugin.pm). */
const sharedTypes = ['iscsi', 'nfs', 'cifs', 'rbd', 'cephfs', 'iscsidirect', 'zfs', 'drbd', 'pbs']

/** Its type in storage.cfg. */
export function storageType(storage: Storage): string {
  return storage.existing ?? storageKinds.find((kind) => storage[kind] !== undefined) ?? ''
}

export function isSharedStorage(storage: Storage): boolean {
  return storage.shared === true || sharedTypes.includes(storageType(storage))
}

/** Null for a storage that the lab only refers to. The mount point of a share is written because Proxmox VE would add it (pve-storage, Plugin.pm). */
export function storageSection(lab: Lab, id: string, storage: Storage): Section | null {
  const { dir, btrfs, lvm, lvmthin, zfspool, nfs, cifs, pbs, existing, content, nodes } = storage
  const common = { content: content.join(','), nodes: nodes?.join(',') ?? null }
  const shared = flag(storage.shared)
  const path = `/mnt/pve/${id}`
  if (existing !== undefined) return null
  if (nfs !== undefined) {
    const server = addressesOf(lab, nfs)[0] ?? nfs.server
    return section('nfs', id, { export: nfs.export, path, server, ...common })
  }
  if (cifs !== undefined) {
    const { server, share, subdir = null, domain = null, username = null } = cifs
    return section('cifs', id, { path, server, share, ...common, domain, subdir, username })
  }
  if (pbs !== undefined) {
    const { datastore, server, username, namespace = null, fingerprint = null } = pbs
    const key = pbs.encrypted === true ? 1 : null
    return section('pbs', id, { datastore, server, 'encryption-key': key, fingerprint, namespace, username, ...common })
  }
  if (lvmthin !== undefined) {
    const [group = '', pool = ''] = lvmthin.split('/')
    return section('lvmthin', id, { thinpool: pool, vgname: group, ...common })
  }
  if (lvm !== undefined) return section('lvm', id, { vgname: lvm, ...common, shared })
  if (btrfs !== undefined) return section('btrfs', id, { path: btrfs, ...common })
  if (zfspool !== undefined) return section('zfspool', id, { pool: zfspool, ...common, sparse: flag(storage.sparse) })
  return section('dir', id, { path: dir ?? '', ...common, shared })
}

/** The addresses of a server that is a host of the lab, in the network that leads to it. */
export function addressesOf(lab: Lab, { network, server }: NonNullable<Storage['nfs']>): readonly string[] {
  return network === undefined ? [] : (lab.hosts[server]?.addresses[network]?.addresses.map(({ ip }) => ip) ?? [])
}
