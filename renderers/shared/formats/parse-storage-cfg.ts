/** Interprets the sections of storage.cfg. Source: pve-storage 9.1.7, Plugin.pm. */
import { parsePveSectionsById, type PveConfigFileSection } from './parse-pve-sections.ts'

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
export function parsePveStorageCfg(text: string): ReadonlyMap<string, PveConfigFileSection> {
  const local = 'dir: local\n\tpath /var/lib/vz\n\tcontent images,rootdir,iso,vztmpl,backup,snippets\n'
  const storages = parsePveSectionsById(text)
  return storages.has('local') ? storages : new Map([...storages, ...parsePveSectionsById(local)])
}

export function isSharedStorageSection({ type, isSet }: PveConfigFileSection): boolean {
  return sharedTypes.includes(type) || isSet('shared')
}

export function isStorageOnNode({ get, list }: PveConfigFileSection, node: string): boolean {
  return get('nodes') === undefined || list('nodes').includes(node)
}

/**
 * Returns a string that is equal for two definitions that point to the same data. The path of a network storage is
 * ignored, because it is only the mount point.
 */
export function storageDataLocationKey({ type, get }: PveConfigFileSection): string {
  const keys = sharedTypes.includes(type) ? locationKeys : ['path', ...locationKeys]
  const cluster = get('monhost') === undefined ? [] : ['in an external cluster']
  return [type, ...keys.flatMap((key) => get(key) ?? []), ...cluster].join(' ')
}
