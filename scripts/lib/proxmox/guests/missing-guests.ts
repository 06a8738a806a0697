/** Determines from the cluster's state which guests a deployment still has to create. */
import type { GuestCreationPlan, PerHost } from '../../../../renderers/renderer.ts'
import { formatIncompleteGuestRemoval } from '../../../../renderers/shared/formats/guest-commands.ts'
import type { LabRendering, SshRoute } from '../../bundle/rendering.ts'
import { refused, type FailureError } from '../../failure.ts'
import type { GuestCreationStatus } from '../../hosts/state/guest-facts.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import { listVmidsInState, unfinishedStates } from '../../hosts/open-work/list.ts'
import type { HostInspectionResults } from '../../hosts/state/survey.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { adviseOnLostGuests } from './recovery-advice.ts'

/** A guest that the lab can create, with what the cluster reports about it. */
interface DeclaredGuest {
  readonly host: string
  readonly guest: GuestCreationPlan
  /**
   * What the guest's node reports about the guest. If no node has the guest, any node's report is used. Null if no node
   * was queried.
   */
  readonly fact: GuestCreationStatus | null
}

export interface GuestExistenceCheckInput {
  readonly target: LabRendering
  /** The hosts that are excluded from the run. */
  readonly without: readonly string[]
  /** The SSH routes of the hosts before this run. */
  readonly previousRoutes: PerHost<SshRoute>
  /** The VMIDs of the guests in the commit that last reached all hosts. */
  readonly deployedVmids?: readonly number[]
  readonly createEmpty?: readonly string[]
}

/**
 * Returns the survey with each guest that is yet to be created listed as an empty host, instead of as unreachable.
 * Throws a FailureError (exit 4) if:
 * - a guest that once existed is gone
 * - a guest's VMID belongs to another guest
 * - a guest is half created, or its existence is unknown
 */
export function addUncreatedGuestsToHostSurvey(
  survey: HostInspectionResults,
  input: GuestExistenceCheckInput,
): HostInspectionResults {
  const declared = declaredGuests(survey, input)
  const undetermined = declared.filter(
    ({ host, guest, fact }) => fact === null && survey.facts.has(guest.node) && !survey.facts.has(host),
  )
  if (undetermined.length > 0) throw existenceUnknownError(undetermined)
  const changed = declared.filter((each) => hasChangedIdentity(each, survey, input))
  if (changed.length > 0) throw identityChangedError(changed, input.previousRoutes)
  const existedBefore = new Set([...(input.deployedVmids ?? []), ...listVmidsInState(survey.facts, unfinishedStates)])
  const lost = declared.filter((each) => isLost(each, input, existedBefore))
  const uncreatable = lost.filter(({ guest }) => guest.existing === true)
  if (uncreatable.length > 0) throw missingExistingGuestsError(uncreatable)
  if (lost.length > 0) throw lostGuestsError(lost)
  const conflicting = declared.filter(isVmidTaken)
  if (conflicting.length > 0) throw vmidTakenError(conflicting)
  const halfCreated = declared.filter(
    ({ fact }) =>
      (fact?.lock === 'create' || fact?.lock === 'clone') && fact.recordedState === 'making' && !fact.isCreating,
  )
  if (halfCreated.length > 0) throw halfCreatedError(halfCreated)
  const uncreated = declared.filter(({ fact }) => fact !== null && (fact.node === null || isCreationUnfinished(fact)))
  if (uncreated.length === 0) return survey
  refuseManualPackages(uncreated, input.target)
  const names = new Set(uncreated.map(({ host }) => host))
  const withoutUncreated = <T>(map: ReadonlyMap<string, T>) => new Map([...map].filter(([host]) => !names.has(host)))
  const facts = [
    ...withoutUncreated(survey.facts),
    ...uncreated.map(({ host }) => [host, emptyHostFacts(input.target, host)] as const),
  ]
  return {
    facts: new Map(facts.toSorted(([a], [b]) => (a < b ? -1 : 1))),
    unreachable: withoutUncreated(survey.unreachable),
    reachableErrors: withoutUncreated(survey.reachableErrors),
  }
}

function declaredGuests(
  { facts }: HostInspectionResults,
  { target, without }: GuestExistenceCheckInput,
): readonly DeclaredGuest[] {
  const reported = [...facts.values()].flatMap(({ guests = [] }) => guests)
  return Object.entries(target.guests ?? {}).flatMap(([host, guest]) => {
    if (without.includes(host)) return []
    const matching = reported.filter(({ vmid }) => vmid === guest.vmid)
    const fact =
      matching.find(({ isCreating }) => isCreating) ??
      matching.find(({ node }) => node !== null) ??
      // Without a cluster, only the node that created the guest has its record.
      matching.find(({ recordedName }) => recordedName === host) ??
      matching[0] ??
      null
    return [{ host, guest, fact }]
  })
}

export function isCreationUnfinished({ recordedState }: GuestCreationStatus): boolean {
  return recordedState === 'making' || recordedState === 'stopped'
}

/**
 * A missing guest is lost if it once existed. Either the cluster or git has a record of it, or the previous lab listed it
 * as a guest that was created by hand, or its file says that it exists.
 */
function isLost(
  { host, guest, fact }: DeclaredGuest,
  { previousRoutes, createEmpty = [] }: GuestExistenceCheckInput,
  existedBefore: ReadonlySet<number>,
): boolean {
  if (fact === null || fact.node !== null) return false
  if (guest.existing === true) return true
  const wasCreatedByHand = previousRoutes[host] !== undefined && previousRoutes[host].guest === undefined
  const existed =
    fact.recordedState === 'made' ||
    (fact.recordedState === null && (wasCreatedByHand || existedBefore.has(guest.vmid)))
  return existed && !createEmpty.includes(host)
}

