import type { Lab } from '../renderer.ts'
import type { Storage } from './definition.ts'
import { section, type Section } from './section.ts'

/** Proxmox VE adds what it takes for granted when it writes the file again (pve-storage, Plugin.pm): so the path of a share is said. */
export function storageSection(lab: Lab, id: string, storage: Storage): Section {
  const { dir, shared = false, lvmthin, zfspool, nfs, pbs, content, nodes } = storage
  const common = { content: content.join(','), nodes: nodes?.join(',') ?? null }
  if (nfs !== undefined) {
    const server = addressesOf(lab, nfs)[0] ?? nfs.server
    return section('nfs', id, { export: nfs.export, path: `/mnt/pve/${id}`, server, ...common })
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
  if (zfspool !== undefined) return section('zfspool', id, { pool: zfspool, ...common })
  return section('dir', id, { path: dir ?? '', ...common, shared: shared ? 1 : null })
}

/** Those of a server of the lab, in the network that leads to it. */
export function addressesOf(lab: Lab, { network, server }: NonNullable<Storage['nfs']>): readonly string[] {
  return lab.hosts[server]?.addresses[network]?.addresses.map(({ ip }) => ip) ?? []
}
