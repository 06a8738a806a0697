/** Renders the vzdump jobs for the guests that set `backup`. */
import type { Lab } from '../../renderer.ts'
import { selectGuestsByNameOrTag } from '../guests/select-guests.ts'
import type { ProxmoxService } from '../schema.ts'
import { createPveConfigSection, type PveConfigSection } from '../config-section.ts'
import { pveStorageType } from '../storage.ts'
import { defaultReplicationRateMBps } from './replication-jobs-and-ha-guests.ts'

export const defaultBackupRetention: NonNullable<NonNullable<ProxmoxService['backups']>['keep']> = { days: 7, weeks: 4 }

/**
 * Returns one job per backup interval. Each node backs up the guests that it currently runs, so a migration needs no
 * change to the jobs (pve-manager 9.2.11, VZDump.pm).
 */
export function renderVzdumpJobs(
  lab: Lab,
  { backups, datacenter, storage = {} }: ProxmoxService,
): readonly PveConfigSection[] {
  if (backups === undefined) return []
  const { at = '02:30', keep = defaultBackupRetention } = backups
  const target = storage[backups.storage]
  const retention = {
    'keep-daily': keep.days,
    'keep-monthly': keep.months,
    'keep-weekly': keep.weeks,
    'keep-yearly': keep.years,
  }
  const prune = Object.entries(retention).flatMap(([key, count]) => (count === undefined ? [] : [`${key}=${count}`]))
  return (['daily', 'weekly'] as const).flatMap((interval) => {
    const guests = selectGuestsByNameOrTag(lab, Object.keys(lab.hosts)).filter(({ guest }) => guest.backup === interval)
    if (guests.length === 0) return []
    const job = createPveConfigSection('vzdump', `quorate-${interval}`, {
      bwlimit: (datacenter?.bandwidth ?? defaultReplicationRateMBps) * 1024,
      // Proxmox Backup Server compresses backups itself.
      compress: target !== undefined && pveStorageType(target) === 'pbs' ? null : 'zstd',
      enabled: 1,
      mode: 'snapshot',
      'prune-backups': prune.join(','),
      // Catches up if a node was off at the scheduled time.
      'repeat-missed': 1,
      schedule: interval === 'daily' ? at : `sun ${at}`,
      storage: backups.storage,
      vmid: guests
        .map(({ guest }) => guest.vmid)
        .toSorted((a, b) => a - b)
        .join(','),
    })
    return [job]
  })
}
