/** What a section of storage.cfg means. From pve-storage 9.1.7, Plugin.pm. */
import { parseSections, type Section } from './config-files.ts'

const sharedTypes = ['iscsi', 'nfs', 'cifs', 'rbd', 'cephfs', 'iscsidirect', 'zfs', 'drbd', 'pbs']

/** Without "server", because a server that gets another address still has the same data. */
const locationKeys = ['pool', 'vgname', 'thinpool', 'export', 'share', 'subdir', 'datastore', 'namespace', 'target']

/** By ID. Proxmox VE adds "local" if the file does not have it. */
export function parseStorages(text: string): ReadonlyMap<string, Section> {
  const local = 'dir: local\n\tpath /var/lib/vz\n\tcontent images,rootdir,iso,vztmpl,backup,snippets\n'
  return new Map([...parseSections(local), ...parseSections(text)])
}

export function isSharedStorage({ type, isSet }: Section): boolean {
  return sharedTypes.includes(type) || isSet('shared')
}

export function isOnNode({ get, list }: Section, node: string): boolean {
  return get('nodes') === undefined || list('nodes').includes(node)
}

/** Equal for two definitions that lead to the same data. The path of a network storage is only its mount point. */
export function storageLocation({ type, get }: Section): string {
  const keys = sharedTypes.includes(type) ? locationKeys : ['path', ...locationKeys]
  return [type, ...keys.flatMap((key) => get(key) ?? [])].join(' ')
}
