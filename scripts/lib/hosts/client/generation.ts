/**
 * Moves a generation (one version of a host's files) through the phases of a rollout step. A lockstep is a step that
 * changes several hosts together.
 */
import { malformedReplyError } from '../call-errors.ts'
import { callVerb } from '../protocol/call.ts'
import type { VerbReply, VerbName } from '../protocol/verbs.ts'
import type { Session } from '../session.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'

/** Identifies a generation, which is one deployed version of a host's files. */
export interface GenerationRef {
  readonly host: string
  readonly generation: string
}

/** Settings that a running guest only gets at its next start. `keys` are separated by spaces. */
export type GuestChangeAwaitingRestart = VerbReply<'activate'>['waits'][number]

export interface HostActivation {
  /** VMIDs of guests that were not restarted because they are stopped. */
  readonly stoppedGuests: readonly number[]
  readonly pendingChanges: readonly GuestChangeAwaitingRestart[]
  /** The indexes of the optional actions whose unit stays off, as it was before the steps that are rolled back. */
  readonly skipped: readonly number[]
  /** The optional actions that failed. */
  readonly tolerated: VerbReply<'activate'>['tolerated']
}

/** An action that failed, or a part of the running state that differs, although the step is closed. */
export interface ActionFailure {
  /** The command, and its error in parentheses. */
  readonly problem: string
  /** Whether the commit that the host has now relies on it. */
  readonly usedToWork: boolean
}

/** A rollback that the host could not finish. */
export interface StuckRollback {
  /** The files, the units with their errors, or the running state with the command that restores it. */
  readonly problem: string
  /** The first thing that is not restored. The host restores files, then units, then the running state. "unfinished" if it is still at work. */
  readonly failedPart: 'files' | 'units' | 'state' | 'unfinished'
  /** The pause between the host's own retries, or 0 if it could not start a timer. */
  readonly retrySeconds: number
}

export interface CompletedRollback {
  readonly kind: 'rolled-back'
  /** The host's rollback timer or an earlier call had already done the rollback. */
  readonly wasAlreadyDone: boolean
  /** Shared files that still have quorate's entries, because another program wrote to the files at the same time. */
  readonly conflictingFiles: readonly string[]
  /** Files that keep their new content, because the saved copy is damaged. */
  readonly unrestorableFiles: readonly string[]
  readonly failures: readonly ActionFailure[]
}

export type RollbackResult = CompletedRollback | ({ readonly kind: 'stuck' } & StuckRollback)

/** Lets a caller override the command's default time limit. */
interface TimeLimit {
  readonly timeoutMs?: number
}

interface RollbackOptions {
  readonly timerSeconds?: number | undefined
  readonly isFinal?: boolean
}

/** The duration of the step's rollback timer. */
interface Timer {
  readonly seconds: number
}

function callPhase<Verb extends VerbName>(
  session: Session,
  { host, generation }: GenerationRef,
  verb: Verb,
  timeoutMs = 30_000,
): Promise<VerbReply<Verb>> {
  return callVerb(session, host, verb, { args: [generation], timeoutMs })
}

/** A rollback timer already includes the factor by which the connection multiplies a call's limit. */
function timerCallMs(session: Session, host: string, seconds: number): number {
  return (seconds * 1000) / timeoutFactor(session, host)
}

/** Deletes uploaded files whose rollback timer was never started. */
export async function discardGeneration(session: Session, ref: GenerationRef, limit?: TimeLimit): Promise<void> {
  await callPhase(session, ref, 'discard', limit?.timeoutMs)
}

/** Starts the timer that restores the host's previous files unless the change is confirmed within `seconds`. */
export async function armRollbackTimer(session: Session, ref: GenerationRef, { seconds }: Timer): Promise<void> {
  await callVerb(session, ref.host, 'arm', { args: [ref.generation, seconds], timeoutMs: 30_000 })
}

