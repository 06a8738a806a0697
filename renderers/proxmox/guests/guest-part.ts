/** A guest that the lab says how to make is a part of its home node: what it needs for a change concerns nobody else. */
import type { GuestSettings } from './guests.ts'

/** The node that normally runs it. */
export function homeOf({ path }: Pick<GuestSettings, 'path'>): string {
  return path.split('/')[4] ?? ''
}

export function partOf({ made = '' }: Pick<GuestSettings, 'made'>): string {
  return `proxmox.guest.${made}`
}
