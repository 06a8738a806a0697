/** Lets a revert of "destroy" take a guest back into its backup job, but into no job that would prune more. */
import { isSamePlaceOnAnyServer } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { isSameBackup, type DestructionRecord, type FormerPruning } from '../../hosts/client/destructions.ts'
import type { FormerlyDestroyedGuest } from '../../hosts/open-work/destructions.ts'
import type { Session } from '../../hosts/session.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { isInDeployedLab } from '../../hosts/state/guest-edits.ts'
import { listJobsCoveringGuest } from '../../proxmox/cluster/config/backup-coverage.ts'
import { listPruningJobs, type BackupRetentionChange } from '../../proxmox/cluster/config/backup-loss.ts'
import { readPveConfigFiles } from '../../proxmox/cluster/config/config-files.ts'
import {
  formatBackupRetention,
  parseBackupRetention,
  retentionKeepsMoreBackups,
} from '../../proxmox/cluster/config/retention.ts'

/** For the record of a guest that is leaving the lab. An `earlier` run may have taken it out of its jobs already. */
export async function readPruningOfGuest(
  session: Session,
  { name, node, vmid }: { readonly name: string; readonly node: string; readonly vmid: number },
  earlier: DestructionRecord | undefined,
): Promise<readonly FormerPruning[]> {
  const config = await readPveConfigFiles(session, node)
  const covering = listJobsCoveringGuest(config, String(vmid), node).map(({ id }) => id)
  const jobs = listPruningJobs(config).filter(({ id, pausedAt }) => covering.includes(id) && pausedAt === null)

  if (jobs.length === 0 && earlier?.name === name) return earlier.pruning ?? []
  return jobs.map(({ place, retention }) => ({ place, retention: formatBackupRetention(retention) }))
}

/** Returns null if the job prunes nothing that the guest's former job would have kept. Pure. */
export function excuseReturn(
  change: BackupRetentionChange,
  guest: FormerlyDestroyedGuest,
  facts: LabFacts,
): BackupRetentionChange | null {
  const { stage, record } = guest.destruction
  const willBeEmpty = stage === 'recreated' || (guest.state.node === null && record.backup === undefined)
  if (willBeEmpty) return change

  const keptMore = ({ retention }: FormerPruning) =>
    retentionKeepsMoreBackups(parseBackupRetention(retention), change.retention)
  const atPlace = record.pruning?.filter(({ place }) => place === change.place) ?? []
  if (!atPlace.every(keptMore)) return null
  if (change.rules[0]?.kind !== 'storage') return change

  // The backups of failed attempts to destroy it may be pruned.
  const withoutAttempts = { ...change, pausedAt: record.attemptsSince }
  if (atPlace.length > 0) return { ...withoutAttempts, formerJob: 'same-place' }

  const unproven = { ...withoutAttempts, leftAt: Date.parse(record.at) / 1000 }
  if (record.pruning === undefined) return isComingBack(guest, facts) ? unproven : change

  const mayHaveMoved = record.pruning.some((job) => isSamePlaceOnAnyServer(job.place, change.place) && !keptMore(job))
  return mayHaveMoved ? unproven : change
}

/** Whether it comes back from its final backup, which no backup job may stand in the way of. Pure. */
export function isReturningWithData(guest: FormerlyDestroyedGuest, facts: LabFacts): boolean {
  const { stage, record } = guest.destruction
  return record.backup !== undefined && stage !== 'recreated' && isComingBack(guest, facts)
}

/** A record stays when its guest is back in the lab. */
function isComingBack({ guest, state, destruction: { stage, record } }: FormerlyDestroyedGuest, facts: LabFacts) {
  if (stage === 'not-begun' || stage === 'called-off') return !isInDeployedLab(facts, guest.name)
  if (stage !== 'restored') return true
  return state.kind === 'returning' || (state.kind === 'restored' && isSameBackup(state.recovery.backup, record.backup))
}
