/** Queries the online nodes for the newest backup of each guest, and for the guests that are running. */
import type { GuestNameHistory } from '../../bundle/revisions/earlier-guest-names.ts'
import type { Session } from '../../hosts/session.ts'
import { findUnlistedStorages, listBackups, findGuestBackups, type BackupOwner } from '../backups.ts'
import { listClusterGuests } from '../guests.ts'
import { createQueryRunner } from '../../hosts/command-runner.ts'

export interface GuestBackupLocation {
  /** The volume ID, for example "pbs1:backup/ct/110/2026-12-01T02:30:00Z". */
  readonly volume: string
  /** The node whose local storage has the backup. Null if the storage is shared. */
  readonly node: string | null
}

export interface NewestGuestBackups {
  /** The newest backup of each guest, by VMID. */
  readonly newest: ReadonlyMap<string, GuestBackupLocation>
  /** The nodes and storages that could not be queried, each with the reason. They may have more backups. */
  readonly queryErrors: readonly string[]
}

/** Searches all enabled backup storages of the given nodes. */
export async function findNewestGuestBackups(
  session: Session,
  onlineNodes: readonly string[],
  guests: readonly BackupOwner[],
  history?: GuestNameHistory,
): Promise<NewestGuestBackups> {
  if (guests.length === 0) return { newest: new Map(), queryErrors: [] }
  const commands = createQueryRunner(session)
  const catalog = await listBackups(
    commands,
    onlineNodes,
    guests.map(({ vmid }) => vmid),
  )
  const newest = new Map<string, GuestBackupLocation>()
  for (const guest of guests) {
    const [backup] = await findGuestBackups(commands, guest, catalog.backups, history)
    if (backup !== undefined)
      newest.set(String(guest.vmid), { volume: backup.id, node: backup.isShared ? null : backup.node })
  }
  return { newest, queryErrors: (await findUnlistedStorages(commands, catalog, onlineNodes)).map(({ why }) => why) }
}

/** Lists the VMIDs of the running guests on all nodes of the cluster. Throws a FailureError if the query fails. */
export async function listRunningVmids(session: Session, node: string): Promise<ReadonlySet<string>> {
  const guests = await listClusterGuests(createQueryRunner(session), node)
  return new Set(guests.flatMap(({ vmid, isRunning }) => (isRunning ? [String(vmid)] : [])))
}
