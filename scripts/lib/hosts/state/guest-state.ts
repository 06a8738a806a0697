/**
 * Answers "what state is this guest in?" for every command. Pure.
 *
 * A VMID has up to three records of its life in /etc/pve/quorate: those of its creation (guests/), its recovery (recovery/)
 * and its destruction (destroyed/). Each outlasts the work that wrote it, so none of them tells the state alone.
 * proxmox/guests/identity.ts says whether the guest that has the VMID is the one that the lab means.
 */
import { unique } from '../../../../renderers/shared/collections.ts'
import { isSameBackup, type DestructionRecord, type ReportedDestruction } from '../client/destructions.ts'
import type { RecoveryRecord } from '../client/recovery.ts'
import type { GuestRecovery } from '../open-work/records.ts'
import type { GuestCreationStatus, HostFacts, LabFacts } from './facts.ts'

export type GuestState = KnownGuest & GuestPhase

type GuestPhase =
  /** quorate has not created it or taken it over. That includes the guests without "create". */
  | { readonly kind: 'unrecorded' }
  /** With `isRolledBack`, it was created completely, but a run has shut it down until it gets its files. */
  | { readonly kind: 'creating'; readonly isRolledBack: boolean }
  | { readonly kind: 'managed' }
  /** It was managed, and no node has it. */
  | { readonly kind: 'lost' }
  /** It has left the lab, and may still exist. */
  | { readonly kind: 'left' }
  /** Nothing may start it or back it up until its restore is finished. */
  | { readonly kind: 'restoring'; readonly recovery: RecoveryRecord }
  /** The same, but from its final backup, so a deployment finishes the restore. */
  | { readonly kind: 'returning'; readonly recovery: RecoveryRecord; readonly destruction: GuestDestruction }
  /** It runs again, and the next deployment brings it up to date. */
  | { readonly kind: 'restored'; readonly recovery: RecoveryRecord }
  /** It may be shut down, or have lost some of its disks. */
  | { readonly kind: 'destroying'; readonly destruction: GuestDestruction }
  | { readonly kind: 'destroyed'; readonly destruction: GuestDestruction }
  /** It was destroyed, and a guest that quorate has not put there has its VMID. That may be a restore by hand. */
  | { readonly kind: 'reappeared'; readonly destruction: GuestDestruction }

interface KnownGuest {
  readonly vmid: number
  /** The node that has a guest with this VMID, or null. */
  readonly node: string | null
  /** Absent unless a node was asked about the VMID, or has the record of its creation. */
  readonly report: GuestCreationStatus | undefined
  /** The name under which quorate has created it or taken it over, even if it has left the lab since. */
  readonly knownAs: string | null
  /** The same, but only from the end of its creation until it leaves the lab. */
  readonly managedAs: string | null
  /** Set if it was created empty, and stays out of the backup jobs, which could prune the backups of the lost guest. */
  readonly areBackupsHeld: boolean
  /** Its latest restore or empty creation, which may be long finished. */
  readonly recovery: RecoveryRecord | undefined
  /** The latest "destroy" of this VMID, which may have been that of an earlier guest. */
  readonly destruction: GuestDestruction | undefined
}

/**
 * - not-begun: a run has set out to take the guest out of the lab, and has not touched it.
 * - stopping, removing, destroyed: see `DestructionRecord`.
 * - called-off: an attempt has failed or was reverted, and has deleted nothing.
 * - restored: the guest is back with its data.
 * - recreated: a guest without that data has the VMID.
 */
export type DestructionStage =
  'not-begun' | 'stopping' | 'removing' | 'called-off' | 'destroyed' | 'restored' | 'recreated'

export interface GuestDestruction {
  readonly stage: DestructionStage
  /** A node that has reported the record. */
  readonly recordedOn: string
  /** The name in Proxmox VE of the guest that has the VMID now. */
  readonly currentName: string | null
  readonly record: DestructionRecord
}

export type GuestStates = ReadonlyMap<number, GuestState>

/** By VMID. Lacks the guests that no node has reported. */
export function indexGuestStates(facts: LabFacts): GuestStates {
  const hosts = [...facts.values()]
  const allReports = hosts.flatMap(({ guests = [] }) => guests)
  const reports = Map.groupBy(allReports, ({ vmid }) => vmid)

  const recoveries = new Map<number, GuestRecovery>()
  const destructions = new Map<number, LocatedDestruction>()
  for (const fact of hosts) {
    for (const each of fact.recoveries ?? []) recoveries.set(each.vmid, each)
    for (const each of fact.destructions ?? []) destructions.set(each.vmid, { ...each, recordedOn: fact.host })
  }

  const states = new Map<number, GuestState>()
  for (const vmid of unique([...reports.keys(), ...recoveries.keys(), ...destructions.keys()])) {
    const report = selectReport(reports.get(vmid) ?? [])
    states.set(vmid, deriveState(vmid, report, recoveries.get(vmid), destructions.get(vmid)))
  }
  return states
}

export function listGuestStates(facts: LabFacts): readonly GuestState[] {
  return [...indexGuestStates(facts).values()]
}

/** According to one node alone. Without a cluster, each node has its own records. */
export function listGuestStatesOnHost(fact: HostFacts): readonly GuestState[] {
  return listGuestStates(new Map([[fact.host, fact]]))
}

