/** Determines from the cluster's state which guests a deployment still has to create. */
import type { GuestCreationPlan, PerHost } from '../../../../renderers/renderer.ts'
import { formatIncompleteGuestRemoval } from '../../../../renderers/shared/formats/guest-commands.ts'
import type { LabRendering, SshRoute } from '../../bundle/rendering.ts'
import { refused, type FailureError } from '../../failure.ts'
import type { GuestCreationStatus, HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import {
  indexGuestStates,
  isBeingCreated,
  isDestroyed,
  isMissing,
  isRestoreUnfinished,
  listVmidsWhere,
  type GuestState,
  type GuestStates,
} from '../../hosts/state/guest-state.ts'
import type { LabInspection } from '../../hosts/state/survey.ts'
import { unique, filterValues, mapValues } from '../../../../renderers/shared/collections.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { formatGuestLabel } from '../guest-kinds.ts'
import { listDeployedGuests } from '../../hosts/state/guest-edits.ts'
import { indexGuestIdentities, isRecordedGuest, type ReplacedGuest } from './identity.ts'
import { refuseTakeovers } from './takeover.ts'
import {
  findManualPackages,
  identityChangedError,
  isSameIdentity,
  manualPackagesError,
  type IdentityChange,
} from './creation-rules.ts'

/** A guest that the lab can create, with what the cluster reports about it. */
interface DeclaredGuest {
  readonly host: string
  readonly guest: GuestCreationPlan
  /** The report of the guest's node or, if no node has the guest, of any node. Null if no node was queried. */
  readonly fact: GuestCreationStatus | null
  readonly state: GuestState | undefined
  /** Another guest has its VMID. */
  readonly isOther: boolean
  /** The record in `fact` is its own, and it has not left the lab since. */
  readonly hasRecord: boolean
}

export interface ExistenceInput {
  readonly target: LabRendering
  /** The hosts that are excluded from the run. */
  readonly without: readonly string[]
  /** The SSH routes of the hosts before this run. */
  readonly previousRoutes: PerHost<SshRoute>
  /** The VMIDs of the guests in the commit that last reached all hosts. */
  readonly deployedVmids?: readonly number[]
  /** There is such a commit, but this clone does not know which. */
  readonly isCommitUnknown: boolean
  readonly createEmpty?: readonly string[]
  /** The destroyed guests that the run brings back. Until then, they count as uncreated. */
  readonly returning?: readonly string[]
  /** The guests whose VMIDs others have taken. The facts no longer show those others. */
  readonly replaced?: Readonly<Record<'inLab' | 'departing', readonly ReplacedGuest[]>> | undefined
}

/**
 * Returns the survey with each guest that is yet to be created listed as an empty host, instead of as unreachable.
 * Throws a FailureError (exit 4) if:
 * - a guest that once existed is gone
 * - a guest's VMID belongs to another guest, or to one that has left the lab
 * - a guest is half created, or its existence is unknown
 */
export function addUncreatedGuests(survey: LabInspection, input: ExistenceInput): LabInspection {
  const { returning = [] } = input
  const all = declaredGuests(survey.facts, input)
  const declared = all.filter(({ host }) => !returning.includes(host))
  const undetermined = declared.filter(
    ({ host, guest, fact }) => fact === null && survey.facts.has(guest.node) && !survey.facts.has(host),
  )
  if (undetermined.length > 0) throw existenceUnknownError(undetermined)
  refuseTakeovers(survey.facts, input)

  const states = indexGuestStates(survey.facts)
  const identities = findPreviousIdentities(survey.facts, input)
  const changed = all.filter((each) => hasChangedIdentity(each, identities[each.host], states, survey.facts, input))
  if (changed.length > 0) throw identityChangedError(changed.map((each) => describeIdentityChange(each, identities)))
  const deployedVmids = new Set(listDeployedVmids(declared, input))
  const lost = declared.filter((each) => isLost(each, input, deployedVmids))
  const uncreatable = lost.filter(({ guest }) => guest.existing === true)
  if (uncreatable.length > 0) throw missingExistingGuestsError(uncreatable)
  if (lost.length > 0) throw lostGuestsError(lost)
  const conflicting = declared.filter(isVmidTaken)
  if (conflicting.length > 0) throw vmidTakenError(conflicting)
  const halfCreated = declared.filter(isHalfCreated)
  if (halfCreated.length > 0) throw halfCreatedError(halfCreated)
  const uncreated = declared.filter(({ fact, state }) => fact?.node === null || state?.kind === 'creating')
  if (uncreated.length + returning.length === 0) return survey
  refuseManualPackages(uncreated, input.target)
  const names = new Set([...uncreated.map(({ host }) => host), ...returning])
  const withoutUncreated = <T>(map: ReadonlyMap<string, T>) => new Map([...map].filter(([host]) => !names.has(host)))
  const facts = new Map(survey.facts)
  for (const host of names) facts.set(host, emptyHostFacts(input.target, host))
  return {
    facts: new Map([...facts].toSorted(([a], [b]) => (a < b ? -1 : 1))),
    unreachable: withoutUncreated(survey.unreachable),
    reachableErrors: withoutUncreated(survey.reachableErrors),
  }
}

/** The guests that need not be created or started, whether or not anything has been deployed to them. */
export function listExistingGuests(facts: LabFacts, { guests = {} }: LabRendering): readonly string[] {
  const vmids = new Set(listVmidsWhere(facts, ({ kind, report }) => report?.node != null && kind !== 'creating'))
  return Object.keys(filterValues(guests, ({ vmid }) => vmids.has(vmid)))
}

function declaredGuests(facts: LabFacts, { target, without, replaced }: ExistenceInput): readonly DeclaredGuest[] {
  const identities = indexGuestIdentities(facts)
  const excluded = [...without, ...(replaced?.inLab ?? []).map(({ name }) => name)]
  const included = Object.entries(target.guests ?? {}).filter(([host]) => !excluded.includes(host))

  return included.map(([host, guest]) => {
    const named = { name: host, vmid: guest.vmid, tool: guest.tool }
    const identity = identities.identify(named)
    const { status: fact = null, state } = identity.kind === 'unknown' ? {} : identity
    return {
      host,
      guest,
      fact,
      state,
      isOther: identity.kind === 'other',
      hasRecord: identities.hasCurrentRecord(named),
    }
  })
}

/** A node reports no guests while its /etc/pve is not mounted. */
function existenceUnknownError(undetermined: readonly DeclaredGuest[]): FailureError {
  const nodes = unique(undetermined.map(({ guest }) => guest.node)).join(', ')
  const names = undetermined.map(({ host }) => host).join(', ')
  return refused('pmxcfs-unavailable', nodes, {
    what: `${names} cannot be reached and may not exist; quorate cannot check, because /etc/pve is not mounted on ${nodes}`,
    next: `on ${nodes}: systemctl status pve-cluster; once the service is running, deploy again`,
  })
}

type VmidAndType = SshRoute['guest']

/** The VMID and type of each guest before this run. What the nodes still manage counts more than git's history. */
function findPreviousIdentities(facts: LabFacts, { target, previousRoutes }: ExistenceInput): PerHost<VmidAndType> {
  const identities = { ...mapValues(previousRoutes, ({ guest }) => guest) }
  const inLab = new Set([...Object.values(target.guests ?? {}), ...(target.guestOrder ?? [])].map(({ vmid }) => vmid))
  const existing = new Set(listVmidsWhere(facts, ({ report }) => report?.node != null))

  for (const [vmid, deployed] of listDeployedGuests(facts))
    if (existing.has(vmid) && !inLab.has(vmid)) for (const { name, tool } of deployed) identities[name] = { vmid, tool }
  return identities
}

/** Whether the lab changes the guest's VMID or type. Either change would create a second guest next to the old one. */
function hasChangedIdentity(
  declared: DeclaredGuest,
  previous: VmidAndType,
  states: GuestStates,
  facts: LabFacts,
  input: ExistenceInput,
): boolean {
  const { host, guest, fact, state } = declared
  if (state !== undefined && isRecordedGuest(state) && fact?.tool !== guest.tool) return true
  if (previous === undefined || isSameIdentity(previous, guest)) return false

  const old = states.get(previous.vmid)
  if (old !== undefined && (isDestroyed(old) || (old.kind === 'destroying' && old.node === null))) return false
  if (input.replaced?.departing.some(({ vmid }) => vmid === previous.vmid) === true)
    return facts.get(host)?.manifest != null

  // If an earlier run ended before it created the guest, the lab may still change the VMID and the type.
  // A refused commit may have given it the VMID of a guest of the other type.
  const isOwn = old !== undefined && (old.report?.tool ?? previous.tool) === previous.tool
  return input.without.length > 0 || facts.has(host) || (isOwn && wasCreated(old))
}

function wasCreated(state: GuestState): boolean {
  const isGoneAfterRollback = state.kind === 'creating' && state.isRolledBack && state.node === null
  return isRecordedGuest(state) || isMissing(state) || isGoneAfterRollback
}

function describeIdentityChange(
  { host, guest, fact }: DeclaredGuest,
  identities: PerHost<VmidAndType>,
): IdentityChange {
  return { host, previous: identities[host] ?? { vmid: guest.vmid, tool: fact?.tool ?? guest.tool }, next: guest }
}

/**
 * If the deployed commit is unknown, the previous lab is the best guess. It matters only for guests that were created by
 * hand, because the cluster has a record of the others. The hosts' commits cannot replace the guess, because no host
 * records a commit that only adds a guest without files.
 */
function listDeployedVmids(declared: readonly DeclaredGuest[], input: ExistenceInput): readonly number[] {
  if (!input.isCommitUnknown) return input.deployedVmids ?? []
  const handMade = filterValues(input.previousRoutes, ({ guest }) => guest === undefined)
  const guessed = declared.filter(({ host }) => Object.hasOwn(handMade, host)).map(({ guest }) => guest.vmid)
  return [...(input.deployedVmids ?? []), ...guessed]
}

/**
 * A missing guest is lost if it once existed. Either the cluster or git has a record of it, or its file says so. The
 * record of a guest that has left the lab does not count.
 */
function isLost(declared: DeclaredGuest, input: ExistenceInput, deployedVmids: ReadonlySet<number>): boolean {
  const { host, guest, fact, state, hasRecord } = declared
  if (state === undefined || fact?.node !== null) return false
  if (guest.existing === true) return true
  if (input.createEmpty?.includes(host) === true) return false
  if (state.kind === 'creating') return false
  return hasRecord || isRestoreUnfinished(state) || deployedVmids.has(guest.vmid)
}

function missingExistingGuestsError(missing: readonly DeclaredGuest[]): FailureError {
  const hosts = missing.map(({ host }) => host)
  const describe = ({ host, guest }: DeclaredGuest) =>
    `${host} has "existing: true", but no node has ${formatGuestLabel(guest)}`
  const restore = adviseOnLostGuests(hosts, { canCreate: false })
  return refused('guest-missing', hosts.join(', '), {
    what: `${missing.map(describe).join('; ')}, and quorate never creates such a guest`,
    next: `check "vmid" and "type", or replace "existing" with a source to create it from; if it was lost, ${restore}`,
  })
}

function lostGuestsError(lost: readonly DeclaredGuest[]): FailureError {
  const names = lost.map(({ host }) => host).join(', ')
  return refused('guest-missing', names, {
    what: `${lost.map(({ host, guest }) => `${host} (${formatGuestLabel(guest)})`).join(', ')} no longer ${inflect(lost, 'exists', 'exist')} on any node, and quorate does not replace a lost guest with an empty one`,
    next: adviseOnLostGuests(lost.map(({ host }) => host)),
  })
}

/** The next step for guests that are lost, or may be. */
export function adviseOnLostGuests(names: readonly string[], { canCreate = true } = {}): string {
  const guests = names.join(' ')
  const restore = `run "quorate restore ${guests}", or "quorate rebuild" if all nodes were reinstalled`
  if (!canCreate) return restore
  return `${restore}; to start again without the data, run "quorate deploy --apply --create-empty ${guests}"`
}

/** A file with the VMID of a recorded guest renames that guest, as far as `refuseTakeovers` allows. */
function isVmidTaken({ state, isOther }: DeclaredGuest): boolean {
  return isOther && state !== undefined && !isRecordedGuest(state)
}

function vmidTakenError(conflicting: readonly DeclaredGuest[]): FailureError {
  const names = conflicting.map(({ host }) => host).join(', ')
  const messages = conflicting.map(
    ({ host, guest, fact }) =>
      `${host} should be ${formatGuestLabel(guest)}, but that VMID belongs to ${fact?.name == null ? 'an unnamed guest' : `"${fact.name}"`} on ${fact?.node}`,
  )
  return refused('guest-conflict', names, {
    what: messages.join('; '),
    next: `give ${names} another VMID in guests/${conflicting[0]?.host}.yaml (quorate next vmid), or, if it is the same guest, rename it on its node to match the lab`,
  })
}

function isHalfCreated({ fact, state }: DeclaredGuest): boolean {
  return (fact?.lock === 'create' || fact?.lock === 'clone') && isBeingCreated(state) && !fact.isCreating
}

function halfCreatedError(halfCreated: readonly DeclaredGuest[]): FailureError {
  const names = halfCreated.map(({ host }) => host).join(', ')
  const commands = halfCreated.map(
    ({ guest, fact }) => `on ${fact?.node}: ${formatIncompleteGuestRemoval(guest, guest.clone !== undefined)}`,
  )
  return refused('guest-half-created', names, {
    what: `the creation of ${names} is incomplete, because the node went down in the middle of it`,
    next: `remove the incomplete guest, which has never been used, and all disks with its VMID, ${commands.join('; ')}; then deploy again`,
  })
}

function refuseManualPackages(uncreated: readonly DeclaredGuest[], target: LabRendering): void {
  const needing = uncreated.flatMap(({ host }) => findManualPackages(target, host) ?? [])
  if (needing.length > 0) throw manualPackagesError(needing)
}

/** Returns the facts to assume for a guest that does not exist yet. */
function emptyHostFacts({ hosts }: LabRendering, host: string): HostFacts {
  const bundle = hosts[host]
  const paths = bundle?.parts.flatMap(({ files }) => files.map(({ path }) => path)) ?? []
  return {
    host,
    root: '/',
    clock: { uptimeSeconds: 0, boot: '' },
    fence: 0,
    lease: null,
    manifest: null,
    deployed: null,
    generations: [],
    freeKib: Infinity,
    debian: bundle?.debian === undefined ? '' : String(bundle.debian),
    hasPendingNetworkChange: false,
    ha: 'none',
    canDisarm: false,
    pve: null,
    managed: [],
    paths: Object.fromEntries(paths.map((path) => [path, { kind: 'absent' }])),
    texts: {},
    missing: [],
    serials: {},
    keys: {},
    isUncreated: true,
  }
}
