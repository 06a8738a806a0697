/** Keeps the HA state "ignored", which quorate gives the guests that it stops, from counting as drift. Pure. */
import { haResourcesPath } from '../../bundle/guests/withhold-guests.ts'
import type { HostStatusReply } from '../host/client/inspection.ts'
import type { HostFacts } from './facts.ts'
import type { MaintenanceRecord } from './maintenance-record.ts'
import { listDriftedSettings } from './setting-drift.ts'

type StoppedGuests = Partial<Pick<MaintenanceRecord, 'unmovable' | 'dependants'>>

function listHaVmids({ unmovable = [], dependants = [] }: StoppedGuests = {}): readonly number[] {
  return [
    ...unmovable.map((id) => Number(id.split(':')[1])),
    ...dependants.flatMap(({ vmid, isHa }) => (isHa ? vmid : [])),
  ]
}

/** A damaged record excuses nothing. The command that resumes its work reports the damage. */
export function readIgnoredHaGuests(status: HostStatusReply): readonly number[] {
  try {
    const { turn } = JSON.parse(status['upkeep-open']?.json ?? '{}') as { readonly turn?: StoppedGuests }
    const dependants = JSON.parse(status['stopped-guests']?.json ?? '[]') as MaintenanceRecord['dependants']
    return [...listHaVmids(turn), ...listHaVmids({ dependants })]
  } catch {
    return []
  }
}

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
