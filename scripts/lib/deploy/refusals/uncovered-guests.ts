/** Lets a guest that has left its backup job return to it, if that job could prune all of its backups before. */
import { parsePveStorageCfg } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { listDeployedGuests } from '../../hosts/state/guest-edits.ts'
import { mapGuestPools, selectsGuest } from '../../proxmox/cluster/config/backup-coverage.ts'
import {
  listPruningJobs,
  type BackupRetentionChange,
  type FormerJob,
  type PruningJob,
} from '../../proxmox/cluster/config/backup-loss.ts'
import { listUnprotectedBackups } from '../../proxmox/cluster/config/prune-check.ts'
import {
  formatBackupRetention,
  parseBackupRetention,
  retentionKeepsMoreBackups,
} from '../../proxmox/cluster/config/retention.ts'
import type { PlannedConfigChange } from './config-changes.ts'

/**
 * The records for the guests that the run takes out of a job of the lab, except for those in `ignored`. A guest gets none
 * if it has no backups or they cannot be listed, which only makes the check of its return stricter.
 */
export async function listUncoveredGuests(
  { session, progress }: DeploymentRun,
  change: PlannedConfigChange,
  ignored: readonly number[],
): Promise<readonly FormerJob[]> {
  const deployed = listDeployedGuests(progress.facts)
  const records: FormerJob[] = []
  for (const job of listPruningJobs(change.before)) {
    const vmids = listDroppedVmids(job, change).filter((vmid) => !ignored.includes(Number(vmid)))
    const storage = parsePveStorageCfg(change.before['storage.cfg']).get(job.storage)
    if (vmids.length === 0 || storage === undefined) continue

    const listed = await listUnprotectedBackups(session, change.joined, storage)
    const backups = typeof listed === 'string' ? [] : listed.filter(({ vmid }) => vmids.includes(vmid))
    const retention = formatBackupRetention(job.retention)
    for (const [vmid, own] of Map.groupBy(backups, (backup) => backup.vmid)) {
      const name = deployed.get(Number(vmid))?.[0]?.name
      if (name === undefined) continue
      const guest = { name, newestBackupAt: Math.max(...own.map(({ time }) => time)) }
      records.push({ id: job.id, place: job.place, retention, vmids: [vmid], guest })
    }
  }
  return records
}

function listDroppedVmids(job: PruningJob, { previousJobs, after }: PlannedConfigChange): readonly string[] {
  const hasPruned = job.pausedAt === null && job.retention !== null && job.section.value('enabled') !== '0'
  if (!hasPruned || !previousJobs.includes(job.id)) return []

  const pools = mapGuestPools(after)
  const remaining = listPruningJobs(after).filter(({ id, place }) => id === job.id || place === job.place)
  const isCovered = (vmid: string) =>
    remaining.some(({ section }) => selectsGuest(section, { vmid, pool: pools.get(vmid) }))
  return job.section.list('vmid').filter((vmid) => !isCovered(vmid))
}

/** Whether a job gets a guest that exists already, and may thus have left it earlier. Pure. */
export function mayRegainGuest(run: DeploymentRun, job: PruningJob, oldJobs: readonly PruningJob[]): boolean {
  const covered = oldJobs.filter(({ id }) => id === job.id).flatMap(({ section }) => section.list('vmid'))
  return job.section.list('vmid').some((vmid) => !covered.includes(vmid) && findExistingGuest(run, vmid) !== undefined)
}

/** Adds `coveredUntil` if this very guest has left a job that kept no more backups in that place. Pure. */
export function addFormerCoverage(
  run: DeploymentRun,
  change: BackupRetentionChange,
  records: readonly FormerJob[],
): BackupRetentionChange {
  const name = findExistingGuest(run, change.vmid)
  const times = records.flatMap(({ place, retention, vmids, guest }) => {
    if (guest === undefined || guest.name !== name || !vmids.includes(change.vmid) || place !== change.place) return []
    return retentionKeepsMoreBackups(parseBackupRetention(retention), change.retention) ? [] : [guest.newestBackupAt]
  })
  const hasNoJob = change.rules[0]?.kind === 'storage'
  return hasNoJob && times.length > 0 ? { ...change, coveredUntil: Math.max(...times) } : change
}

/** A guest that is yet to be created has no claim to the backups of its VMID. */
function findExistingGuest({ target, progress }: DeploymentRun, vmid: string): string | undefined {
  const name = target.guestOrder?.find((guest) => String(guest.vmid) === vmid)?.name
  return name === undefined || progress.facts.get(name)?.isUncreated === true ? undefined : name
}
