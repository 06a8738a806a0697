/** Reads how far the recovery of each guest has got. Pure. */
import type { HostStatusReply } from '../client/inspection.ts'
import { recoveryStates, type RecoveryRecord } from '../client/recovery.ts'
import type { HostFacts, GuestRecovery } from './facts.ts'

export function toGuestRecovery({ vmid, node, json }: HostStatusReply['recovery'][number]): GuestRecovery {
  const record = parseRecord(json)
  const isRestoredByHand = record.state === 'missing' && node !== null
  return { vmid, node, record: isRestoredByHand ? { ...record, state: 'started' } : record }
}

/** A damaged record keeps the guest stopped and out of the backup jobs. */
function parseRecord(json: string): RecoveryRecord {
  try {
    const record = JSON.parse(json) as RecoveryRecord
    return recoveryStates.includes(record.state) ? record : { state: 'stopped' }
  } catch {
    return { state: 'stopped' }
  }
}

/** By VMID. */
export function collectRecoveries(facts: ReadonlyMap<string, HostFacts>): ReadonlyMap<number, GuestRecovery> {
  return new Map([...facts.values()].flatMap(({ recoveries = [] }) => recoveries.map((each) => [each.vmid, each])))
}

export function listVmidsInState(
  facts: ReadonlyMap<string, HostFacts>,
  states: readonly RecoveryRecord['state'][],
): readonly number[] {
  return [...collectRecoveries(facts).values()].flatMap(({ vmid, record }) =>
    states.includes(record.state) ? [vmid] : [],
  )
}

/** In these states, nothing may start the guest or back it up. */
export const unfinishedStates: readonly RecoveryRecord['state'][] = ['missing', 'restoring', 'stopped']
