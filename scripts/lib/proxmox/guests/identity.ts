/**
 * Answers "is the guest with this VMID the lab's?" for every command. Pure.
 *
 * A VMID is not enough, because Proxmox VE offers that of a destroyed guest to the next one, which then also gets the same
 * volume names. So the guest must have the lab's name or the recorded one, or a recorded MAC address or UUID.
 */
import type { GuestConfigSetting } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { collectRecoveries } from '../../hosts/open-work/list.ts'
import type { GuestCreationStatus, LabFacts } from '../../hosts/state/facts.ts'
import { collectGuestRenames, collectStartedRelocations, listDeployedGuests } from '../../hosts/state/guest-edits.ts'
import { haveCommonIdentifier, listIdentifiers } from '../../hosts/state/volume-record.ts'
import { groupByKey } from '../../../../renderers/shared/collections.ts'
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
  | { readonly kind: 'own' | 'other'; readonly status: ExistingGuestStatus }
  | { readonly kind: 'absent'; readonly status: GuestCreationStatus }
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
  const reported = groupByKey(listReportedGuests(facts), ({ vmid }) => vmid)
  const deployed = listDeployedGuests(facts)
  const renames = collectGuestRenames(facts)
  const relocations = collectStartedRelocations(facts)
  const recoveries = collectRecoveries(facts)

  // A rename in the lab reaches the record, the manifests and Proxmox VE at different times.
  const isRecordOf = ({ name, vmid }: NamedGuest, { recordedName }: GuestCreationStatus) =>
    recordedName !== null &&
    (recordedName === name ||
      renames.get(recordedName) === name ||
      deployed.get(vmid)?.some((each) => each.name === name) === true)

  const isOwn = (guest: NamedGuest, status: ExistingGuestStatus): boolean => {
    const { name, vmid, tool } = guest
    if (status.tool !== tool) return false
    // Identifiers can outlast the record that says whose they are, and a node that gets a guest by hand has no record.
    if (status.recordedName === null) return isNamedAs(status.name, vmid, name)
    if (!isRecordOf(guest, status)) return status.hasRecordedIdentifier !== true && isNamedAs(status.name, vmid, name)

    const oldNames = [...renames].flatMap(([old, next]) => (next === name ? [old] : []))
    const names = [name, ...oldNames, ...(relocations.get(vmid)?.names ?? [])]
    // Until a restore has finished, the guest has no name, or the one in its backup.
    const isBeingRestored = recoveries.get(vmid)?.record.state === 'restoring'
    return isRecordedGuest(status) || isBeingRestored || names.some((each) => isNamedAs(status.name, vmid, each))
  }

  return {
    identify(guest) {
      const status = selectReport(guest, reported.get(guest.vmid) ?? [])
      if (status === undefined) return { kind: 'unknown' }
      if (!isExisting(status)) return { kind: 'absent', status }
      return { kind: isOwn(guest, status) ? 'own' : 'other', status }
    },

    hasCurrentRecord(guest) {
      const status = selectReport(guest, reported.get(guest.vmid) ?? [])
      return status !== undefined && status.recordedState !== 'released' && isRecordOf(guest, status)
    },
  }
}

export function listReportedGuests(facts: LabFacts): readonly GuestCreationStatus[] {
  return [...facts.values()].flatMap(({ guests = [] }) => guests)
}

/** Without a cluster, each node has its own VMIDs, and only the node that created a guest has its record. */
function selectReport({ name }: NamedGuest, reports: readonly GuestCreationStatus[]): GuestCreationStatus | undefined {
  return (
    reports.find(({ isCreating }) => isCreating) ??
    reports.find(({ node, recordedName }) => node !== null && recordedName !== null) ??
    reports.find(({ node }) => node !== null) ??
    reports.find(({ recordedName }) => recordedName === name) ??
    reports[0]
  )
}

function isExisting(status: GuestCreationStatus): status is ExistingGuestStatus {
  return status.node !== null && status.tool !== null
}

/** Whether the guest that has the VMID is the one in the VMID's record, whatever the lab now says. */
export function isRecordedGuest(status: GuestCreationStatus): boolean {
  const { vmid, node, name, lock, recordedName, recordedState } = status
  if (node === null || recordedName === null) return false

  // Proxmox VE writes the name only at the end of a creation.
  const isBeingCreated = recordedState === 'making' && (status.isCreating || lock === 'create' || lock === 'clone')
  return isBeingCreated || status.hasRecordedIdentifier === true || isNamedAs(name, vmid, recordedName)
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
    const { status } = identity
    if (status.recordedState !== 'made' || isRecordedGuest(status)) return []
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
