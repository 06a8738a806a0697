/** Queries the online nodes for the newest backup of each guest, and for the guests that are running. */
import { FailureError } from '../../failure.ts'
import { truncateOutput } from '../host/truncate-output.ts'
import type { Session } from '../host/session.ts'
import { listClusterGuests } from '../proxmox/guests.ts'
import { listNodeStorages, listStorageVolumes } from '../proxmox/storages.ts'
import { createPveQueryRunner } from '../proxmox/pvesh.ts'

export interface GuestBackupLocation {
  /** The volume ID, for example "pbs1:backup/ct/110/2026-12-01T02:30:00Z". */
  readonly volume: string
  /** The node whose local storage has the backup. Null if the storage is shared. */
  readonly on: string | null
}

export interface NewestGuestBackups {
  /** The newest backup of each guest, by VMID. */
  readonly newest: ReadonlyMap<string, GuestBackupLocation>
  /** The nodes and storages that could not be queried, each with the reason. They may have more backups. */
  readonly queryErrors: readonly string[]
}

interface BackupStorage {
  readonly node: string
  readonly storage: string
  readonly isShared: boolean
}

/** Searches all enabled backup storages of the given nodes. */
export async function findNewestGuestBackups(
  session: Session,
  onlineNodes: readonly string[],
  vmids: readonly string[],
): Promise<NewestGuestBackups> {
  if (vmids.length === 0) return { newest: new Map(), queryErrors: [] }
  const queryErrors: string[] = []
  const commands = createPveQueryRunner(session)
  const orNone = <T>(where: string, list: Promise<readonly T[]>) =>
    list.catch((error: unknown): readonly T[] => {
      if (!(error instanceof FailureError) || !['command-failed', 'malformed-reply'].includes(error.failure.code))
        throw error
      queryErrors.push(`${where}: ${truncateOutput(error.failure.what, 300)}`)
      return []
    })
  const backupStorages: BackupStorage[] = []
  for (const node of onlineNodes) {
    for (const { id: storage, isShared } of await orNone(node, listNodeStorages(commands, node, 'backup'))) {
      const isKnown = isShared && backupStorages.some((each) => each.storage === storage)
      if (/^[A-Za-z][\w.-]*$/.test(storage) && !isKnown) backupStorages.push({ node, storage, isShared })
    }
  }
  const newest = new Map<string, GuestBackupLocation & { readonly at: number }>()
  for (const { node, storage, isShared } of backupStorages) {
    for (const id of vmids) {
      const backups = listStorageVolumes(commands, node, storage, { content: 'backup', vmid: Number(id) })
      for (const { id: volume, createdAt: at } of await orNone(`${node}, ${storage}`, backups)) {
        // Accept only safe characters, because the volume ID ends up in a shell command for the user.
        if (!/^[\w.:/@+=-]+$/.test(volume) || at <= (newest.get(id)?.at ?? -1)) continue
        newest.set(id, { volume, on: isShared ? null : node, at })
      }
    }
  }
  return { newest: new Map([...newest].map(([id, { volume, on }]) => [id, { volume, on }])), queryErrors }
}

/** Lists the VMIDs of the running guests on all nodes of the cluster. Throws a FailureError if the query fails. */
export async function listRunningVmids(session: Session, node: string): Promise<ReadonlySet<string>> {
  const guests = await listClusterGuests(createPveQueryRunner(session), node)
  return new Set(guests.flatMap(({ vmid, isRunning }) => (isRunning ? [String(vmid)] : [])))
}
