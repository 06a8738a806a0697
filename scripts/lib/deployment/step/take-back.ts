/** Takes a step back on its own hosts: by the deployer, or by their timers where they cannot be reached. */
import { FailureError } from '../../failure.ts'
import { allOf } from '../all-of.ts'
import { inspect } from '../state/inspect.ts'
import type { GenerationState } from '../state/facts.ts'
import { HostRefusal } from '../host/host-refusal.ts'
import { remedyFor, standsText, triesText } from '../state/stuck.ts'
import { type Job, numbersOf } from './job.ts'
import {
  type GenerationRef,
  rollBackGeneration,
  type CompletedRollback,
  type StuckRollback,
} from '../host/client/generation.ts'
import type { Tools } from './tools.ts'

export interface Reverted {
  readonly state: 'reverted' | 'confirmed' | 'unknown'
  /** What is known, in a sentence. */
  readonly detail: string
  /** The generation whose rollback the host keeps trying to finish. Absent if it is not stuck. */
  readonly stuck?: string
}

/** How long a timer's work may take before its host counts as unknown; the units that it tells again are part of it. Seconds. */
const graceSeconds = 30
const againMs = 3000
const byItself: Reverted = { state: 'reverted', detail: 'reverted by its own timer' }

/** By host. `until`: when the timers fire, by the clock; a host that cannot be reached is looked at again after that. */
export async function revertHosts(tools: Tools, job: Job, until: number): Promise<Readonly<Record<string, Reverted>>> {
  const ends = await allOf(job.stages, async (stage) => {
    const { host } = stage
    const end = await revertHost(tools, stage, until)
    tools.report({ kind: 'reverted', ...numbersOf(job), host, detail: end.detail })
    return [host, end] as const
  })
  return Object.fromEntries(ends.map(([host, end]) => [host, releaseHosts(job, ends, host, end)]))
}

/** A host that was armed for its copy only, and confirmed already: it gets what the host that wrote has put back for all. */
function releaseHosts(job: Job, ends: readonly (readonly [string, Reverted])[], host: string, end: Reverted): Reverted {
  const writes = (name: string) => job.stages.some((each) => each.host === name && each.record !== null)
  const back = ends.every(([name, { state }]) => !writes(name) || state === 'reverted')
  if (end.state !== 'confirmed' || writes(host) || !back) return end
  return { state: 'reverted', detail: 'it has what was put back on pmxcfs' }
}

/** `until`: when its timer fires, by the clock. */
export async function revertHost(tools: Tools, stage: GenerationRef, until: number): Promise<Reverted> {
  const { clock, report, session } = tools
  const { host } = stage
  const asked = await ask(tools, stage)
  if (asked !== null) return asked.state === 'stuck' ? ownTries(tools, stage, asked.why) : asked
  const wait = Math.max(0, until - clock.now())
  const latest = clock.now() + wait + graceSeconds * 1000
  const seconds = Math.ceil(wait / 1000)
  report({
    kind: 'waiting',
    detail: `${host} does not answer; its own timer takes the step back within ${seconds} s, and it is asked again then, for ${graceSeconds} s`,
  })
  await clock.sleep(wait)
  let state: GenerationState | null = null
  while (clock.now() < latest) {
    await clock.sleep(againMs)
    session.renew(host)
    state = await stateOf(tools, stage)
    if (state !== null && state !== 'reverting') {
      // Also where it has gone back: it says what could not.
      const again = await ask(tools, stage)
      if (again !== null && again.state !== 'stuck') return again
      return state === 'reverted' ? byItself : unknown(host, state)
    }
  }
  // The host answers again, but its timer has not finished: it says what is left.
  const last = state === 'reverting' ? await ask(tools, stage) : null
  if (last === null) return unknown(host, state)
  return last.state === 'stuck' ? stillStuck(stage, last.why) : last
}

