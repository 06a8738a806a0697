/** Keeps a new file from getting the data of a guest that has left the lab, only because it has the same VMID. Pure. */
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { isInDeployedLab, listDeployedGuests } from '../../hosts/state/guest-edits.ts'
import { indexGuestStates, type GuestState } from '../../hosts/state/guest-state.ts'
import { isNamedAs } from '../guest-kinds.ts'
import { isRecordedGuest } from './identity.ts'

interface TakeoverInput {
  readonly target: LabRendering
  /** The VMIDs of the guests in the commit that last reached all hosts. */
  readonly deployedVmids?: readonly number[]
}

interface Takeover {
  readonly guest: OrderedGuest
  /** The name that the guest with this VMID had in the lab. */
  readonly owner: string
}

/** Also covers the guests of --without, because their nodes would still change them. Throws a FailureError. */
export function refuseTakeovers(facts: LabFacts, input: TakeoverInput): void {
  const takeovers = findTakeovers(facts, input)
  if (takeovers.length === 0) return

  const describe = ({ guest, owner }: Takeover) =>
    `${guest.name} has VMID ${guest.vmid}, which still belongs to ${owner}, a guest that has left the lab with its data`
  const advise = ({ guest: { name }, owner }: Takeover) =>
    `give ${name} the VMID that "quorate next vmid" prints; to take ${owner} over with its data, write  existing: true  under "create" in guests/${name}.yaml, or rename that file to ${owner}.yaml`
  throw refused('guest-conflict', takeovers.map(({ guest }) => guest.name).join(', '), {
    what: takeovers.map(describe).join('; '),
    next: takeovers.map(advise).join('; '),
  })
}

function findTakeovers(facts: LabFacts, { target, deployedVmids = [] }: TakeoverInput): readonly Takeover[] {
  const states = indexGuestStates(facts)
  const configured = listDeployedGuests(facts)

  // The nodes do not record the VMID of a guest without "create", and nothing updates an earlier record of it.
  const isDeployed = ({ name, vmid }: OrderedGuest, { kind }: GuestState) =>
    configured.has(vmid) ||
    (target.guests?.[name] === undefined &&
      (kind === 'managed' || deployedVmids.includes(vmid) || isInDeployedLab(facts, name)))

  const takeovers: Takeover[] = []
  for (const guest of target.guestOrder ?? []) {
    const { name, vmid } = guest
    const state = states.get(vmid)
    if (state === undefined || target.guests?.[name]?.existing === true) continue

    const owner = findOwner(state)
    const hasSameName = owner === name || isNamedAs(state.report?.name, vmid, name)
    if (owner !== null && !hasSameName && !isDeployed(guest, state)) takeovers.push({ guest, owner })
  }
  return takeovers
}

/** The guest whose data the VMID has, or would get from a final backup. One that is being created has none yet. */
function findOwner(state: GuestState): string | null {
  if (state.kind === 'destroying') return state.destruction.record.name
  return state.kind !== 'creating' && isRecordedGuest(state) ? state.knownAs : null
}
