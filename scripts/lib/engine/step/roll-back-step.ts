/** Rolls back a step on its hosts. The deployer requests the rollback, and unreachable hosts rely on their timers. */
import { FailureError, nullForFailure } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { inspectHost } from '../../hosts/state/inspect.ts'
import type { ConfigGenerationState } from '../../hosts/state/facts.ts'
import { HostRefusedCallError } from '../../hosts/call-errors.ts'
import {
  stuckRollbackRemedy,
  describeHostWithStuckRollback,
  describeRollbackRetries,
} from '../../hosts/state/unfinished-steps.ts'
import {
  rollBackGeneration,
  type ActionFailure,
  type GenerationRef,
  type CompletedRollback,
  type StuckRollback,
} from '../../hosts/client/generation.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { whileWaiting } from '../../waits.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import type { PerHost } from '../../../../renderers/shared/model/lab.ts'
import { mapValues } from '../../../../renderers/shared/collections.ts'
import { stepNumbers } from './report-phase.ts'
import type { StepJob } from './job.ts'
import type { StepContext } from './context.ts'
import type { HostRollbackOutcome } from './step-result.ts'
import { encodeHostPathArgument } from '../../hosts/host-path.ts'

/** How long a timer's rollback may take, including its unit actions, before the host's state counts as unknown. */
function graceSeconds({ session, timer }: StepContext, host: string): number {
  return Math.max(30, (timer?.actionSeconds ?? 0) + 15) * timeoutFactor(session, host)
}

const pollIntervalMs = 3000
export const rolledBackByTimer = { state: 'reverted', detail: 'rolled back by its rollback timer' } as const

/**
 * Returns the outcome for each host. `until` is when the timers fire, and an unreachable host is checked again after
 * that.
 */
export async function rollBackStepOnAllHosts(
  context: StepContext,
  job: StepJob,
  until: number,
): Promise<PerHost<HostRollbackOutcome>> {
  const outcomes = await mapConcurrently(job.stages, async (stage) => {
    const { host } = stage
    const outcome = await rollBackStepOnHost(context, stage, until, job.readdressedGuests?.includes(host) !== true)
    context.report({ kind: 'reverted', ...stepNumbers(job), host, detail: outcome.detail })
    return [host, outcome] as const
  })
  // Some hosts have a rollback timer only because they keep a local copy of a pmxcfs file. Such a host counts as rolled
  // back even if it was already confirmed, because pmxcfs delivers the restored content to it.
  const isWriter = (name: string) => job.stages.some((stage) => stage.host === name && stage.record !== null)
  const areWritersRolledBack = outcomes.every(([name, { state }]) => !isWriter(name) || state === 'reverted')
  return mapValues(Object.fromEntries(outcomes), (outcome, host): HostRollbackOutcome => {
    if (outcome.state !== 'confirmed' || isWriter(host) || !areWritersRolledBack) return outcome
    return { state: 'reverted', detail: 'has the content that was restored in /etc/pve' }
  })
}

/** `until` is when the host's rollback timer fires. Without `isFinal`, a step whose units do not come back stays open. */
export async function rollBackStepOnHost(
  context: StepContext,
  stage: GenerationRef,
  until: number,
  isFinal = true,
): Promise<HostRollbackOutcome> {
  const { clock, report, session } = context
  const { host } = stage
  const response = await requestRollback(context, stage)
  if (response !== null)
    return response.state === 'stuck' ? waitForHostRetries(context, stage, response.why, isFinal) : response
  const wait = Math.max(0, until - clock.now())
  const deadline = clock.now() + wait + graceSeconds(context, host) * 1000
  const seconds = Math.ceil(wait / 1000)
  const detail = `${host} is unreachable; its rollback timer will roll the step back within ${seconds} s, and quorate then tries to reach it for ${graceSeconds(context, host)} s`
  report({ kind: 'waiting', detail })
  await whileWaiting('condition', `the rollback timer of ${host}`, () => clock.sleep(wait))
  let state: ConfigGenerationState | null = null
  while (clock.now() < deadline) {
    await clock.sleep(pollIntervalMs)
    session.reconnect(host)
    state = await readConfigGenerationState(context, stage)
    if (state !== null && state !== 'reverting') {
      // Asks even if the host has already rolled back, because the response lists what could not be restored.
      const retry = await requestRollback(context, stage)
      if (retry !== null && retry.state !== 'stuck') return retry
      return state === 'reverted' ? rolledBackByTimer : unknownOutcome(host, state)
    }
  }
  // The host is reachable again but its rollback has not finished, so ask what remains.
  const last = state === 'reverting' ? await requestRollback(context, stage, isFinal) : null
  if (last === null) return unknownOutcome(host, state)
  return last.state === 'stuck' ? stuckOutcome(stage, last.why) : last
}