/** Whether the lab changes the guest's VMID or type. Either change would create a second guest next to the old one. */
function hasChangedIdentity(
  { host, guest, fact }: DeclaredGuest,
  survey: HostInspectionResults,
  { previousRoutes, without }: GuestExistenceCheckInput,
): boolean {
  const previous = previousRoutes[host]?.guest
  const differs = previous !== undefined && (previous.vmid !== guest.vmid || previous.tool !== guest.tool)
  const isOther = differs && (without.length > 0 || !wasNeverCreated(host, previous.vmid, survey))
  return isOther || (fact?.tool != null && fact.recordedState !== null && fact.tool !== guest.tool)
}

/** True if an earlier run ended before it created the guest. The lab may then still change the VMID and the type. */
function wasNeverCreated(host: string, vmid: number, { facts }: HostInspectionResults): boolean {
  const guests = [...facts.values()].flatMap((each) => each.guests ?? [])
  const wasCreated = ({ recordedState, node }: GuestCreationStatus) =>
    recordedState !== null && (recordedState !== 'making' || node !== null)
  return !facts.has(host) && !guests.some((fact) => fact.vmid === vmid && wasCreated(fact))
}

function identityChangedError(changed: readonly DeclaredGuest[], previousRoutes: PerHost<SshRoute>): FailureError {
  const messages = changed.map(({ host, guest, fact }) => {
    const previous = previousRoutes[host]?.guest ?? { vmid: guest.vmid, tool: fact?.tool ?? guest.tool }
    return `${host} is ${formatGuestLabel(previous)} and cannot be changed to ${formatGuestLabel(guest)}`
  })
  const names = changed.map(({ host }) => host).join(', ')
  return refused('guest-conflict', names, {
    what: messages.join('; '),
    next: 'restore the previous VMID and type, or use a different name to create a new guest alongside the old one',
  })
}

/**
 * Compares names only for guests that have no creation record, because a guest that quorate created may have been
 * renamed since.
 */
function isVmidTaken({ host, fact }: DeclaredGuest): boolean {
  if (fact === null || fact.node === null || fact.recordedState !== null) return false
  return !isNamedAs(fact.name, fact.vmid, host)
}

/** Whether an import could call the guest `labName`: by the first label of its name, with its VMID if that is taken. */
export function isNamedAs(name: string | null | undefined, vmid: number, labName: string): boolean {
  const label = name?.split('.')[0]?.toLowerCase() ?? `guest-${vmid}`
  return labName === label || labName === `${label}-${vmid}`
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

function missingExistingGuestsError(missing: readonly DeclaredGuest[]): FailureError {
  const messages = missing.map(
    ({ host, guest }) => `${host} has "existing: true", but no node has ${formatGuestLabel(guest)}`,
  )
  const restore = adviseOnLostGuests(
    missing.map(({ host }) => host),
    { canCreate: false },
  )
  return refused('guest-missing', missing.map(({ host }) => host).join(', '), {
    what: `${messages.join('; ')}, and quorate never creates such a guest`,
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

/**
 * Returns the guests that exist on a node and need not be created or started, whether or not anything has been deployed
 * to them.
 */
export function listExistingGuests(facts: LabFacts, { guests = {} }: LabRendering): readonly string[] {
  const all = [...facts.values()].flatMap((each) => each.guests ?? [])
  const vmids = new Set(all.filter((fact) => fact.node !== null && !isCreationUnfinished(fact)).map(({ vmid }) => vmid))
  return Object.entries(guests).flatMap(([host, { vmid }]) => (vmids.has(vmid) ? [host] : []))
}

function vmidTakenError(conflicting: readonly DeclaredGuest[]): FailureError {
  const names = conflicting.map(({ host }) => host).join(', ')
  const messages = conflicting.map(
    ({ host, guest, fact }) =>
      `${host} should be ${formatGuestLabel(guest)}, but that VMID belongs to ${fact?.name === undefined || fact.name === null ? 'an unnamed guest' : `"${fact.name}"`} on ${fact?.node}`,
  )
  return refused('guest-conflict', names, {
    what: messages.join('; '),
    next: `give ${names} another VMID in guests/${conflicting[0]?.host}.yaml (quorate next vmid), or, if it is the same guest, rename it on its node to match the lab`,
  })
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

export function formatGuestLabel({ tool, vmid }: Pick<GuestCreationPlan, 'tool' | 'vmid'>): string {
  return `${tool === 'pct' ? 'container' : 'VM'} ${vmid}`
}

/**
 * Refuses new guests that need packages unless quorate may install them. The user cannot install packages before the
 * guest exists, so the run would fail halfway.
 */
function refuseManualPackages(uncreated: readonly DeclaredGuest[], { hosts, packages }: LabRendering): void {
  if (packages === 'install') return
  const needingPackages = uncreated.flatMap(({ host }) => {
    const names = hosts[host]?.parts.flatMap(({ needs }) => Object.keys(needs.packages)) ?? []
    return names.length === 0 ? [] : [{ host, names: unique(names).toSorted() }]
  })
  if (needingPackages.length === 0) return
  throw refused('prerequisite-missing', needingPackages.map(({ host }) => host).join(', '), {
    what: needingPackages.map(({ host, names }) => `${host} would be created and needs ${names.join(', ')}`).join('; '),
    next: 'write  packages: install  in lab.yaml and deploy again',
  })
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
