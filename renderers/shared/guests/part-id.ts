/** The ID of the part of a node that has the configuration of one guest with `create`. Hosts store these IDs. */

const prefix = 'proxmox.guest.'

export function formatGuestPartId(guest: string): string {
  return `${prefix}${guest}`
}

/** Returns the guest's name in the lab, or null for any other part. */
export function parseGuestPartId(id: string): string | null {
  return id.startsWith(prefix) ? id.slice(prefix.length) : null
}