/** The host goes on by itself. What stood in its way, another ifreload or a lost quorum, may be over soon. */
async function ownTries(tools: Tools, stage: GenerationRef, stuck: StuckRollback): Promise<Reverted> {
  const { clock, report } = tools
  const { host } = stage
  const latest = clock.now() + graceSeconds * 1000
  const detail = `${host} cannot take the step back yet: ${stuck.problem}; ${triesText(host, stuck)}`
  report({ kind: 'waiting', detail })
  let isBack = false
  while (!isBack && clock.now() < latest) {
    await clock.sleep(againMs)
    isBack = (await stateOf(tools, stage)) === 'reverted'
  }
  // Only where somebody has come in since may the host ever stop trying: it might need just that to be reached.
  const last = (await ask(tools, stage)) ?? (isBack ? byItself : null)
  if (last?.state === 'reverted' && isBack) return { ...last, detail: `${last.detail}, not at the first try` }
  if (last !== null && last.state !== 'stuck') return last
  return stillStuck(stage, last?.why ?? stuck)
}

function stillStuck({ host, generation }: GenerationRef, why: StuckRollback): Reverted {
  return {
    state: 'unknown',
    stuck: generation,
    detail: `cannot be taken back yet: ${why.problem}; ${standsText(why)}; ${triesText(host, why)}. ${remedyFor(host, why)}`,
  }
}

/** What the host could not do. */
interface StuckThere {
  readonly state: 'stuck'
  readonly why: StuckRollback
}

/** Null where the host does not answer. */
async function ask(tools: Tools, stage: GenerationRef): Promise<Reverted | StuckThere | null> {
  const { host } = stage
  for (let attempt = 0; attempt < 2; attempt += 1) {
    try {
      const result = await rollBackGeneration(tools.session, stage)
      if (result.kind === 'stuck') return { state: 'stuck', why: result }
      const but = notBack(host, result)
      if (but !== null) return { state: 'unknown', detail: `reverted, but for ${but}` }
      return result.wasAlreadyDone ? byItself : { state: 'reverted', detail: 'reverted by the deployer' }
    } catch (error) {
      if (error instanceof HostRefusal) return byState(tools, stage, error)
      if (!(error instanceof FailureError)) throw error
      tools.session.renew(host)
    }
  }
  return null
}

/** What is not as before on a host that has taken a step back, in words; null where everything is. */
export function notBack(host: string, rollback: CompletedRollback): string | null {
  const { conflictingFiles: left, unrestorableFiles: lost } = rollback
  const texts = [
    ...(left.length === 0
      ? []
      : [`our entries in ${left.join(', ')}: somebody else wrote there at the same time, and it was left as it is`]),
    ...(lost.length === 0
      ? []
      : [
          `${lost.join(', ')}: the copy of what stood there is damaged, and the new ${lost.length === 1 ? 'file stays' : 'files stay'} in place until a deployment writes ${lost.length === 1 ? 'it' : 'them'} anew, with ${lost.map((path) => `--override ${host}:${path}`).join(' ')}`,
        ]),
  ]
  return texts.length === 0 ? null : texts.join('; ')
}

/** The host does not take it back because of this call: what it is in decides. */
async function byState(tools: Tools, stage: GenerationRef, refused: FailureError): Promise<Reverted | StuckThere> {
  const state = await stateOf(tools, stage)
  if (state === 'staged' || state === 'open') return { state: 'reverted', detail: 'nothing was put in place' }
  if (state === 'confirmed' || state === 'done')
    return { state: 'confirmed', detail: 'confirmed before it could be taken back' }
  if (state === 'reverted') return byItself
  if (state === 'reverting')
    return { state: 'stuck', why: { problem: refused.failure.what, on: 'files', retrySeconds: 10 } }
  return { state: 'unknown', detail: refused.failure.what }
}

/** What the generation is in; null where the host does not answer. */
export async function stateOf(
  { session }: Tools,
  { host, generation }: GenerationRef,
): Promise<GenerationState | null> {
  try {
    const facts = await inspect(host, session)
    return facts.generations.find(({ name }) => name === generation)?.state ?? 'open'
  } catch (error) {
    if (error instanceof FailureError) return null
    throw error
  }
}

function unknown(host: string, state: GenerationState | null): Reverted {
  const detail =
    state === null
      ? 'does not answer; it takes the step back by itself, at the latest when it boots'
      : `the step is ${state} there`
  return { state: 'unknown', detail: `${host} ${detail}` }
}
