/** The one rule for which backups are a guest's own: those with its VMID, its type and its name. */
import type { OrderedGuest } from '../../../renderers/shared/model/ordered-guest.ts'
import type { GuestNameHistory } from '../bundle/revisions/earlier-guest-names.ts'
import { FailureError } from '../failure.ts'
import { isNamedAs } from './guests/missing-guests.ts'
import { readBackupConfig, type StoredBackup } from './backups.ts'
import type { PveQueryRunner } from './pvesh.ts'

export interface BackupOwner extends Pick<OrderedGuest, 'vmid' | 'tool'> {
  /** Null for a guest outside the lab. Its earlier names are unknown, so any name counts. */
  readonly name: string | null
}

/** The finished backups with the guest's VMID and type, under any name. */
export function selectBackupsByVmid<Backup extends StoredBackup>(
  { vmid, tool }: Omit<BackupOwner, 'name'>,
  backups: readonly Backup[],
): readonly Backup[] {
  const type = tool === 'pct' ? /:backup\/(?:ct\/|vzdump-lxc-)/ : /:backup\/(?:vm\/|vzdump-qemu-)/
  return backups.filter((each) => each.vmid === vmid && each.isUnfinished !== true && type.test(each.id))
}

/**
 * Returns the guest's newest backup, followed by the older ones with its VMID and type, whose names are not read.
 * `backups` are sorted newest first. One that cannot be read counts as the guest's own, so that damage is not hidden.
 */
export async function findGuestBackups<Backup extends StoredBackup>(
  commands: PveQueryRunner,
  guest: BackupOwner,
  backups: readonly Backup[],
  { listEarlierNames }: GuestNameHistory = {},
): Promise<readonly Backup[]> {
  const { name, vmid } = guest
  const candidates = selectBackupsByVmid(guest, backups)
  if (name === null) return candidates
  for (const [index, { node, id }] of candidates.entries()) {
    const config = await readBackupConfig(commands, node, id).catch((error: unknown) => {
      if (!(error instanceof FailureError) || error.failure.code !== 'command-failed') throw error
      return null
    })
    const stored = config?.find(({ key }) => key === 'hostname' || key === 'name')?.value
    const matches = (each: string) => isNamedAs(stored, vmid, each)
    if (config === null || matches(name) || (await listEarlierNames?.({ name, vmid }))?.some(matches) === true)
      return candidates.slice(index)
  }
  return []
}
