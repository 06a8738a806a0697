/**
 * Mount points inside other mount points. A container's start mounts them in the order of their numbers, and a running
 * container gets a new one on top of all others (pve-container 6.1.10, LXC/Config.pm).
 */
import type { GuestKeyKind } from './kind.ts'

/** Both paths must be normalized. */
export function isInsideFolder(path: string, folder: string): boolean {
  return path !== folder && (folder === '/' || path.startsWith(`${folder}/`))
}

/** Not a line, but the reason for a restart: a new mount that contains an existing one. */
export const outerMountKind: GuestKeyKind = {
  labKeys: [],
  proxmoxKeys: [],
  lines: ['outer/PATH'],
  label: (folder) => `the mount at ${folder}`,
  restart: { when: 'lxc' },
}
