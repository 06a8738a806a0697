/** Moves a staged generation through the phases of a step. */
import { malformedReply } from '../malformed-reply.ts'
import { call, type VerbReply } from '../protocol/call.ts'
import type { Session } from '../session.ts'

/** One generation on one host. */
export interface GenerationRef {
  readonly host: string
  readonly generation: string
}

/** Settings that a running guest only gets at its next start. `keys` are separated by spaces. */
export type PendingGuestChange = VerbReply<'activate'>['waits'][number]

export interface ActivationResult {
  /** VMIDs of guests that were not restarted because they are stopped. */
  readonly stoppedGuests: readonly number[]
  readonly pendingChanges: readonly PendingGuestChange[]
}

/** A rollback that the host could not finish. */
export interface StuckRollback {
  /** The files, the units with their errors, or the running state with the command that restores it. */
  readonly problem: string
  /** The first thing that is not restored. The host restores files, then units, then the running state. */
  readonly on: 'files' | 'units' | 'state'
  /** The pause between the host's own retries, or 0 if it has given up. */
  readonly retrySeconds: number
}

export interface CompletedRollback {
  readonly kind: 'rolled-back'
  /** The host's timer or an earlier call had done it. */
  readonly wasAlreadyDone: boolean
  /** Shared files that still have our entries, because someone else wrote to them at the same time. */
  readonly conflictingFiles: readonly string[]
  /** Files that keep their new content, because the saved copy is damaged. */
  readonly unrestorableFiles: readonly string[]
}

export type RollbackResult = CompletedRollback | ({ readonly kind: 'stuck' } & StuckRollback)

/** For a caller that has another time limit than the verb's own. */
interface TimeLimit {
  readonly timeoutMs?: number
}

/** Deletes a generation that was never armed. */
export async function discardGeneration(
  session: Session,
  { host, generation }: GenerationRef,
  { timeoutMs = 30_000 }: TimeLimit = {},
): Promise<void> {
  await call(session, host, 'discard', { args: [generation], timeoutMs })
}

/** Starts the timer that rolls the generation back unless it is confirmed within `seconds`. */
export async function armRollbackTimer(
  session: Session,
  { host, generation }: GenerationRef,
  { seconds }: { readonly seconds: number },
): Promise<void> {
  await call(session, host, 'arm', { args: [generation, seconds], timeoutMs: 30_000 })
}

/** In a lockstep step, runs the actions that come before any host's files change. `seconds` is the rollback timer's. */
export async function beginLockstep(
  session: Session,
  { host, generation }: GenerationRef,
  { seconds }: { readonly seconds: number },
): Promise<void> {
  await call(session, host, 'begin', { args: [generation], timeoutMs: seconds * 1000 })
}

/** Moves the staged files into place and runs the unit actions. `seconds` is the rollback timer's. */
export async function activateGeneration(
  session: Session,
  { host, generation }: GenerationRef,
  { seconds }: { readonly seconds: number },
): Promise<ActivationResult> {
  const { off, waits } = await call(session, host, 'activate', { args: [generation], timeoutMs: seconds * 1000 })
  return { stoppedGuests: off.map(({ vmid }) => vmid), pendingChanges: waits }
}

/** In a lockstep step, makes the host wait for the leader's outcome. From now on its timer stops the units instead of rolling back. */
export async function prepareGeneration(session: Session, { host, generation }: GenerationRef): Promise<void> {
  await call(session, host, 'prepare', { args: [generation], timeoutMs: 30_000 })
}

/** In a lockstep step, stops the generation's units before the leader rolls back. */
export async function stopGenerationUnits(session: Session, { host, generation }: GenerationRef): Promise<void> {
  await call(session, host, 'hold', { args: [generation], timeoutMs: 60_000 })
}

/** Stops the rollback timer and records the new files. Returns the replaced files that quorate had not written, and where each is saved. */
export async function confirmGeneration(
  session: Session,
  { host, generation }: GenerationRef,
  { timeoutMs = 30_000 }: TimeLimit = {},
): Promise<VerbReply<'confirm'>['kept']> {
  return (await call(session, host, 'confirm', { args: [generation], timeoutMs })).kept
}

/** Records a generation that a killed run had confirmed. */
export async function settleGeneration(session: Session, { host, generation }: GenerationRef): Promise<void> {
  await call(session, host, 'settle', { args: [generation], timeoutMs: 120_000 })
}

export async function rollBackGeneration(
  session: Session,
  { host, generation }: GenerationRef,
): Promise<RollbackResult> {
  const { reverted, stuck, left, lost } = await call(session, host, 'revert', {
    args: [generation],
    timeoutMs: 120_000,
  })
  if (stuck !== undefined) return { kind: 'stuck', ...stuck, problem: stuck.problem.trim() }
  if (reverted === undefined) throw malformedReply(host, 'it reports neither a finished nor a stuck rollback')
  return {
    kind: 'rolled-back',
    wasAlreadyDone: reverted.by === 'already',
    conflictingFiles: left.map(({ path }) => path),
    unrestorableFiles: lost.map(({ path }) => path),
  }
}

/** Confirms a staged generation that changes no file, without a step. */
export async function recordGeneration(session: Session, { host, generation }: GenerationRef): Promise<void> {
  await call(session, host, 'record', { args: [generation], timeoutMs: 60_000 })
}

/** Deletes every finished generation except those in `keep`. */
export async function pruneGenerations(
  session: Session,
  host: string,
  { keep }: { readonly keep: readonly string[] },
): Promise<void> {
  await call(session, host, 'prune', { input: keep.map((name) => ['keep', name]), timeoutMs: 60_000 })
}
