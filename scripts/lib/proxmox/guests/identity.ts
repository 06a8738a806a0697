/**
 * Answers "is the guest with this VMID the lab's?" for every command. Pure.
 *
 * A VMID is not enough, because Proxmox VE offers that of a destroyed guest to the next one, which then also gets the same
 * volume names. So the guest must have the lab's name or the recorded one, or a recorded MAC address or UUID.
 */
import type { GuestConfigSetting } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { GuestCreationStatus, LabFacts } from '../../hosts/state/facts.ts'
import { collectGuestRenames, collectStartedRelocations, listDeployedGuests } from '../../hosts/state/guest-edits.ts'
import { indexGuestStates, isBeingCreated, isWritingDisks, type GuestState } from '../../hosts/state/guest-state.ts'
import { haveCommonIdentifier, listIdentifiers } from '../../hosts/state/volume-record.ts'
import { formatGuestLabel, isNamedAs } from '../guest-kinds.ts'

/** A guest as the lab names it, or has named it. */
export type NamedGuest = Pick<OrderedGuest, 'name' | 'vmid' | 'tool'>

export type ExistingGuestStatus = GuestCreationStatus & { readonly node: string; readonly tool: 'pct' | 'qm' }

/**
 * - own: the guest with that VMID is the named one.
 * - other: another guest has the VMID.
 * - absent: no node has a guest with the VMID.
 * - unknown: no node has reported the VMID. Nodes report those that the inspection asks about, and those with a record.
 */
export type GuestIdentity =
  | { readonly kind: 'own' | 'other'; readonly status: ExistingGuestStatus; readonly state: GuestState }
  | { readonly kind: 'absent'; readonly status: GuestCreationStatus; readonly state: GuestState }
  | { readonly kind: 'unknown' }

/** A guest of the lab that is gone, and whose VMID another guest has. */
export interface ReplacedGuest extends NamedGuest {
  readonly other: Pick<ExistingGuestStatus, 'name' | 'node' | 'tool'>
}

export interface GuestIdentities {
  identify(guest: NamedGuest): GuestIdentity
  /** Whether the VMID's record is that of this guest, which has not left the lab since. */
  hasCurrentRecord(guest: NamedGuest): boolean
}

/** The guest need not be in the lab any more. For many guests, use `indexGuestIdentities`. */
export function identifyGuest(facts: LabFacts, guest: NamedGuest): GuestIdentity {
  return indexGuestIdentities(facts).identify(guest)
}

export function indexGuestIdentities(facts: LabFacts): GuestIdentities {
  const states = indexGuestStates(facts)
  const deployed = listDeployedGuests(facts)
  const renames = collectGuestRenames(facts)
  const relocations = collectStartedRelocations(facts)

  // A rename in the lab reaches the record, the manifests and Proxmox VE at different times.
  const isRecordOf = ({ name, vmid }: NamedGuest, { knownAs }: GuestState) =>
    knownAs !== null &&
    (knownAs === name ||
      renames.get(knownAs) === name ||
      deployed.get(vmid)?.some((each) => each.name === name) === true)

  const isOwn = (guest: NamedGuest, status: ExistingGuestStatus, state: GuestState): boolean => {
    const { name, vmid, tool } = guest
    if (status.tool !== tool) return false
    // Identifiers can outlast the record that says whose they are, and a node that gets a guest by hand has no record.
    if (state.knownAs === null) return isNamedAs(status.name, vmid, name)
    if (!isRecordOf(guest, state)) return status.hasRecordedIdentifier !== true && isNamedAs(status.name, vmid, name)

    const oldNames = [...renames].flatMap(([old, next]) => (next === name ? [old] : []))
    const names = [name, ...oldNames, ...(relocations.get(vmid)?.names ?? [])]
    // Until its disks are restored, the guest has no name, or the one in its backup.
    return isRecordedGuest(state) || isWritingDisks(state) || names.some((each) => isNamedAs(status.name, vmid, each))
  }

  return {
    identify(guest) {
      const state = states.get(guest.vmid)
      if (state?.report === undefined) return { kind: 'unknown' }

      const status = state.report
      if (!isExisting(status)) return { kind: 'absent', status, state }
      return { kind: isOwn(guest, status, state) ? 'own' : 'other', status, state }
    },

    hasCurrentRecord(guest) {
      const state = states.get(guest.vmid)
      return state !== undefined && (state.managedAs !== null || state.kind === 'creating') && isRecordOf(guest, state)
    },
  }
}

