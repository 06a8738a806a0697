/** Prepares the creation of an empty guest in place of one that may be lost. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { refused } from '../../failure.ts'
import { writeRecoveryRecords, type RecoveryRecord } from '../../hosts/client/recovery.ts'
import type { Session } from '../../hosts/session.ts'
import { isLabBackupJob, listJobsCoveringGuest } from '../cluster/config/backup-coverage.ts'
import { readPveConfigFiles } from '../cluster/config/config-files.ts'
import type { LabRendering } from '../../bundle/rendering.ts'

/** `isHeld` says that the lab's jobs must leave the guest out. Returns warnings about other jobs that cover it. */
export async function prepareEmptyGuest(
  { session, target }: { readonly session: Session; readonly target: LabRendering },
  host: string,
  { node, vmid }: GuestCreationPlan,
  { isHeld, isRebuild = false }: Pick<RecoveryRecord, 'isRebuild'> & { readonly isHeld: boolean },
): Promise<readonly string[]> {
  const jobs = listJobsCoveringGuest(await readPveConfigFiles(session, node), String(vmid), node)
  if (isHeld && jobs.some((job) => isLabBackupJob(target, job)))
    throw refused('cluster-config-unsafe', host, {
      what: `the lab's backup job still covers VMID ${vmid}, so an empty ${host} could prune the earlier backups`,
      next: `deploy without --only; if you added ${vmid} to that job by hand, remove it first`,
    })
  await writeRecoveryRecords(session, node, [[vmid, { state: isHeld ? 'empty' : 'done', isRebuild }]])
  return jobs
    .filter((job) => !isLabBackupJob(target, job))
    .map(
      ({ id }) =>
        `the backup job ${id} is not part of the lab, and may prune the earlier backups of VMID ${vmid}; protect them, or take ${host} out of that job`,
    )
}
