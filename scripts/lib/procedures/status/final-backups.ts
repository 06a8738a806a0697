/** Lists the backups that were made when guests were destroyed. No job prunes them. Changes nothing. */
import { nullForFailure } from '../../failure.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { isDestroyed, listGuestStates } from '../../hosts/state/guest-state.ts'
import { findRecordedBackup, type StoredBackup } from '../../proxmox/backups.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { formatProtectCommand } from '../../proxmox/restore-command.ts'
import { surveyBackups } from '../../proxmox/survey-backups.ts'

export interface FinalBackup {
  readonly guest: string
  readonly vmid: number
  readonly volume: string
  /** Whether a revert would restore it. Otherwise it is damaged, or the guest has returned or has a newer one. */
  readonly isNeededForRevert: boolean
  /** Null if its storage cannot be listed. */
  readonly sizeBytes: number | null
  /** It is empty, or has failed its verification. */
  readonly isDamaged?: true
  /** How to delete it. Absent if its storage cannot be listed. A backup server may deny the node's request. */
  readonly release?: { readonly node: string; readonly command: string; readonly isOnBackupServer?: true }
}

/** Leaves out those that were deleted, and those that are ordinary backups again. Asks nothing if there are no records. */
export async function queryFinalBackups(
  commands: PveQueryRunner,
  facts: LabFacts,
  nodes: readonly string[],
): Promise<readonly FinalBackup[]> {
  const recorded = listGuestStates(facts).flatMap((state) => {
    if (state.destruction === undefined) return []
    const { name: guest, backup, earlierBackups = [] } = state.destruction.record
    return [...earlierBackups, ...(backup === undefined ? [] : [backup])].map((volume) => {
      const isNeededForRevert = volume === backup && isDestroyed(state)
      return { guest, vmid: state.vmid, volume, isNeededForRevert }
    })
  })
  if (recorded.length === 0) return []

  const catalog = await surveyBackups(commands, nodes).catch(nullForFailure)
  const isListed = (storage: string | undefined) =>
    catalog?.storages.some((each) => each.storage === storage) === true &&
    !catalog.unreadable.some((each) => each.storage === storage || each.storage === null)

  return recorded.flatMap((entry): readonly FinalBackup[] => {
    const stored = findRecordedBackup(catalog?.backups ?? [], entry.volume)
    if (stored === undefined)
      return entry.isNeededForRevert && !isListed(entry.volume.split(':')[0]) ? [{ ...entry, sizeBytes: null }] : []
    return entry.isNeededForRevert || stored.isProtected
      ? [{ ...entry, volume: stored.id, ...describeStored(stored) }]
      : []
  })
}

function describeStored(stored: StoredBackup): Partial<FinalBackup> & Pick<FinalBackup, 'sizeBytes'> {
  const { sizeBytes, hasFailedVerification } = stored
  const isDamaged = sizeBytes === 0 || hasFailedVerification
  return { sizeBytes, ...(isDamaged && { isDamaged, isNeededForRevert: false }), release: describeRelease(stored) }
}

/** The role DatastoreBackup may remove the protection, but may not delete (proxmox-backup 3.2.4, delete_snapshot). */
function describeRelease({ id, node, storage }: StoredBackup): NonNullable<FinalBackup['release']> {
  const protect = (isProtected: boolean) => formatProtectCommand(node, storage, id, { isProtected }).join(' ')
  const command = `${protect(false)} && pvesm free ${id}`
  if (!/:backup\/(?:ct|vm)\//.test(id)) return { node, command }
  return { node, command: `${command} || { ${protect(true)}; false; }`, isOnBackupServer: true }
}
