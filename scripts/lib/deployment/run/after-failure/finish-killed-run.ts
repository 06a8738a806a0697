/** Finishes or takes back what a killed run left on the hosts. Needs the lease and the fence. */
import { FailureError } from '../../../failure.ts'
import { armLeft } from '../../step/ha/arm-ha-again.ts'
import { movesIn } from '../../cluster/finish-moves.ts'
import type { Facts, Generation, GenerationState } from '../../state/facts.ts'
import { notBack } from '../../step/take-back.ts'
import type { Tools } from '../../step/tools.ts'
import { remedyFor, standsText, triesText } from '../../state/stuck.ts'
import {
  confirmGeneration,
  discardGeneration,
  rollBackGeneration,
  settleGeneration,
  type RollbackResult,
  type GenerationRef,
} from '../../host/client/generation.ts'
import type { Session } from '../../host/session.ts'

const verbs = { open: 'discard', staged: 'discard', armed: 'revert', reverting: 'revert', confirmed: 'settle' } as const
type Verb = (typeof verbs)[keyof typeof verbs] | 'confirm'

/** Whether anything was pending. Throws a FailureError where it cannot be brought to an end. */
export async function finishKilledRun(run: Tools, facts: readonly Facts[]): Promise<boolean> {
  const wasDisarmed = await armLeft(run, facts)
  const all = facts.flatMap(({ host, generations }) => generations.map((generation) => ({ host, generation })))
  const open = all.filter(({ generation: { state } }) => state !== 'done' && state !== 'reverted')
  for (const { host, generation } of open) {
    const { state } = generation
    if (state === 'done' || state === 'reverted' || state === 'prepared') continue
    await finish(run, host, generation, verbs[state])
  }
  // They wait for what another host ended as, and that one has come to its end by now.
  for (const { host, generation } of open.filter(({ generation: { state } }) => state === 'prepared')) {
    const others = all.filter((each) => each.generation.name === generation.name).map((each) => each.generation.state)
    await finish(run, host, generation, decision(host, generation, others))
  }
  return wasDisarmed || open.length > 0
}

/** Nobody is confirmed before all others are prepared: so anybody who is not prepared tells how it ended. */
function decision(host: string, { name }: Generation, states: readonly GenerationState[]): Verb {
  if (states.some((state) => state === 'confirmed' || state === 'done')) return 'confirm'
  if (states.some((state) => state !== 'prepared')) return 'revert'
  throw new FailureError(
    {
      code: 'step-undecidable',
      what: `${host} waits for the end of a step that a killed run left, and the host that decides it is not there`,
      where: host,
      now: `generation ${name} is prepared there, and its units are stopped`,
      next: 'bring the host back that is missing, and run again',
    },
    4,
  )
}

/** What a killed run left, in words; for a run that only looks. */
export function pending(facts: readonly Facts[]): readonly string[] {
  const steps = facts.flatMap(({ host, generations, rearm }) => [
    ...(rearm === undefined ? [] : [`${host}: HA is disarmed, and armed again from there in ${rearm.leftSeconds} s`]),
    ...generations
      .filter(({ state }) => state !== 'done' && state !== 'reverted')
      .map(({ name, state, trouble }) => `${host}: generation ${name} is ${state}${troubleText(trouble)}`),
  ])
  return [...steps, ...movesIn(facts)]
}

function troubleText(trouble: Generation['trouble']): string {
  if (trouble === undefined) return ''
  return `, and cannot: ${trouble.what}${trouble.isTriedAgain ? '' : '; it is not tried again by itself'}`
}

async function finish(
  { session, report }: Tools,
  host: string,
  { name, state }: Generation,
  verb: Verb,
): Promise<void> {
  const result = await resume(session, { host, generation: name }, verb)
  if (result?.kind === 'stuck') {
    throw new FailureError(
      {
        code: 'rollback-stuck',
        what: `${host} cannot take back what an earlier run left: ${result.problem}`,
        where: host,
        now: `${standsText(result)}; ${triesText(host, result)}`,
        next: remedyFor(host, result),
      },
      4,
    )
  }
  const did = { discard: 'discarded', revert: 'taken back', settle: 'finished', confirm: 'finished' }[verb]
  const but = result === null ? null : notBack(host, result)
  const detail = `generation ${name} of an earlier run was ${state}: ${did}${but === null ? '' : `, but for ${but}`}`
  report({ kind: 'recovered', host, detail })
}

/** Returns null unless the generation is rolled back. */
async function resume(session: Session, ref: GenerationRef, verb: Verb): Promise<RollbackResult | null> {
  if (verb === 'revert') return await rollBackGeneration(session, ref)
  // The host may still be busy with the killed run's last call.
  const limit = { timeoutMs: 120_000 }
  if (verb === 'discard') await discardGeneration(session, ref, limit)
  else if (verb === 'confirm') await confirmGeneration(session, ref, limit)
  else await settleGeneration(session, ref)
  return null
}
