/** Backups of the guests whose files ask for them, as jobs of Proxmox VE. */
import type { Lab } from '../../renderer.ts'
import { guestsOf } from '../guests/guests-of.ts'
import type { ProxmoxService } from '../schema.ts'
import { section, type Section } from '../section.ts'
import { storageType } from '../storage.ts'
import { unsaidBandwidth } from './survivors.ts'

export const defaultRetention: NonNullable<NonNullable<ProxmoxService['backups']>['keep']> = { days: 7, weeks: 4 }

/** One job for each interval. Every node carries out every job for the guests that it has at the time, so nothing changes when one moves (pve-manager 9.2.11, VZDump.pm). */
export function backupJobs(lab: Lab, { backups, datacenter, storage = {} }: ProxmoxService): readonly Section[] {
  if (backups === undefined) return []
  const { at = '02:30', keep = defaultRetention } = backups
  const target = storage[backups.storage]
  const kept = {
    'keep-daily': keep.days,
    'keep-monthly': keep.months,
    'keep-weekly': keep.weeks,
    'keep-yearly': keep.years,
  }
  const prune = Object.entries(kept).flatMap(([key, count]) => (count === undefined ? [] : [`${key}=${count}`]))
  return (['daily', 'weekly'] as const).flatMap((interval) => {
    const guests = guestsOf(lab, Object.keys(lab.hosts)).filter(({ guest }) => guest.backup === interval)
    if (guests.length === 0) return []
    const job = section('vzdump', `quorate-${interval}`, {
      bwlimit: (datacenter?.bandwidth ?? unsaidBandwidth) * 1024,
      // A server for backups does that by itself.
      compress: target !== undefined && storageType(target) === 'pbs' ? null : 'zstd',
      enabled: 1,
      mode: 'snapshot',
      'prune-backups': prune.join(','),
      // Of a node that was off at the time.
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
