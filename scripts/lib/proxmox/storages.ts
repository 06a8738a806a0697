/** Queries a node's storages and their contents. */
import { queryPveList, queryPveObject, type PveQueryRunner } from './pvesh.ts'

export interface PveNodeStorage {
  readonly id: string
  /** For example "zfspool". */
  readonly type: string
  readonly content: readonly string[]
  /** False if the storage is offline. */
  readonly isActive: boolean
  readonly isShared: boolean
  /** NaN if the storage does not report its size. */
  readonly freeBytes: number
  readonly totalBytes: number
}

export interface PveStorageVolume {
  /** For example "local:backup/vzdump-lxc-110-2026_12_24-01_00_02.tar.zst". */
  readonly id: string
  /** Null if the volume belongs to no guest. */
  readonly vmid: number | null
  /** Unix time in seconds, or 0 if it is unknown. */
  readonly createdAt: number
  readonly isProtected: boolean
  /** 0 if it is unknown. */
  readonly sizeBytes: number
  /** Only Proxmox Backup Server verifies backups. */
  readonly hasFailedVerification: boolean
  /** The fingerprint of the key that a backup needs, or "1" if it records none. Absent if it is not encrypted. */
  readonly keyFingerprint?: string
  /** Proxmox Backup Server lists a backup that is still being written with the size 1, and without its key. */
  readonly isUnfinished?: true
}

interface ContentFilter {
  readonly content?: 'backup'
  readonly vmid?: number
}

/** Lists the enabled storages. The query activates them, so it mounts a network storage. */
export async function listNodeStorages(
  commands: PveQueryRunner,
  node: string,
  content?: 'backup',
): Promise<readonly PveNodeStorage[]> {
  const rows = await queryPveList(commands, node, `/nodes/${node}/storage`, ...toArgs({ content }), '--enabled', '1')
  // The option does not leave out a storage that is limited to other nodes (pve-storage 9.1.7).
  const own = rows.filter(({ text }) => text('enabled') !== '0')
  return own.map(({ text, number, isSet }) => ({
    id: text('storage'),
    type: text('type'),
    content: text('content').split(','),
    isActive: text('active') === '' || isSet('active'),
    isShared: isSet('shared'),
    freeBytes: number('avail'),
    totalBytes: number('total'),
  }))
}

/** Proxmox VE lists the content types "import" and "snippets" for every VMID (pve-storage 9.1.7). */
export async function listStorageVolumes(
  commands: PveQueryRunner,
  node: string,
  storage: string,
  filter: ContentFilter,
): Promise<readonly PveStorageVolume[]> {
  const rows = await queryPveList(commands, node, `/nodes/${node}/storage/${storage}/content`, ...toArgs(filter))
  return rows.map(({ text, number, isSet, object }) => ({
    id: text('volid'),
    vmid: number('vmid') || null,
    createdAt: number('ctime') || 0,
    isProtected: isSet('protected'),
    sizeBytes: number('size') || 0,
    hasFailedVerification: object('verification').text('state') === 'failed',
    ...(!['', '0'].includes(text('encrypted')) && { keyFingerprint: text('encrypted').toLowerCase() }),
    ...(text('format').startsWith('pbs-') &&
      number('size') === 1 &&
      text('encrypted') === '' && { isUnfinished: true }),
  }))
}

/** Returns the virtual size of a disk image, or 0 if the storage does not report it. */
export async function queryImageSizeBytes(commands: PveQueryRunner, node: string, volume: string): Promise<number> {
  const image = await queryPveObject(commands, node, `/nodes/${node}/storage/${volume.split(':')[0]}/content/${volume}`)
  return image.number('size') || 0
}

function toArgs({
  content,
  vmid,
}: {
  readonly content?: string | undefined
  readonly vmid?: number
}): readonly string[] {
  return [
    ...(content === undefined ? [] : ['--content', content]),
    ...(vmid === undefined ? [] : ['--vmid', String(vmid)]),
  ]
}
