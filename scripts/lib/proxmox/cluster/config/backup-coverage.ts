/** Finds the backup jobs that cover a guest, those whose pruning is paused, and the guests that would lose theirs. Pure. */
import {
  parsePveSections,
  splitPveListValue,
  type PveSection,
} from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import type { PveBackupJob } from '../../jobs.ts'
import type { LabRendering } from '../../../bundle/rendering.ts'
import { findBundleFile } from '../../../hosts/state/bundle-lookup.ts'
import { backupJobsPath } from '../../../bundle/guests/withhold-guests.ts'
import { readPauseTime } from '../../../../../renderers/shared/formats/paused-pruning.ts'
import { pmxcfsInstanceId } from '../../../hosts/state/pmxcfs-sharing.ts'
import type { LabFacts } from '../../../hosts/state/facts.ts'
import {
  parseUserCfgRecords,
  type PveConfigChange,
  type PveConfigFiles,
  type PveConfigProblem,
} from './config-files.ts'

export interface GuestToBackUp {
  readonly vmid: number | string
  /** If it is unknown, a job for any node counts. */
  readonly node?: string | undefined
  readonly pool?: string | undefined
}

/** Whether the job backs the guest up (pve-manager 9.2.11, VZDump.pm get_included_guests). */
export function coversGuest(job: PveBackupJob, guest: GuestToBackUp): boolean {
  const isOnNode = guest.node === undefined || ['', guest.node].includes(job.value('node'))
  return job.value('enabled') !== '0' && isOnNode && selectsGuest(job, guest)
}

/** Whether the job would back the guest up if it were enabled, and ran on the guest's node. */
export function selectsGuest({ value, isSet }: PveBackupJob, { vmid, pool }: GuestToBackUp): boolean {
  const lists = (key: string) => splitPveListValue(value(key)).includes(String(vmid))
  if (value('pool') !== '') return value('pool') === pool
  return value('vmid') === '' ? isSet('all') && !lists('exclude') : lists('vmid')
}

export function backupJobStorage({ value }: PveBackupJob): string {
  return value('storage') || 'local'
}

export function parseBackupJobs(text: string): readonly PveSection[] {
  return parsePveSections(text).filter(({ type }) => type === 'vzdump')
}

export function listPoolMembers(config: PveConfigFiles): readonly (readonly [vmid: string, pool: string])[] {
  const pools = parseUserCfgRecords(config['user.cfg'], 'pool')
  return pools.flatMap(([name = '', , members = '']) => splitPveListValue(members).map((vmid) => [vmid, name] as const))
}

/** Returns the pools by VMID. Proxmox VE ignores a VMID that an earlier pool has. */
export function mapGuestPools(config: PveConfigFiles): ReadonlyMap<string, string> {
  const pools = new Map<string, string>()
  for (const [vmid, pool] of listPoolMembers(config)) if (!pools.has(vmid)) pools.set(vmid, pool)
  return pools
}

export function listJobsCoveringGuest(config: PveConfigFiles, vmid: string, node?: string): PveSection[] {
  const guest = { vmid, node, pool: mapGuestPools(config).get(vmid) }
  return parseBackupJobs(config['jobs.cfg']).filter((job) => coversGuest(job, guest))
}

export function isLabBackupJob({ hosts }: Pick<LabRendering, 'hosts'>, { id }: PveSection): boolean {
  const files = Object.values(hosts).map((bundle) => findBundleFile(bundle, backupJobsPath))
  return files.some((file) => file?.entries?.[id] !== undefined) || /^quorate-(?:daily|weekly)$/.test(id)
}

/** Removing "backup" from a guest's file does not count, because the review shows that. */
export function findGuestsLosingTheirLastJob(
  { before, after }: PveConfigChange,
  ignored: readonly number[],
  nodesByVmid: ReadonlyMap<string, string>,
): readonly PveConfigProblem[] {
  if (before['user.cfg'] === after['user.cfg']) return []
  return [...mapGuestPools(before).keys()].flatMap((vmid) => {
    const listJobs = (config: PveConfigFiles) => listJobsCoveringGuest(config, vmid, nodesByVmid.get(vmid))
    const job = listJobs(before).find(({ get }) => get('pool') !== undefined)
    if (job === undefined || ignored.includes(Number(vmid)) || listJobs(after).length > 0) return []
    const what = `guest ${vmid} would leave the pool ${job.get('pool')}, and so its only backup job, ${job.id}`
    return { what, fix: 'keep the guest in its pool, or write  backup: daily  in its file', accept: `backups@${vmid}` }
  })
}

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
      if (findBundleFile(manifest, backupJobsPath)?.entries?.[job.id] !== undefined)
        found.set(key, { host, job: job.id, storage: backupJobStorage(job) })
    }
  }
  return [...found.values()]
}

export function describePausedPruning({ job, storage }: Omit<PausedJob, 'host'>): string {
  return `the backup job ${job} prunes nothing (keep-all=1) until a deployment has listed the backups on "${storage}"`
}
