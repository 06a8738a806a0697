/** Reads from rendered or deployed bundles which guests the lab's backup jobs list. Pure. */
import { parsePveSections } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import type { HostConfigBundle } from '../rendering.ts'
import { backupJobsPath } from './withhold-guests.ts'

/** The VMIDs in the lab's jobs, before and after a change. A job for all guests lists none. */
export type BackedUpVmids = Readonly<Record<'before' | 'after', readonly number[]>>

export function listBackedUpVmids(bundles: readonly HostConfigBundle[]): readonly number[] {
  for (const { parts } of bundles) {
    const file = parts.flatMap(({ files }) => files).find(({ path }) => path === backupJobsPath)
    if (file === undefined) continue

    const jobs = parsePveSections(Object.values(file.entries ?? {}).join('\n'))
    return jobs.flatMap((job) => job.list('vmid').map(Number))
  }
  return []
}
