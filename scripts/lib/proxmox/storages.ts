/** Queries a node's storages, their state and their contents. */
import pLimit from 'p-limit'
import type { PveSection } from '../../../renderers/shared/formats/parse-pve-sections.ts'
import { parsePveStorageCfg, isStorageOnNode } from '../../../renderers/shared/formats/parse-storage-cfg.ts'
import { readPmxcfsFiles } from '../hosts/read-pmxcfs.ts'
import type { HostFacts } from '../hosts/state/facts.ts'
import { maxConcurrentHosts } from '../hosts/state/survey.ts'
import { nullForFailure } from '../failure.ts'
import { queryPveList, queryPveObject, type PveQueryRunner } from './pvesh.ts'
import script from './prefetch-storages.sh'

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
  readonly content?: 'backup' | undefined
  readonly vmid?: number
}

const mountedTypes = ['cephfs', 'cifs', 'nfs']

/**
 * Lists the enabled storages. The query activates them, so it mounts a network storage. It still reports that share as
 * inactive, because Proxmox VE reads the mount table only once (pve-storage 9.1.7), so the node is then asked again.
 */
export async function listNodeStorages(
  commands: PveQueryRunner,
  node: string,
  content?: 'backup',
): Promise<readonly PveNodeStorage[]> {
  const storages = await queryNodeStorages(commands, node, content)
  const mayBeJustMounted = storages.some(({ type, isActive }) => !isActive && mountedTypes.includes(type))
  return mayBeJustMounted ? await queryNodeStorages(commands, node, content) : storages
}

async function queryNodeStorages(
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

function toArgs({ content, vmid }: ContentFilter): readonly string[] {
  const args = content === undefined ? [] : ['--content', content]
  return vmid === undefined ? args : [...args, '--vmid', String(vmid)]
}

/** Returns the virtual size of a disk image, or 0 if the storage does not report it. */
export async function queryImageSizeBytes(commands: PveQueryRunner, node: string, volume: string): Promise<number> {
  const image = await queryPveObject(commands, node, `/nodes/${node}/storage/${volume.split(':')[0]}/content/${volume}`)
  return image.number('size') || 0
}

export interface StoragePrefetch {
  /** Which volumes are listed on every online storage. A number is a VMID. */
  readonly volumesOf: number | 'all' | 'backups' | 'unshared-backups' | 'none'
  /** The volume IDs of the images whose size is needed. */
  readonly images: readonly string[]
}

/**
 * Asks each node about all its storages in one call, because each call of pvesh needs a second or more to start. The
 * calls start at once, and the returned runner answers the queries of this file from their replies. A query
 * without a reply goes to `commands`, so every error is the one that pvesh reports.
 */
export function prefetchStorages(
  commands: PveQueryRunner,
  nodes: ReadonlyMap<string, StoragePrefetch>,
): PveQueryRunner {
  const limit = pLimit(maxConcurrentHosts)
  const replies = new Map([...nodes].map(([node, wanted]) => [node, limit(queryAll, commands, node, wanted)]))
  return {
    async query(node, argv) {
      const pathAndOptions = argv.slice(2, -2).join(' ')
      const isAboutStorages = pathAndOptions.startsWith(`/nodes/${node}/storage`)
      const stdout = isAboutStorages ? (await replies.get(node))?.get(pathAndOptions) : undefined
      return stdout === undefined ? await commands.query(node, argv) : { exit: 0, stdout, stderr: '' }
    },
  }
}

/** Returns the replies by path and options. */
async function queryAll(commands: PveQueryRunner, node: string, wanted: StoragePrefetch): Promise<Map<string, string>> {
  const argv = ['sh', '-c', script.text, 'sh', node, String(wanted.volumesOf), ...wanted.images]
  // If the node does not respond, the queries that follow report that.
  const { stdout } = await commands.query(node, argv).catch(() => ({ stdout: '' }))
  // A line without its newline was cut off.
  return new Map([...stdout.matchAll(/^(\/[^\t\n]+)\t(.+)\n/gm)].map(([, query = '', reply = '']) => [query, reply]))
}

/** The sections of storage.cfg, by ID. */
export type StorageConfig = ReadonlyMap<string, PveSection>

export async function readStorageConfig(commands: PveQueryRunner, node: string): Promise<StorageConfig> {
  return parsePveStorageCfg((await readPmxcfsFiles(commands, node, ['storage.cfg'])).get('storage.cfg') ?? '')
}

/** Proxmox VE creates a folder that is missing, so its nearest existing parent counts. */
const rootTestScript =
  'root=${QUORATE_ROOT-}/; folder=$root$1; while [ ! -e "$folder" ]; do folder=$(dirname "$folder"); done; [ "$(stat -L -c %d "$folder")" = "$(stat -L -c %d "$root")" ]'

/** A `dir` storage that lies on the node's root file system is what a missing mount looks like. */
export async function isStorageOnRootFileSystem(
  commands: PveQueryRunner,
  node: string,
  storage: PveSection,
): Promise<boolean> {
  const checksMount = !['', '0', 'no'].includes(storage.value('is_mountpoint'))
  if (storage.type !== 'dir' || storage.id === 'local' || checksMount || !isStorageOnNode(storage, node)) return false
  return (await commands.query(node, ['sh', '-c', rootTestScript, 'sh', storage.value('path')])).exit === 0
}

/**
 * Finds the offline storages for guests, which `status` must show even for a node without a health check. Leaves out a
 * storage that a finding of the health check names, because that says more.
 */
export async function queryStorageProblems(
  commands: PveQueryRunner,
  { host, healthCheck }: Pick<HostFacts, 'host' | 'healthCheck'>,
): Promise<readonly { readonly host: string; readonly problem: string }[]> {
  const storages = await listNodeStorages(commands, host).catch(nullForFailure)
  if (storages === null) return [{ host, problem: 'its storages cannot be listed; see "pvesm status"' }]
  const findings = healthCheck?.findings.filter((text) => /is missing|is not active/.test(text)) ?? []
  const reported = findings.flatMap((text) => text.split(/[\s",:;()]+/))
  return storages
    .filter(({ isActive, content }) => !isActive && (content.includes('images') || content.includes('rootdir')))
    .filter(({ id }) => !reported.includes(id))
    .map(({ id }) => ({ host, problem: `the storage "${id}" is offline; see "pvesm status"` }))
}