/** Waits while the host retries on its own. The obstacle, such as another ifreload or a lost quorum, may clear soon. */
async function waitForHostRetries(
  context: StepContext,
  stage: GenerationRef,
  stuck: StuckRollback,
  isFinal: boolean,
): Promise<HostRollbackOutcome> {
  const { clock, report, session } = context
  const { host } = stage
  const deadline = clock.now() + graceSeconds(context, host) * 1000
  const detail = `${host} cannot roll back the step yet: ${stuck.problem}; ${describeRollbackRetries(host, stuck)}`
  report({ kind: 'waiting', detail })
  let isRolledBack = false
  while (!isRolledBack && clock.now() < deadline) {
    await clock.sleep(pollIntervalMs)
    isRolledBack = (await readConfigGenerationState(context, stage)) === 'reverted'
  }
  // Only a new login shows that the host is reachable without whatever still fails.
  if (!isRolledBack) session.reconnect(host)
  const last = (await requestRollback(context, stage, isFinal)) ?? (isRolledBack ? rolledBackByTimer : null)
  if (last?.state === 'reverted' && isRolledBack)
    return { ...last, detail: last.detail.replace(/,|$/, ' after retrying$&') }
  if (last !== null && last.state !== 'stuck') return last
  return stuckOutcome(stage, last?.why ?? stuck)
}

function stuckOutcome({ host, generation }: GenerationRef, why: StuckRollback): HostRollbackOutcome {
  const detail = `cannot be rolled back yet: ${why.problem}; ${describeHostWithStuckRollback(why)}; ${describeRollbackRetries(host, why)}. ${stuckRollbackRemedy(host, why)}`
  return { state: 'unknown', stuckGeneration: generation, detail }
}

/** A rollback that the host could not complete. */
interface StuckResponse {
  readonly state: 'stuck'
  readonly why: StuckRollback
}

/** Returns null if the host is unreachable. */
async function requestRollback(
  context: StepContext,
  stage: GenerationRef,
  isFinal = false,
): Promise<HostRollbackOutcome | StuckResponse | null> {
  const { host } = stage
  for (let attempt = 0; attempt < 2; attempt += 1) {
    try {
      const options = { timerSeconds: context.timer?.seconds, isFinal }
      const result = await rollBackGeneration(context.session, stage, options)
      if (result.kind === 'stuck') return { state: 'stuck', why: result }
      const exceptions = describeIncompleteRollback(host, result)
      const failures = result.failures.map((failure) => `, but ${describeActionFailure(failure)}`).join('')
      if (exceptions !== null) return { state: 'unknown', detail: `rolled back, except for ${exceptions}${failures}` }
      return {
        state: 'reverted',
        detail: `${result.wasAlreadyDone ? rolledBackByTimer.detail : 'rolled back by quorate'}${failures}`,
        ...(result.failures.some(({ usedToWork }) => usedToWork) && { needsCheck: true }),
      }
    } catch (error) {
      // A step that revokes the user's sudo rule is a lockout, which only the timer can roll back.
      if (error instanceof HostRefusedCallError && error.reason !== 'user')
        return outcomeFromGenerationState(context, stage, error)
      if (!(error instanceof FailureError)) throw error
      context.session.reconnect(host)
    }
  }
  return null
}

export function describeActionFailure({ problem, usedToWork }: ActionFailure): string {
  return `${usedToWork ? 'this' : 'this new action'} failed with the restored files: ${problem}`
}

/** Describes what a rollback could not restore on a host. Returns null if it restored everything. */
export function describeIncompleteRollback(host: string, rollback: CompletedRollback): string | null {
  const { conflictingFiles, unrestorableFiles } = rollback
  const texts: string[] = []
  if (conflictingFiles.length > 0) {
    const reason = 'someone else wrote there at the same time'
    texts.push(`quorate's entries in ${conflictingFiles.join(', ')}, which were left unchanged because ${reason}`)
  }
  if (unrestorableFiles.length > 0) {
    const overrides = unrestorableFiles.map((path) => `--override ${host}:${encodeHostPathArgument(path)}`).join(' ')
    const result = `the new ${inflect(unrestorableFiles, 'file stays', 'files stay')} in place until you deploy with ${overrides}`
    texts.push(`${unrestorableFiles.join(', ')}: the saved previous content is damaged, so ${result}`)
  }
  return texts.length === 0 ? null : texts.join('; ')
}

/**
 * The host refused the rollback request, so the outcome is derived from the state that the host recorded for the step's
 * files.
 */
async function outcomeFromGenerationState(
  context: StepContext,
  stage: GenerationRef,
  refusal: FailureError,
): Promise<HostRollbackOutcome | StuckResponse> {
  const state = await readConfigGenerationState(context, stage)
  if (state === 'staged' || state === 'open') return { state: 'reverted', detail: 'no file was installed' }
  if (state === 'confirmed' || state === 'done')
    return { state: 'confirmed', detail: 'confirmed before it could be rolled back' }
  if (state === 'reverted') return rolledBackByTimer
  if (state === 'reverting')
    return { state: 'stuck', why: { problem: refusal.failure.what, failedPart: 'unfinished', retrySeconds: 10 } }
  return { state: 'unknown', detail: refusal.failure.what }
}

/** Returns null if the host is unreachable. */
export async function readConfigGenerationState(
  { session }: StepContext,
  { host, generation }: GenerationRef,
): Promise<ConfigGenerationState | null> {
  try {
    const facts = await inspectHost(host, session)
    return facts.generations.find(({ name }) => name === generation)?.state ?? 'open'
  } catch (error) {
    return nullForFailure(error)
  }
}

function unknownOutcome(host: string, state: ConfigGenerationState | null): HostRollbackOutcome {
  if (state !== null) return { state: 'unknown', detail: `${host} reports the step as ${state}` }
  const detail = `${host} is unreachable; it will roll the step back automatically, at the latest when it boots`
  return { state: 'unknown', detail }
}
