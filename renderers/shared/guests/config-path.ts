/** The path of a guest's configuration. The file moves with the guest between nodes (pve-cluster 9.1.6, memdb.c). */
import type { GuestType } from './kind.ts'

export interface GuestConfigLocation {
  readonly node: string
  readonly type: GuestType
  readonly vmid: number
}

export function formatGuestConfigPath({ node, type, vmid }: GuestConfigLocation): string {
  return `/etc/pve/nodes/${node}/${type === 'vm' ? 'qemu-server' : 'lxc'}/${vmid}.conf`
}

/** Null for any other path. */
export function parseGuestConfigPath(path: string): GuestConfigLocation | null {
  const [, node, folder, vmid] = /^\/etc\/pve\/nodes\/([^/]+)\/(lxc|qemu-server)\/(\d+)\.conf$/.exec(path) ?? []
  return node === undefined ? null : { node, type: folder === 'lxc' ? 'lxc' : 'vm', vmid: Number(vmid) }
}

export function isGuestConfigPath(path: string): boolean {
  return parseGuestConfigPath(path) !== null
}

/** A VMID is unique in the cluster. */
export function isConfigOfGuest(path: string, vmid: number): boolean {
  return parseGuestConfigPath(path)?.vmid === vmid
}

/** Replaces the node name in the path of a guest configuration with "*". Other paths are unchanged. */
export function withWildcardNode(path: string): string {
  const location = parseGuestConfigPath(path)
  return location === null ? path : formatGuestConfigPath({ ...location, node: '*' })
}

/** Whether two paths refer to the same file. */
export function isSamePathIgnoringGuestNode(one: string, other: string): boolean {
  if (one === other) return true
  return isGuestConfigPath(one) && withWildcardNode(one) === withWildcardNode(other)
}
