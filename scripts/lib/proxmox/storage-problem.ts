/** Decides whether a node's storage can take the volumes of a guest that is created, changed or restored. Pure. */
import type { PveNodeStorage } from './storages.ts'

export interface StorageDemand {
  readonly node: string
  readonly storage: string
  /** For example "rootdir". Absent if any content type will do. */
  readonly content?: string
}

export interface StorageProblem {
  readonly kind: 'missing' | 'content' | 'offline'
  readonly what: string
  /** How to repair the storage. The caller adds how to choose another. */
  readonly fix: string
}

/** `storages` are those of the node. Returns null if the guest can use the storage now. */
export function findStorageProblem(
  storages: readonly PveNodeStorage[],
  guest: string,
  { node, storage, content }: StorageDemand,
): StorageProblem | null {
  const found = storages.find(({ id }) => id === storage)
  const need = `${guest} needs the storage "${storage}" on ${node}`
  const listed = storages.map((each) => `${each.id} (${each.content.toSorted().join(', ')})`)
  const present = `${node} has ${listed.toSorted().join(', ') || 'no storage'}`

  if (found === undefined) {
    const fix = `define or enable "${storage}" for ${node}, in services/proxmox.yaml or in the web interface`
    return { kind: 'missing', what: `${need}, which is not available there; ${present}`, fix }
  }

  if (content !== undefined && !found.content.includes(content)) {
    const all = [...found.content.filter((each) => each !== 'none'), content].join(',')
    const fix = canStore(found.type, content)
      ? `add ${content} to its "content" if services/proxmox.yaml defines the storage, and otherwise run "pvesm set ${storage} --content ${all}" on ${node}`
      : `add a storage of another type, because ${found.type} cannot store ${content}`
    return { kind: 'content', what: `${need}, which does not have the content type ${content}; ${present}`, fix }
  }

  return found.isActive
    ? null
    : { kind: 'offline', what: `${need}, which is offline`, fix: adviseOnOffline(found.type) }
}

/** See "plugindata" in the plugins of pve-storage 9.1.7. */
function canStore(type: string, content: string): boolean {
  const isDisk = content === 'images' || content === 'rootdir'
  if (['lvm', 'lvmthin', 'zfspool', 'rbd'].includes(type)) return isDisk
  if (['iscsi', 'iscsidirect', 'zfs'].includes(type)) return content === 'images'
  return type === 'cephfs' ? !isDisk : type !== 'pbs'
}

function adviseOnOffline(type: string): string {
  if (type === 'zfspool') return 'import its pool with "zpool import -f POOL", or create the pool if its disks are new'
  return type === 'rbd' ? 'set up Ceph and its pool' : 'bring it online ("pvesm status" shows the error)'
}
