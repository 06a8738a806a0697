/**
 * Each guest with `create` is deployed in its own step on its home node, so that changing the guest affects no other
 * guest or node.
 */
import { parseGuestConfigPath } from '../../shared/guests/config-path.ts'
import type { ManagedPveGuestConfig } from './guest-settings.ts'

/** Returns the node that normally runs the guest. */
export function guestHomeNode({ path }: Pick<ManagedPveGuestConfig, 'path'>): string {
  return parseGuestConfigPath(path)?.node ?? ''
}

export function guestConfigServicePartId({ made = '' }: Pick<ManagedPveGuestConfig, 'made'>): string {
  return `proxmox.guest.${made}`
}