function isExisting(status: GuestCreationStatus): status is ExistingGuestStatus {
  return status.node !== null && status.tool !== null
}

/** Whether the guest that has the VMID is the one in the VMID's record, whatever the lab now says. */
export function isRecordedGuest(state: GuestState): boolean {
  const { vmid, report, knownAs } = state
  if (report?.node == null || knownAs === null) return false

  // Proxmox VE writes the name only at the end of a creation.
  const { name, lock, isCreating, hasRecordedIdentifier } = report
  const isUnnamed = isBeingCreated(state) && (isCreating || lock === 'create' || lock === 'clone')
  return isUnnamed || hasRecordedIdentifier === true || isNamedAs(name, vmid, knownAs)
}

/** Whether `current` is the configuration of the guest that was restored from a backup with the configuration `saved`. */
export function isRestoredGuest(
  { name, vmid }: NamedGuest,
  current: readonly GuestConfigSetting[],
  saved: readonly GuestConfigSetting[],
): boolean {
  const findName = (config: readonly GuestConfigSetting[]) =>
    config.find(({ key }) => key === 'hostname' || key === 'name')?.value
  const joinIdentifiers = (config: readonly GuestConfigSetting[]) =>
    listIdentifiers(new Map(config.map(({ key, value }) => [key, value]))).join()

  if (findName(current) === findName(saved) || isNamedAs(findName(current), vmid, name)) return true
  return haveCommonIdentifier(joinIdentifiers(current), joinIdentifiers(saved))
}

/** Covers the guests with `create`. The lab knows any other guest only by its VMID. */
export function findReplacedGuests(facts: LabFacts, { guests = {} }: Pick<LabRendering, 'guests'>): ReplacedGuest[] {
  const named = Object.entries(guests).map(([name, { vmid, tool }]) => ({ name, vmid, tool }))
  return selectReplaced(facts, named)
}

/** The same for the guests that the nodes still manage, although their VMID has left the lab. */
export function findReplacedDepartingGuests(facts: LabFacts, { guestOrder = [] }: LabRendering): ReplacedGuest[] {
  const inLab = new Set(guestOrder.map(({ vmid }) => vmid))
  const departing = [...listDeployedGuests(facts)].flatMap(([vmid, [guest]]) =>
    guest === undefined || inLab.has(vmid) ? [] : [{ name: guest.name, tool: guest.tool, vmid }],
  )
  return selectReplaced(facts, departing)
}

function selectReplaced(facts: LabFacts, guests: readonly NamedGuest[]): ReplacedGuest[] {
  if (guests.length === 0) return []
  const identities = indexGuestIdentities(facts)

  return guests.flatMap((guest) => {
    const identity = identities.identify(guest)
    if (identity.kind !== 'other' || !identities.hasCurrentRecord(guest)) return []

    // The recorded guest differs from the lab's only if the lab has changed its type.
    const { status, state } = identity
    if (state.managedAs === null || isRecordedGuest(state)) return []
    return [{ ...guest, other: { name: status.name, node: status.node, tool: status.tool } }]
  })
}

export function describeReplacedGuest({ name, other, ...guest }: ReplacedGuest): { what: string; next: string } {
  const otherName = other.name === null ? 'an unnamed guest' : `"${other.name}"`
  const rename = `${other.tool} set ${guest.vmid} --${other.tool === 'pct' ? 'hostname' : 'name'} ${name}`
  const steps = [
    `delete guests/${name}.yaml, or give ${name} another VMID there to create it again without its data`,
    `to restore ${name} instead, free its VMID first`,
    ...(other.tool === guest.tool ? [`if it is the same guest, run "${rename}" on ${other.node}`] : []),
  ]
  return {
    what: `${name} (${formatGuestLabel(guest)}) no longer exists, and its VMID belongs to ${otherName} on ${other.node}`,
    next: steps.join('; '),
  }
}
