/** Each guest with `create` is a separate part on its home node, so that changing it affects no other guest or node. */
import type { GuestSettings } from './guest-settings.ts'

/** Returns the node that normally runs the guest. */
export function guestHomeNode({ path }: Pick<GuestSettings, 'path'>): string {
  return path.split('/')[4] ?? ''
}

export function guestPartId({ made = '' }: Pick<GuestSettings, 'made'>): string {
  return `proxmox.guest.${made}`
}
