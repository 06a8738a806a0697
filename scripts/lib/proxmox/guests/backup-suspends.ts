/** Tells whether a backup in snapshot mode interrupts a guest. */
import { parseGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePveSectionsById } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import { pmxcfsGuestPath } from '../guest-kinds.ts'
import type { GuestSummary } from '../guests.ts'
import type { PveQueryRunner } from '../pvesh.ts'
import { listDisks } from '../restore-command.ts'

/** The storages that can take a snapshot of a container's volume. Any other type counts as one that cannot. */
const typesWithSnapshots = new Set(['zfspool', 'lvmthin', 'rbd', 'btrfs'])

/**
 * vzdump suspends a running container unless it can take a snapshot of every volume in the backup (pve-container,
 * `prepare` in VZDump/LXC.pm). QEMU backs up a running VM on any storage.
 */
export async function isSuspendedByBackup(commands: PveQueryRunner, guest: GuestSummary): Promise<boolean> {
  if (guest.type !== 'lxc' || !guest.isRunning) return false

  const path = pmxcfsGuestPath(guest)
  const files = await readPmxcfsFiles(commands, guest.node, [path, 'storage.cfg'])
  const storages = parsePveSectionsById(files.get('storage.cfg') ?? '')
  const disks = listDisks(parseGuestConfig(files.get(path) ?? '').current).filter(({ isInBackup }) => isInBackup)

  const types = disks.map(({ storage }) => storages.get(storage ?? '')?.type ?? '')
  return types.length === 0 || !types.every((type) => typesWithSnapshots.has(type))
}
