/** Renders the vzdump jobs of the lab. */
import { errorFinding, serviceLabPath, setDifference, type Finding, type Lab } from '../../renderer.ts'
import { defaultBackupRetention, defaultBackupTime, findBackupInterval } from '../../shared/model/backup-interval.ts'
import { selectGuestsByNameOrTag } from '../guests/select-guests.ts'
import type { ProxmoxService } from '../schema.ts'
import { createPveConfigSection, type PveConfigSection } from '../config-section.ts'
import { pveStorageType } from '../storage.ts'
import { defaultReplicationRateMBps } from './replication-jobs-and-ha-guests.ts'

/**
 * Returns one job per backup interval. Each node backs up the guests that it currently runs, so a migration needs no
 * change to the jobs (pve-manager 9.2.11, VZDump.pm).
 */
export function renderVzdumpJobs(
  lab: Lab,
  { backups, datacenter, storage = {} }: ProxmoxService,
): readonly PveConfigSection[] {
  if (backups === undefined) return []
  const { at = defaultBackupTime, keep = defaultBackupRetention } = backups
  const target = storage[backups.storage]
  const retention = {
    'keep-all': keep.all === true ? 1 : undefined,
    'keep-daily': keep.days,
    'keep-monthly': keep.months,
    'keep-weekly': keep.weeks,
    'keep-yearly': keep.years,
  }
  const prune = Object.entries(retention).flatMap(([key, count]) => (count === undefined ? [] : [`${key}=${count}`]))
  return (['daily', 'weekly'] as const).flatMap((interval) => {
    const selection = selectJobGuests(lab, backups, interval)
    if (selection === null) return []
    const common = { schedule: interval === 'daily' ? at : `sun ${at}`, storage: backups.storage, ...selection }
    const existing = backups.jobs?.[interval]
    if (existing !== undefined)
      return [
        createPveConfigSection('vzdump', existing, {
          'prune-backups': backups.keep === undefined ? null : prune.join(','),
          ...common,
        }),
      ]
    const job = createPveConfigSection('vzdump', `quorate-${interval}`, {
      bwlimit: (datacenter?.bandwidth ?? defaultReplicationRateMBps) * 1024,
      // Proxmox Backup Server compresses backups itself.
      compress: target !== undefined && pveStorageType(target) === 'pbs' ? null : 'zstd',
      enabled: 1,
      mode: 'snapshot',
      'prune-backups': prune.join(','),
      // Catches up if a node was off at the scheduled time.
      'repeat-missed': 1,
      ...common,
    })
    return [job]
  })
}

/** Proxmox VE rejects keep-all beside a count, and applies the storage's retention to a job that has none. */
export function validateBackupRetention({ backups }: ProxmoxService): readonly Finding[] {
  const { all, ...counts } = backups?.keep ?? {}
  if (all === undefined || all === (Object.keys(counts).length === 0)) return []
  const message = all ? '"all" keeps every backup, so it cannot be combined with a count' : '"keep" has no count'
  const help = 'write  keep: { all: true }  or  keep: { days: 7, weeks: 4 }'
  return [errorFinding('keep-all-or-counts', serviceLabPath('proxmox', 'backups', 'keep', 'all'), message, help)]
}

/** Returns the job's properties that say which guests it covers, or null if there are none. */
function selectJobGuests(
  lab: Lab,
  { all = false, exclude = [] }: NonNullable<ProxmoxService['backups']>,
  interval: 'daily' | 'weekly',
): Readonly<Record<string, string | number | null>> | null {
  const guests = selectGuestsByNameOrTag(lab, Object.keys(lab.hosts))
  const covered = guests.filter((host) => findBackupInterval(lab, host) === interval).map(({ guest }) => guest.vmid)
  const format = (vmids: readonly number[]) => vmids.toSorted((a, b) => a - b).join(',')
  if (!all || interval === 'weekly') return covered.length === 0 ? null : { vmid: format(covered) }
  const known = [...guests.map(({ guest }) => guest.vmid), ...exclude.filter((each) => typeof each === 'number')]
  return { all: 1, exclude: format(setDifference(known, covered)) || null }
}
