/**
 * Checks the backups in a place that could not be listed when the run was planned, and pauses the pruning of the lab's
 * jobs for as long as it cannot.
 */
import {
  splitPveSectionConfig,
  type PveConfigFileSection,
} from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import { pausePruning, resumePruning } from '../../../../../renderers/shared/formats/paused-pruning.ts'
import { replaceJobsFile } from '../../host/client/backup-jobs.ts'
import type { Session } from '../../host/session.ts'
import { listBackupsOnStorage } from '../../proxmox/backups.ts'
import { createPveQueryRunner } from '../../proxmox/pvesh.ts'
import {
  findBackupsLostToRetention,
  listPruningJobs,
  type BackupRetentionChange,
  type ExistingBackup,
  type FormerJob,
  type PruningJob,
} from './backup-loss.ts'
import { readPveConfigFiles, type PveConfigProblem } from './config-files.ts'

/** What a run still has to do about pruning in one cluster. */
export interface PruningPlan {
  readonly node: string
  /** The nodes that share its /etc/pve. */
  readonly nodes: readonly string[]
  readonly checks: readonly PruneCheck[]
  /** The lab's jobs that this run takes away from their place. */
  readonly leaving: readonly FormerJob[]
  /** What the nodes have stored about the jobs that did so earlier. */
  readonly formerJobs: readonly FormerJob[]
}

export interface PruneCheck {
  /** The storage's ID. */
  readonly id: string
  /** As it is after the run. Undefined if the lab only refers to a storage that the nodes do not have. */
  readonly storage: PveConfigFileSection | undefined
  readonly nodes: readonly string[]
  /** Without those whose loss is accepted. */
  readonly changes: readonly BackupRetentionChange[]
  /** The lab's jobs that are new to the place. A step pauses them if it cannot be listed. */
  readonly newJobs: readonly string[]
  readonly pausedJobs: readonly string[]
  /** Whether the run changes the storage or its password, or could not list it. */
  readonly needsListing: boolean
  /** Why it could not be listed before the run. Absent if it could, or if the nodes did not have it. */
  readonly error?: string
}

export const missingStorageReason = 'the nodes do not have that storage'

/** Allows for two API calls on a busy node. */
export const pruneCheckSeconds = 30

/** Returns the reason if the storage cannot be listed. */
export async function listUnprotectedBackups(
  session: Session,
  nodes: readonly string[],
  storage: PveConfigFileSection,
): Promise<readonly ExistingBackup[] | string> {
  const volumes = await listBackupsOnStorage(createPveQueryRunner(session), nodes, storage)
  if (typeof volumes === 'string') return volumes
  return volumes
    .filter(({ isProtected }) => !isProtected)
    .map(({ vmid, id, createdAt }) => ({ vmid: String(vmid ?? ''), volume: id, time: createdAt }))
}

/** Returns the reason if the storage cannot be listed. `now` is in milliseconds. */
export async function findLossesToPruning(
  session: Session,
  { storage, nodes, changes }: PruneCheck,
  now: number,
): Promise<readonly PveConfigProblem[] | string> {
  if (changes.length === 0) return []
  const backups = storage === undefined ? missingStorageReason : await listUnprotectedBackups(session, nodes, storage)
  if (typeof backups === 'string') return backups
  return changes.flatMap((change) => findBackupsLostToRetention(change, backups, now) ?? [])
}

/** Runs before a step is confirmed. Returns a message for each loss, for which the step must be rolled back. */
export async function checkPruningAfterStep(
  session: Session,
  node: string,
  check: PruneCheck,
  now: number,
): Promise<readonly string[]> {
  const losses = await findLossesToPruning(session, check, now)
  if (typeof losses !== 'string')
    return losses.map(({ what, fix, accept }) => `${what} (${fix}, or add --accept-loss ${accept})`)
  if (check.newJobs.length > 0)
    await editJobs(session, node, ({ id, section }) =>
      check.newJobs.includes(id) ? pausePruning(section.text, Math.floor(now / 1000)) : null,
    )
  return []
}

/** Returns whether any of the selected jobs was paused. */
export function resumeJobs(session: Session, node: string, select: (job: PruningJob) => boolean): Promise<boolean> {
  return editJobs(session, node, (job) =>
    job.pausedAt !== null && select(job) ? resumePruning(job.section.text) : null,
  )
}

/** `edit` returns the job's new text, or null to keep it. Returns whether the file has changed. */
async function editJobs(session: Session, node: string, edit: (job: PruningJob) => string | null): Promise<boolean> {
  const config = await readPveConfigFiles(session, node)
  const edited = new Map(listPruningJobs(config).map((job) => [job.section.line, edit(job)]))
  const spans = splitPveSectionConfig(config['jobs.cfg']).map(({ raw, section }) => {
    const text = edited.get(section?.line ?? 0) ?? null
    return text === null ? raw : `${text}${raw.slice(section?.text.length)}`
  })
  if (spans.join('') === config['jobs.cfg']) return false
  await replaceJobsFile(session, node, config['jobs.cfg'], spans.join(''))
  return true
}
