/** Keeps the HA state "ignored", which a maintenance gives the guests that it stops, from counting as drift. Pure. */
import { haResourcesPath } from '../../bundle/guests/withhold-guests.ts'
import type { HostFacts } from './facts.ts'
import type { MaintenanceRecord } from './maintenance-record.ts'
import { listDriftedSettings } from './setting-drift.ts'

/** Returns the VMIDs of the guests that HA may ignore until the maintenance ends. */
export function listIgnoredHaGuests(record: MaintenanceRecord | undefined): readonly number[] {
  const { unmovable = [], dependants = [] } = record ?? {}
  return [
    ...unmovable.map((id) => Number(id.split(':')[1])),
    ...dependants.flatMap(({ vmid, isHa }) => (isHa ? vmid : [])),
  ]
}

export function excuseIgnoredHaGuests(fact: HostFacts): HostFacts {
  const vmids = listIgnoredHaGuests(fact.maintenance)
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
