/** Finds the lab's backup jobs whose pruning is paused. Pure. */
import { readPauseTime } from '../../../../../renderers/shared/formats/paused-pruning.ts'
import { backupJobsPath } from '../../../bundle/guests/withhold-guests.ts'
import { backupJobStorage, parseBackupJobs } from './backup-coverage.ts'
import { findBundleFileByPath } from '../../../hosts/state/bundle-lookup.ts'
import { pmxcfsInstanceId } from '../../../hosts/state/pmxcfs-sharing.ts'
import type { LabFacts } from '../../../hosts/state/facts.ts'

export interface PausedJob {
  /** A node that has the job. */
  readonly host: string
  readonly job: string
  readonly storage: string
}

/** The facts must have the text of jobs.cfg. */
export function listPausedJobs(facts: LabFacts): readonly PausedJob[] {
  const found = new Map<string, PausedJob>()
  for (const fact of facts.values()) {
    const { host, manifest, texts } = fact
    for (const job of parseBackupJobs(texts[backupJobsPath] ?? '')) {
      const key = `${pmxcfsInstanceId(fact)} ${job.id}`
      if (readPauseTime(job.text) === null || manifest === null || found.has(key)) continue
      if (findBundleFileByPath(manifest, backupJobsPath)?.entries?.[job.id] !== undefined)
        found.set(key, { host, job: job.id, storage: backupJobStorage(job) })
    }
  }
  return [...found.values()]
}

export function describePausedPruning({ job, storage }: Omit<PausedJob, 'host'>): string {
  return `the backup job ${job} prunes nothing (keep-all=1) until a deployment has listed the backups on "${storage}"`
}
