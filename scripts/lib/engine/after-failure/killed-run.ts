/** Waits for the hosts that a killed run has cut off, and then finishes or rolls back what that run left on them. */
import { failed, FailureError, nothingChangedMessage } from '../../failure.ts'
import { rearmHaAfterKilledRun } from '../step/proxmox-ha/rearm.ts'
import type { HostFacts, HostConfigGeneration, ConfigGenerationState, LabFacts } from '../../hosts/state/facts.ts'
import { describeActionFailure, describeIncompleteRollback } from '../step/roll-back-step.ts'
import type { StepContext } from '../step/context.ts'
import {
  stuckRollbackRemedy,
  describeHostWithStuckRollback,
  describeRollbackRetries,
} from '../../hosts/state/unfinished-steps.ts'
import {
  confirmGeneration,
  discardGeneration,
  rollBackGeneration,
  finishInterruptedConfirmation,
  type RollbackResult,
  type GenerationRef,
} from '../../hosts/client/generation.ts'
import type { Session } from '../../hosts/session.ts'
import { HostRefusedCallError } from '../../hosts/call-errors.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { maxUnreachableSeconds, hasRunInProgress, createRenewalDetector } from '../../hosts/lease/wait-for-lease.ts'
import type { DeploymentRun } from '../run.ts'
import { refuseIfStopped } from '../../hosts/stop.ts'

const pollMs = 5000

/**
 * Repeats `inspect` while a host is unreachable, if the other hosts show that a run may have been killed in the middle
 * of a step. That step may be rebooting the host, or may have cut it off until the rollback, and the next run may
 * start only seconds after the kill.
 */
export async function inspectAfterKilledRun(run: DeploymentRun, inspect: () => Promise<LabFacts>): Promise<LabFacts> {
  const { clock, progress, session } = run
  const isRenewed = createRenewalDetector(clock)
  let deadline: number | undefined
  for (;;) {
    const askedAt = clock.now()
    try {
      return await inspect()
    } catch (error) {
      const facts = [...progress.facts.values()]
      const isUnreachable = error instanceof FailureError && error.failure.code === 'host-unreachable'
      if (run.apply && isUnreachable && deadline === undefined && facts.some(hasRunInProgress)) {
        const seconds = maxUnreachableSeconds * timeoutFactor(session)
        deadline = clock.now() + seconds * 1000
        const detail = `an earlier run is unfinished; waiting up to ${seconds} s for all hosts to answer`
        run.report({ kind: 'waiting', detail })
      }
      const isHolderAlive = facts.some(
        ({ host, lease }) => lease !== null && isRenewed(host, lease.leftSeconds, askedAt),
      )
      if (!isUnreachable || isHolderAlive || clock.now() >= (deadline ?? -Infinity)) throw error
    }
    refuseIfStopped(run, 'inspection', nothingChangedMessage)
    await clock.sleep(pollMs)
  }
}

const recoveryActions = {
  open: 'discard',
  staged: 'discard',
  armed: 'revert',
  reverting: 'revert',
  confirmed: 'settle',
} as const
type RecoveryAction = (typeof recoveryActions)[keyof typeof recoveryActions] | 'confirm'

/**
 * Requires the lease and a raised fencing number.
 * Returns whether anything was pending. Throws a FailureError if it cannot be resolved.
 */
export async function recoverFromKilledDeployment(run: StepContext, facts: readonly HostFacts[]): Promise<boolean> {
  const wasDisarmed = await rearmHaAfterKilledRun(run, facts)
  const all = facts.flatMap(({ host, generations }) => generations.map((generation) => ({ host, generation })))
  const unfinished = all.filter(({ generation: { state } }) => state !== 'done' && state !== 'reverted')
  for (const { host, generation } of unfinished) {
    const { state } = generation
    if (state === 'done' || state === 'reverted' || state === 'prepared') continue
    await recoverGeneration(run, host, generation, recoveryActions[state])
  }
  // Changes in the state "prepared" are handled last. They belong to a multi-host step and follow the outcome on
  // another host, which is final by now.
  for (const { host, generation } of unfinished.filter(({ generation: { state } }) => state === 'prepared')) {
    const { name } = generation
    const states = all.filter((entry) => entry.generation.name === name).map((entry) => entry.generation.state)
    await recoverGeneration(run, host, generation, decidePreparedGeneration(host, name, states))
  }
  return wasDisarmed || unfinished.length > 0
}

/**
 * In a multi-host step, no host is confirmed until all the others are in the state "prepared". So any host in a
 * different state shows how the step ended.
 */
function decidePreparedGeneration(host: string, name: string, states: ConfigGenerationState[]): RecoveryAction {
  if (states.some((state) => state === 'confirmed' || state === 'done')) return 'confirm'
  if (states.some((state) => state !== 'prepared')) return 'revert'
  throw failed('step-undecidable', host, {
    what: `${host} is waiting for the result of a step from a killed run, but the host that decides the result is unavailable`,
    now: `generation ${name} is prepared on ${host}, and its units are stopped`,
    next: 'bring the missing host back online and run again',
  })
}

async function recoverGeneration(
  { session, report }: StepContext,
  host: string,
  { name, state }: HostConfigGeneration,
  action: RecoveryAction,
): Promise<void> {
  const result = await runRecoveryAction(session, { host, generation: name }, action)
  if (result?.kind === 'stuck') {
    throw failed('rollback-stuck', host, {
      what: `${host} cannot roll back the changes of an earlier run: ${result.problem}`,
      now: `${describeHostWithStuckRollback(result)}; ${describeRollbackRetries(host, result)}`,
      next: stuckRollbackRemedy(host, result),
    })
  }
  const actionText = { discard: 'discarded', revert: 'rolled back', settle: 'finished', confirm: 'finished' }[action]
  const exceptions = result === null ? null : describeIncompleteRollback(host, result)
  const detail = `${actionText} generation ${name} of an earlier run (it was ${state})${exceptions === null ? '' : `, except for ${exceptions}`}`
  report({ kind: 'recovered', host, detail })
  for (const failure of result?.failures ?? []) {
    const warning = `${host} has rolled back a step of an earlier run, but ${describeActionFailure(failure)}`
    report({ kind: 'warning', detail: warning })
  }
}

/** The host is busy while its own timer makes an attempt, which outlasts one wait if a command hangs. */
async function finishRollback(session: Session, ref: GenerationRef, tries = 3): Promise<RollbackResult> {
  try {
    return await rollBackGeneration(session, ref, { isFinal: true })
  } catch (error) {
    if (!(error instanceof HostRefusedCallError) || error.reason !== 'busy') throw error
    if (tries > 1) return await finishRollback(session, ref, tries - 1)
    return { kind: 'stuck', problem: error.detail, failedPart: 'unfinished', retrySeconds: 10 }
  }
}

/** Returns the rollback's result, or null if the recovery action is not a rollback. */
async function runRecoveryAction(
  session: Session,
  ref: GenerationRef,
  action: RecoveryAction,
): Promise<RollbackResult | null> {
  if (action === 'revert') return await finishRollback(session, ref)
  // The host may still be busy with the killed run's last call.
  const limit = { timeoutMs: 120_000 }
  if (action === 'discard') await discardGeneration(session, ref, limit)
  else if (action === 'confirm') await confirmGeneration(session, ref, limit)
  else await finishInterruptedConfirmation(session, ref)
  return null
}
