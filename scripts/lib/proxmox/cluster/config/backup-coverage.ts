/** Finds the backup jobs that cover a guest, and the guests that a change would leave without one. Pure. */
import {
  parsePveSections,
  splitPveListValue,
  type PveConfigFileSection,
} from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import {
  parseUserCfgRecords,
  type PveConfigChange,
  type PveConfigFiles,
  type PveConfigProblem,
} from './config-files.ts'
import type { PveBackupJob } from '../../jobs.ts'
import type { LabRendering } from '../../../bundle/rendering.ts'
import { findBundleFileByPath } from '../../../hosts/state/bundle-lookup.ts'
import { backupJobsPath } from '../../../bundle/guests/withhold-guests.ts'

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

export function parseBackupJobs(text: string): readonly PveConfigFileSection[] {
  return parsePveSections(text).filter(({ type }) => type === 'vzdump')
}

/** Returns the pools by VMID. */
export function mapGuestPools(config: PveConfigFiles): ReadonlyMap<string, string> {
  return new Map(
    parseUserCfgRecords(config['user.cfg'], 'pool').flatMap(([name = '', , members = '']) =>
      splitPveListValue(members).map((vmid) => [vmid, name] as const),
    ),
  )
}

export function listJobsCoveringGuest(
  config: PveConfigFiles,
  vmid: string,
  node?: string,
): readonly PveConfigFileSection[] {
  const guest = { vmid, node, pool: mapGuestPools(config).get(vmid) }
  return parseBackupJobs(config['jobs.cfg']).filter((job) => coversGuest(job, guest))
}

export function isLabBackupJob({ hosts }: Pick<LabRendering, 'hosts'>, { id }: PveConfigFileSection): boolean {
  const isRendered = Object.values(hosts).some(
    (bundle) => findBundleFileByPath(bundle, backupJobsPath)?.entries?.[id] !== undefined,
  )
  return isRendered || /^quorate-(?:daily|weekly)$/.test(id)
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
    return {
      what: `guest ${vmid} would leave the pool ${job.get('pool')}, and so its only backup job, ${job.id}`,
      fix: 'keep the guest in its pool, or write  backup: daily  in its file',
      accept: `backups@${vmid}`,
    }
  })
}