export function listVmidsWhere(facts: LabFacts, matches: (state: GuestState) => boolean): readonly number[] {
  return listGuestStates(facts)
    .filter(matches)
    .map(({ vmid }) => vmid)
}

type LocatedDestruction = ReportedDestruction & Pick<GuestDestruction, 'recordedOn'>

/** Without a cluster, each node has its own VMIDs, and only the node that created a guest has its record. */
function selectReport(reports: readonly GuestCreationStatus[]): GuestCreationStatus | undefined {
  return (
    reports.find(({ isCreating }) => isCreating) ??
    reports.find(({ node, recordedName }) => node !== null && recordedName !== null) ??
    reports.find(({ node }) => node !== null) ??
    reports.find(({ recordedState }) => recordedState !== null && recordedState !== 'released') ??
    reports[0]
  )
}

function deriveState(
  vmid: number,
  report: GuestCreationStatus | undefined,
  recovery: GuestRecovery | undefined,
  reported: LocatedDestruction | undefined,
): GuestState {
  const destruction = reported && {
    stage: deriveStage(reported, report, recovery?.record),
    recordedOn: reported.recordedOn,
    currentName: reported.currentName,
    record: reported.record,
  }

  const guest: KnownGuest = {
    vmid,
    node: (reported ?? recovery ?? report)?.node ?? null,
    report,
    knownAs: report?.recordedName ?? null,
    managedAs: report?.recordedState === 'made' ? report.recordedName : null,
    areBackupsHeld: recovery?.record.state === 'empty',
    recovery: recovery?.record,
    destruction,
  }
  return { ...guest, ...derivePhase(guest) }
}

/** Unfinished work comes first, because it has not updated the other records yet. */
function derivePhase({ node, report, recovery, destruction }: KnownGuest): GuestPhase {
  if (destruction?.stage === 'stopping' || destruction?.stage === 'removing') return { kind: 'destroying', destruction }

  if (recovery !== undefined && isUnfinishedRecovery(recovery)) {
    const isFromFinalBackup = recovery.state !== 'missing' && isSameBackup(recovery.backup, destruction?.record.backup)
    return isFromFinalBackup && destruction !== undefined
      ? { kind: 'returning', recovery, destruction }
      : { kind: 'restoring', recovery }
  }

  if (destruction?.stage === 'destroyed') return { kind: node === null ? 'destroyed' : 'reappeared', destruction }

  const created = report?.recordedState ?? null
  if (created === 'making' || created === 'stopped') return { kind: 'creating', isRolledBack: created === 'stopped' }
  if (created === 'made' && report?.node === null) return { kind: 'lost' }
  if (recovery?.state === 'started') return { kind: 'restored', recovery }
  if (created === null) return { kind: 'unrecorded' }
  return { kind: created === 'made' ? 'managed' : 'left' }
}

function isUnfinishedRecovery({ state }: RecoveryRecord): boolean {
  return state === 'missing' || state === 'restoring' || state === 'stopped'
}

function deriveStage(
  { record, node, isManagedAgain }: ReportedDestruction,
  report: GuestCreationStatus | undefined,
  recovery: RecoveryRecord | undefined,
): DestructionStage {
  if (record.state === 'stopping' || record.state === 'removing') return record.state

  // The record of the creation goes with the guest, so one that exists now is newer than the destruction.
  if (record.state === 'destroyed') {
    if (recovery !== undefined && isUnfinishedRecovery(recovery)) return 'destroyed'
    if (report?.recordedState === 'making' && node !== null) return 'recreated'
    if (!isManagedAgain) return 'destroyed'
  }

  // An attempt records the guest's power and references when it begins, and drops the references if it is called off.
  const hasDeletedNothing =
    record.state === 'returned' && record.references === undefined && record.backup === undefined
  if (hasDeletedNothing) return record.wasRunning === undefined ? 'not-begun' : 'called-off'

  const hasData = (record.backup ?? recovery?.backup) !== undefined && recovery?.emptySince === undefined
  return hasData ? 'restored' : 'recreated'
}

/** Whether its creation has begun, and may not have added its disks or started it yet. */
export function isBeingCreated(state: GuestState | undefined): boolean {
  return state?.kind === 'creating' && !state.isRolledBack
}

export function isRestoreUnfinished(state: GuestState | undefined): boolean {
  return state?.kind === 'restoring' || state?.kind === 'returning'
}

/** The first part of an unfinished restore, in which its disks and configuration may be incomplete. */
export function isWritingDisks(state: GuestState): boolean {
  return isRestoreUnfinished(state) && state.recovery?.state === 'restoring'
}

export function isRestored(state: GuestState | undefined): boolean {
  return state?.kind === 'restored'
}

/** Whether a managed guest is gone, even if its restore has been attempted. */
export function isMissing({ report, managedAs }: GuestState): boolean {
  return managedAs !== null && report?.node === null
}

/** Whether quorate has destroyed the guest, and nothing has its VMID. Its restore may have been attempted. */
export function isDestroyed({ node, destruction }: GuestState): boolean {
  return destruction?.stage === 'destroyed' && node === null
}
