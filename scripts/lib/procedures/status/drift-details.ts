/** Says in the lab's terms what was changed in Proxmox VE. Pure. */
import { findLargerDisks } from '../../bundle/guests/keep-guest-disks.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { describeDiskDrift, type DiskDrift } from '../../proxmox/guests/disk-problems.ts'
import { findDriftedFiles } from '../../hosts/state/assess.ts'
import {
  describeSettingDifference,
  compareDriftWithLab,
  indexCoManagedFiles,
  type SettingDifference,
} from '../../hosts/state/setting-drift.ts'
import { listPausedJobs, type PausedJob } from '../../proxmox/cluster/config/backup-coverage.ts'
import { dedupeFilesSharedByPmxcfs } from '../../hosts/state/pmxcfs-sharing.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'

/** Each key is absent if its list would be empty. */
export interface DriftDetails {
  readonly settings?: readonly {
    readonly host: string
    readonly path: string
    readonly what: string
    /** Set for a disk that has grown, which no deployment can undo. */
    readonly isPermanent?: true
  }[]
  readonly disks?: readonly DiskDrift[]
  /** The guests of the lab that once existed, and that no node has. */
  readonly missingGuests?: readonly string[]
  /** The lab's backup jobs that keep all backups until a deployment has listed their storage. That is not drift. */
  readonly pausedPruning?: readonly PausedJob[]
}

export function describeDrift(facts: LabFacts, lab: LabRendering): DriftDetails {
  const labFiles = indexCoManagedFiles(Object.values(lab.hosts))
  const settings = dedupeFilesSharedByPmxcfs(facts, findDriftedFiles(facts)).flatMap(({ host, path }) =>
    compareDriftWithLab(facts.get(host), path, labFiles).map((each) => ({
      host,
      path,
      what: describeSettingDifference(lab, path, each),
      ...(hasDiskGrown(each) && { isPermanent: true as const }),
    })),
  )
  const statuses = [...facts.values()].flatMap(({ guests = [] }) => guests)
  const missingVmids = new Set(statuses.flatMap(({ vmid, recordedState }) => (recordedState === 'made' ? [vmid] : [])))
  for (const { vmid, node } of statuses) if (node !== null) missingVmids.delete(vmid)
  const missingGuests = (lab.guestOrder ?? []).flatMap(({ name, vmid }) => (missingVmids.has(vmid) ? [name] : []))
  const disks = describeDiskDrift(facts, lab)
  const pausedPruning = listPausedJobs(facts)
  return {
    ...(settings.length > 0 && { settings }),
    ...(disks.length > 0 && { disks }),
    ...(pausedPruning.length > 0 && { pausedPruning }),
    ...(missingGuests.length > 0 && { missingGuests }),
  }
}

function hasDiskGrown({ entry, wanted, actual }: SettingDifference): boolean {
  return findLargerDisks(`${entry}: ${wanted}\n`, `${entry}: ${actual}\n`).length > 0
}
