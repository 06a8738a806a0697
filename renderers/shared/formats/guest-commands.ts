/** Commands for an administrator that change a guest's disks or destroy it, with what Proxmox VE requires for them. */

export interface GuestCommandTarget {
  readonly tool: 'pct' | 'qm'
  readonly vmid: number
}

/**
 * Proxmox VE refuses to detach a disk of a protected guest, or to restore over it, even in the call that turns protection
 * off (pve-container 6.1.10, LXC/Config.pm; qemu-server 9.2.6, API2/Qemu.pm). Protection is turned on again even if
 * `command` fails.
 */
export function suspendProtection(
  { tool, vmid }: GuestCommandTarget,
  command: string,
  protection: { readonly before: boolean; readonly after: boolean },
): string {
  if (!protection.before) return command
  const set = `${tool} set ${vmid} --protection`
  return `${set} 0 && ${command}${protection.after ? `; ${set} 1` : ''}`
}

/**
 * Starts in lower case, and ends with the command. Proxmox VE does not move the disk of a running container, and recent
 * versions of 9 do not move that of a protected one either. `allowDespiteProtection` wraps a command for that.
 */
export function adviseOnMovingDisk(
  { tool, vmid }: GuestCommandTarget,
  slot: string,
  storage: string,
  allowDespiteProtection: (command: string) => string,
): string {
  const [shutdownNote, verb] = tool === 'pct' ? [' while the container is shut down', 'move-volume'] : ['', 'disk move']
  const move = `${tool} ${verb} ${vmid} ${slot} ${storage} --delete 1`
  const command = tool === 'pct' ? allowDespiteProtection(move) : move
  const option = command.endsWith(move) ? 'the last option' : '--delete 1'
  return `move it${shutdownNote}. Omit ${option} if it has snapshots, and run: ${command}`
}

/**
 * Destroys a guest whose creation was interrupted. Its configuration does not list its disks yet, and a container's clone
 * already has the protection of its template.
 */
export function formatIncompleteGuestRemoval(guest: GuestCommandTarget, isClone: boolean): string {
  const { tool, vmid } = guest
  const destroy = `${tool} destroy ${vmid} --destroy-unreferenced-disks 1`
  return `${tool} unlock ${vmid} && ${suspendProtection(guest, destroy, { before: isClone && tool === 'pct', after: false })}`
}