/** In a lockstep, runs the actions that come before any host's files change. */
export async function runLockstepPreActions(session: Session, ref: GenerationRef, timer: Timer): Promise<void> {
  await callPhase(session, ref, 'begin', timerCallMs(session, ref.host, timer.seconds))
}

/** Moves the staged files into place and runs the systemd unit actions. */
export async function activateGeneration(session: Session, ref: GenerationRef, timer: Timer): Promise<HostActivation> {
  const timeoutMs = timerCallMs(session, ref.host, timer.seconds)
  const { off, waits, skipped, tolerated } = await callPhase(session, ref, 'activate', timeoutMs)
  const stoppedGuests = off.map(({ vmid }) => vmid)
  return { stoppedGuests, pendingChanges: waits, skipped: skipped.map(({ index }) => index), tolerated }
}

/**
 * In a lockstep, makes this host wait for the leading host's outcome. From now on, this host's rollback timer stops the
 * units instead of rolling back.
 */
export async function prepareLockstepCommit(session: Session, ref: GenerationRef): Promise<void> {
  await callPhase(session, ref, 'prepare')
}

/** In a lockstep, stops this host's affected units before the leading host rolls back. */
export async function stopUnitsBeforeLockstepRollback(session: Session, ref: GenerationRef): Promise<void> {
  await callPhase(session, ref, 'hold', 60_000)
}

/** Stops the rollback timer and records the new files. Returns the replaced files that quorate had not written, and where each is saved. */
export async function confirmGeneration(
  session: Session,
  ref: GenerationRef,
  limit?: TimeLimit,
): Promise<VerbReply<'confirm'>['kept']> {
  return (await callPhase(session, ref, 'confirm', limit?.timeoutMs)).kept
}

/**
 * Finishes a change that an earlier run confirmed just before it was killed. Stops the rollback timer and records the
 * new files as deployed.
 */
export async function finishInterruptedConfirmation(session: Session, ref: GenerationRef): Promise<void> {
  await callPhase(session, ref, 'settle', 120_000)
}

/**
 * `timerSeconds` is the duration of the step's rollback timer. The host may wait that long for a rollback that is already
 * running, and then need as long itself. The default is for a step of an earlier run. With `isFinal`, the host
 * stops retrying and closes the step, unless files, SSH access, the network or corosync are not restored.
 */
export async function rollBackGeneration(
  session: Session,
  { host, generation }: GenerationRef,
  { timerSeconds = 660 * timeoutFactor(session, host), isFinal = false }: RollbackOptions = {},
): Promise<RollbackResult> {
  const { reverted, stuck, left, lost, unrestored } = await callVerb(session, host, 'revert', {
    args: isFinal ? [generation, 'final'] : [generation],
    timeoutMs: 120_000 + 3 * Math.max(0, timerCallMs(session, host, timerSeconds) - 60_000),
  })
  if (stuck !== undefined)
    return { kind: 'stuck', problem: stuck.problem.trim(), failedPart: stuck.on, retrySeconds: stuck.retrySeconds }
  if (reverted === undefined) throw malformedReplyError(host, 'it reports neither a finished nor a stuck rollback')
  return {
    kind: 'rolled-back',
    wasAlreadyDone: reverted.by === 'already',
    conflictingFiles: left.map(({ path }) => path),
    unrestorableFiles: lost.map(({ path }) => path),
    failures: unrestored.map(({ age, problem }) => ({ problem, usedToWork: age === 'old' })),
  }
}

/** Records a staged generation as deployed. No rollout step is needed, because no file changes. */
export async function recordUnchangedGeneration(session: Session, ref: GenerationRef): Promise<void> {
  await callPhase(session, ref, 'record', 60_000)
}

/** Deletes the host's finished generations (saved versions of its files), except those in `keep`. */
export async function pruneGenerations(
  session: Session,
  host: string,
  { keep }: { readonly keep: readonly string[] },
): Promise<void> {
  await callVerb(session, host, 'prune', { input: keep.map((name) => ['keep', name]), timeoutMs: 60_000 })
}
