/** Reads the records of destroyed guests, and says which guests a lab wants back. Pure. */
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { destructionStates, type DestructionRecord, type ReportedDestruction } from '../client/destructions.ts'
import type { HostStatusReply } from '../client/inspection.ts'
import type { HostFacts, LabFacts } from '../state/facts.ts'

export interface GuestDestruction extends ReportedDestruction {
  /** A node that has reported the record. */
  readonly recordedOn: string
  /** Whether a restore of the final backup has begun, and has not started the guest yet. */
  readonly isBeingRestored: boolean
}

export function toReportedDestruction(reply: HostStatusReply['destruction'][number]): ReportedDestruction {
  const { vmid, node, name, marker, json } = reply
  const record = parseDestructionRecord(json)
  const isManagedAgain = record.state === 'destroyed' && node !== null && marker !== null && marker !== 'making'
  return { vmid, node, currentName: name, isManagedAgain, record }
}

/** With a damaged record, no guest is destroyed or restored. */
function parseDestructionRecord(json: string): DestructionRecord {
  try {
    const record = JSON.parse(json) as DestructionRecord
    const { state, name, tool, at, backup, earlierBackups = [] } = record
    const words = [name, at, ...(backup === undefined ? [] : [backup]), ...earlierBackups]
    const areWordsSafe = words.every((word) => typeof word === 'string' && /^\w[\w.:/@+=-]*$/.test(word))
    if (destructionStates.includes(state) && ['pct', 'qm'].includes(tool) && areWordsSafe) return record
  } catch {
    // Falls through.
  }
  return { state: 'destroyed', name: '', tool: 'pct', at: '' }
}

/** By VMID. */
export function collectDestructions(facts: LabFacts): ReadonlyMap<number, GuestDestruction> {
  const all = new Map<number, GuestDestruction>()
  for (const fact of facts.values())
    for (const each of fact.destructions ?? [])
      all.set(each.vmid, { ...each, recordedOn: fact.host, isBeingRestored: isBeingRestored(fact, each) })
  return all
}

function isBeingRestored({ recoveries = [] }: HostFacts, { vmid, record }: ReportedDestruction): boolean {
  const recovery = recoveries.find((each) => each.vmid === vmid)?.record
  if (recovery?.backup === undefined || recovery.backup !== record.backup) return false
  return recovery.state === 'restoring' || recovery.state === 'stopped'
}

export function isUnfinishedDestruction({ record }: Pick<GuestDestruction, 'record'>): boolean {
  return record.state === 'stopping' || record.state === 'removing'
}

/** Whether the guest was destroyed, and quorate has not brought it back. It may have been restored by hand. */
export function isDestroyed({ record, isManagedAgain }: GuestDestruction): boolean {
  return record.state === 'destroyed' && !isManagedAgain
}

/** By then, the nodes' logs are long enough to judge the risk again. */
const riskMemoryMs = 14 * 24 * 3_600_000

/**
 * The destruction of the last HA guest turns HA off. The lab need not accept its risk again when that guest comes back,
 * with its old VMID or a new one.
 */
export function listRisksOfReturningGuests(facts: LabFacts, { hosts }: LabRendering, now: number): readonly string[] {
  return [...collectDestructions(facts).values()].flatMap(({ record: { name, at, risks = [] } }) =>
    Object.hasOwn(hosts, name) && now - Date.parse(at) < riskMemoryMs ? risks : [],
  )
}

/** A guest of the lab whose VMID has a record of its own destruction. */
export interface FormerlyDestroyedGuest {
  readonly guest: OrderedGuest
  readonly destruction: GuestDestruction
}

/** An unfinished destruction counts under any name, because its guest may only have to be started. */
export function listFormerlyDestroyedGuests(facts: LabFacts, target: LabRendering): readonly FormerlyDestroyedGuest[] {
  const destructions = collectDestructions(facts)
  if (destructions.size === 0) return []

  return (target.guestOrder ?? []).flatMap((guest) => {
    const destruction = destructions.get(guest.vmid)
    if (destruction === undefined || destruction.record.tool !== guest.tool) return []
    return destruction.record.name === guest.name || isUnfinishedDestruction(destruction) ? { guest, destruction } : []
  })
}

interface ReturnRequest {
  readonly target: LabRendering
  readonly createEmpty?: readonly string[]
}

/** The guests that a deployment must restore, or start again, before it can plan their files. */
export function listReturningGuests(facts: LabFacts, request: ReturnRequest): readonly FormerlyDestroyedGuest[] {
  return listFormerlyDestroyedGuests(facts, request.target).filter(({ guest, destruction }) => {
    if (isUnfinishedDestruction(destruction) || destruction.isBeingRestored) return true
    const isGone = isDestroyed(destruction) && destruction.node === null
    return isGone && destruction.record.backup !== undefined && request.createEmpty?.includes(guest.name) !== true
  })
}

/** The guests of --create-empty, and those that were destroyed without a backup, which the review has announced. */
export function listGuestsToCreateEmpty(
  facts: LabFacts,
  { target, createEmpty = [] }: ReturnRequest,
): readonly string[] {
  const waived = listFormerlyDestroyedGuests(facts, target).filter(
    ({ destruction }) =>
      destruction.record.backup === undefined && (isDestroyed(destruction) || destruction.record.state === 'removing'),
  )
  return [...createEmpty, ...waived.map(({ guest }) => guest.name).filter((name) => !createEmpty.includes(name))]
}
