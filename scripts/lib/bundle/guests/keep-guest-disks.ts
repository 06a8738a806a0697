/** The lines of a guest's view (host-script/guest-config.sh) that start with the size of a disk. */
const diskLine = /^(disk|(?:disk|drive|mount)\/[^:\n]+): ([^,\n]*)(.*)\n/gm

/**
 * Returns the `reverted` view with the disks of the `current` one, because a disk cannot shrink and is never removed.
 * Backup flags are still reverted.
 */
export function keepGuestDisks(reverted: string, current: string): string {
  const flags = new Map([...reverted.matchAll(diskLine)].map(([, key, , rest]) => [key, rest]))
  const disks = [...current.matchAll(diskLine)].map(
    ([, key, size, rest]) => `${key}: ${size}${flags.get(key) ?? rest}\n`,
  )
  return reverted.replaceAll(diskLine, '') + disks.join('')
}
