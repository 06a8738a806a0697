/**
 * Checks the backups in a place that could not be listed when the run was planned. The lab's jobs are paused before they
 * get such a place, because a job may start at any moment.
 */
import { splitPveSectionConfig, type PveSection } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import { pausePruning, resumePruning } from '../../../../../renderers/shared/formats/paused-pruning.ts'
import type { HostWrite } from '../../../rollout/rollout.ts'
import { replaceJobsFile } from '../../../hosts/client/proxmox-config.ts'
import type { Session } from '../../../hosts/session.ts'
import { listBackupsOnStorage } from '../../backups.ts'
import { createQueryRunner } from '../../../hosts/command-runner.ts'
import { inspectFilesOnHost } from '../../../hosts/state/inspect.ts'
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
  readonly protections: readonly BackupProtection[]
  /** The lab's jobs that this run takes away from their place. */
  readonly leaving: readonly FormerJob[]
  /** The guests that this run takes out of a job, and that have backups. */
  readonly uncovered: readonly FormerJob[]
  /** What the nodes have stored about the jobs that did so earlier. */
  readonly formerJobs: readonly FormerJob[]
}

/** The earlier backups of a returning guest that its job would prune. They are protected, so that it can join that job. */
export interface BackupProtection {
  readonly vmid: string
  readonly job: string
  /** As the nodes have it before the run. */
  readonly storage: PveSection
  readonly nodes: readonly string[]
  readonly volumes: readonly string[]
}

export interface PruneCheck {
  /** The storage's ID. */
  readonly id: string
  /** As it is after the run. Undefined if the lab only refers to a storage that the nodes do not have. */
  readonly storage: PveSection | undefined
  readonly nodes: readonly string[]
  /** Without those whose loss is accepted. */
  readonly changes: readonly BackupRetentionChange[]
  /** The lab's jobs that are new to the place. They are paused until the end of the run has listed it. */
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
  storage: PveSection,
): Promise<readonly ExistingBackup[] | string> {
  const volumes = await listBackupsOnStorage(createQueryRunner(session), nodes, storage)
  if (typeof volumes === 'string') return volumes
  const unprotected = volumes.filter(({ isProtected }) => !isProtected)
  return unprotected.map(({ vmid, id, createdAt }) => ({ vmid: String(vmid ?? ''), volume: id, time: createdAt }))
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

/** Returns the node on which the step writes a storage, its password or the jobs. */
export function findStorageWriter({ nodes }: PruningPlan, writes: readonly HostWrite[]): string | undefined {
  const pattern = /^\/etc\/pve\/(?:jobs\.cfg|storage\.cfg|priv\/storage\/)/
  return writes.find(({ host, changes }) => nodes.includes(host) && changes.some(({ path }) => pattern.test(path)))
    ?.host
}

/** Returns the text of jobs.cfg with the plan's new jobs paused. `since` is a date in ISO 8601 format. */
export function pauseNewJobs(jobs: string, { checks }: PruningPlan, since: string): string {
  const ids = checks.flatMap(({ newJobs }) => newJobs)
  return editJobs(jobs, ids, (text) => pausePruning(text, Math.floor(Date.parse(since) / 1000)))
}

/** Returns whether any of the selected jobs was paused. */
export async function resumeJobs(
  session: Session,
  node: string,
  select: (job: PruningJob) => boolean,
): Promise<boolean> {
  const config = await readPveConfigFiles(session, node)
  const ids = listPruningJobs(config).flatMap((job) => (job.pausedAt !== null && select(job) ? [job.id] : []))
  if (ids.length === 0) return false
  await replaceJobsFile(session, node, config['jobs.cfg'], editJobs(config['jobs.cfg'], ids, resumePruning))
  return true
}

function editJobs(jobs: string, ids: readonly string[], edit: (job: string) => string): string {
  let text = ''
  for (const { raw, section } of splitPveSectionConfig(jobs))
    text += section !== null && ids.includes(section.id) ? edit(section.text) + raw.slice(section.text.length) : raw
  return text
}

/** The record of what the lab's jobs pruned in the places that they have left. It is one line of JSON. */
const formerJobsPath = '/etc/pve/quorate/former-backup-jobs'

/** Ignores what it cannot understand, which only makes the checks stricter. */
export async function readFormerJobs(session: Session, node: string): Promise<readonly FormerJob[]> {
  const { texts } = await inspectFilesOnHost(node, session, [], [formerJobsPath])
  const json = Buffer.from(texts[formerJobsPath] ?? '', 'latin1').toString()
  try {
    return [JSON.parse(json) as unknown].flat().filter(isFormerJob)
  } catch {
    return []
  }
}

function isFormerJob(value: unknown): value is FormerJob {
  const { id, place, retention, vmids, guest } = (value ?? {}) as Partial<Record<keyof FormerJob, unknown>>
  const hasValidGuest = guest === undefined || typeof (guest as FormerJob['guest'] | null)?.newestBackupAt === 'number'
  return [id, place, retention].every((text) => typeof text === 'string') && Array.isArray(vmids) && hasValidGuest
}

/** A job that leaves a place again, or a guest that leaves a job again, replaces its earlier entry. */
export function formatFormerJobs(earlier: readonly FormerJob[], leaving: readonly FormerJob[]): string {
  const toKey = ({ id, place, vmids, guest }: FormerJob) => [id, place, ...(guest === undefined ? [] : vmids)].join(' ')
  const all = new Map([...earlier, ...leaving].map((job) => [toKey(job), job]))
  return JSON.stringify([...all.values()])
}
