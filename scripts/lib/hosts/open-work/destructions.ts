/** Parses the records of destroyed guests, and says which guests a lab wants back. Pure. */
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { destructionStates, type DestructionRecord, type ReportedDestruction } from '../client/destructions.ts'
import type { HostStatusReply } from '../client/inspection.ts'
import type { LabFacts } from '../state/facts.ts'
import { indexGuestStates, isDestroyed, type GuestDestruction, type GuestState } from '../state/guest-state.ts'

export function toReportedDestruction(reply: HostStatusReply['destruction'][number]): ReportedDestruction {
  const { vmid, node, name, marker, json } = reply
  const record = parseDestructionRecord(json)
  const isManagedAgain = marker !== null && marker !== 'making'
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

/** A guest of the lab whose VMID has a record of its own destruction. */
export interface FormerlyDestroyedGuest {
  readonly guest: OrderedGuest
  readonly state: GuestState
  readonly destruction: GuestDestruction
}

/** An unfinished destruction counts under any name, because a file with "existing" may take its guest over. */
export function listFormerlyDestroyedGuests(facts: LabFacts, target: LabRendering): readonly FormerlyDestroyedGuest[] {
  const states = indexGuestStates(facts)

  return (target.guestOrder ?? []).flatMap((guest) => {
    const state = states.get(guest.vmid)
    if (state?.destruction?.record.tool !== guest.tool) return []

    const { destruction } = state
    return destruction.record.name === guest.name || state.kind === 'destroying' ? { guest, state, destruction } : []
  })
}

interface ReturnRequest {
  readonly target: LabRendering
  readonly createEmpty?: readonly string[]
}

/** The guests that a deployment must restore, or start again, before it can plan their files. */
export function listReturningGuests(facts: LabFacts, request: ReturnRequest): readonly FormerlyDestroyedGuest[] {
  return listFormerlyDestroyedGuests(facts, request.target).filter(({ guest, state, destruction }) => {
    if (state.kind === 'destroying' || state.kind === 'returning') return true
    const isEmptyWanted = request.createEmpty?.includes(guest.name) === true
    return isDestroyed(state) && destruction.record.backup !== undefined && !isEmptyWanted
  })
}

/** The guests of --create-empty, and those that were destroyed without a backup, which the review has announced. */
export function listGuestsToCreateEmpty(
  facts: LabFacts,
  { target, createEmpty = [] }: ReturnRequest,
): readonly string[] {
  const waived = listFormerlyDestroyedGuests(facts, target).filter(
    ({ destruction: { stage, record } }) =>
      record.backup === undefined && (stage === 'destroyed' || stage === 'removing'),
  )
  return [...createEmpty, ...waived.map(({ guest }) => guest.name).filter((name) => !createEmpty.includes(name))]
}

/** The record for a guest that is back in the lab and in its backup job. Null if the stored one says that already. */
export function closeDestructionRecord({ record }: GuestDestruction): DestructionRecord | null {
  const isClosed = record.state === 'returned' && (record.pruning ?? []).length === 0
  return isClosed ? null : { ...record, state: 'returned', pruning: [] }
}
