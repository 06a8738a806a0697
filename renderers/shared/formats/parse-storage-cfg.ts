/** Interprets the sections of storage.cfg. Source: pve-storage 9.1.7, Plugin.pm. */
import { parsePveSectionsById, type PveSection } from './parse-pve-sections.ts'

type StorageProperties = Pick<PveSection, 'type' | 'get'>

const sharedTypes = ['iscsi', 'nfs', 'cifs', 'rbd', 'cephfs', 'iscsidirect', 'zfs', 'drbd', 'pbs']

/** "server" is omitted, because a server with a new address still has the same data. */
const locationKeys = [
  'pool',
  'vgname',
  'thinpool',
  'export',
  'share',
  'subdir',
  'datastore',
  'namespace',
  'target',
  'fs-name',
]

/** Returns the storages by ID. Adds "local" if the file does not define it, as Proxmox VE does. */
export function parsePveStorageCfg(text: string): ReadonlyMap<string, PveSection> {
  const local = 'dir: local\n\tpath /var/lib/vz\n\tcontent images,rootdir,iso,vztmpl,backup,snippets\n'
  const storages = parsePveSectionsById(text)
  return storages.has('local') ? storages : new Map([...storages, ...parsePveSectionsById(local)])
}

export function isSharedStorageSection({ type, isSet }: PveSection): boolean {
  return sharedTypes.includes(type) || isSet('shared')
}

export function isStorageOnNode({ get, list }: PveSection, node: string): boolean {
  return get('nodes') === undefined || list('nodes').includes(node)
}

/**
 * Returns a string that is equal for two definitions that point to the same data. The path of a network storage is
 * ignored, because it is only the mount point.
 */
export function storageDataLocationKey({ type, get }: StorageProperties): string {
  const keys = sharedTypes.includes(type) ? locationKeys : ['path', ...locationKeys]
  const cluster = get('monhost') === undefined ? [] : ['in an external cluster']
  return [type, ...keys.flatMap((key) => get(key) ?? []), ...cluster].join(' ')
}

/**
 * Says where a storage keeps its backups, for example "pbs vms on backup.example.com". Two storages with the same place
 * list and prune the same backups, whatever their IDs are. Another server counts as another place, because nothing shows
 * whether it is the same machine.
 */
export function describeBackupPlace(storage: StorageProperties): string {
  const { type, get } = storage
  const folder = /(?:^|,)backup=([^,]+)/.exec(get('content-dirs') ?? '')?.[1]
  const typed = `${storageDataLocationKey(storage)}${folder === undefined ? '' : ` ${folder}`}`
  const location = typed.replaceAll(/(?<=\S)\/+(?= |$)/g, '')
  const server = (get('server') ?? get('monhost'))?.toLowerCase()
  const port = type === 'pbs' && get('port') === '8007' ? undefined : get('port')
  return server === undefined ? location : `${location} on ${server}${port === undefined ? '' : `:${port}`}`
}

/** Whether two results of `describeBackupPlace` are equal, except perhaps for the server. */
export function isSamePlaceOnAnyServer(one: string, other: string): boolean {
  return one.replace(/ on .*/, '') === other.replace(/ on .*/, '')
}

/** A portal may have a port. */
export function findServerAddress(storage: PveSection | undefined): string {
  const address = storage?.get('server') ?? storage?.get('portal') ?? ''
  return address.toLowerCase().replace(/^(?:\[(.*)\]|([^:]*))(?::\d+)?$/, '$1$2')
}

/** A server may be named by its address, its host name, or a full name that starts with it. */
export function isServerAmong(names: readonly string[], server: string): boolean {
  const label = /^[\d.]+$/.test(server) ? server : server.split('.')[0]
  return names.some((name) => name === server || name === label)
}
