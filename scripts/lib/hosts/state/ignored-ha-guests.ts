/** Keeps the HA state "ignored", which quorate gives the guests that it stops, from counting as drift. Pure. */
import { haResourcesPath } from '../../bundle/guests/withhold-guests.ts'
import type { HostFacts } from './facts.ts'
import { listHaVmids, type MaintenanceRecord } from './maintenance-record.ts'
import { listDriftedSettings } from './setting-drift.ts'

/** Returns the VMIDs of the guests that HA may ignore until the unfinished work on any of the hosts has ended. */
export function listIgnoredHaGuests(
  facts: ReadonlyMap<string, HostFacts>,
  maintenance: MaintenanceRecord | undefined,
): readonly number[] {
  return [...listHaVmids(maintenance), ...[...facts.values()].flatMap(({ ignoredHaGuests = [] }) => ignoredHaGuests)]
}

export function excuseIgnoredHaGuests(fact: HostFacts, all: ReadonlyMap<string, HostFacts>): HostFacts {
  const vmids = listIgnoredHaGuests(all, fact.maintenance)
  const edits = vmids.length === 0 ? [] : listDriftedSettings(fact, haResourcesPath)
  const isExcused = edits.every(
    ({ entry, field, actual }) => vmids.includes(Number(entry)) && field === 'state' && actual === 'ignored',
  )
  if (edits.length === 0 || !isExcused) return fact
  const managed = fact.managed.map((file) =>
    file.path === haResourcesPath && file.intact === 'edited' ? { ...file, intact: 'yes' as const } : file,
  )
  return { ...fact, managed }
}
