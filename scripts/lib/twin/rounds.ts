/**
 * The change on a twin, once for every fault on its way: before the next of those the hosts go back to the base, so that no fault hides another. What goes
 * wrong after the rollout needs none of its own.
 */
import type { Fault } from './faults/fault.ts'
import { heldByAll } from './machines/held.ts'
import { rollOut, type Rolled } from './rolled.ts'
import { groupsOf } from '../bundle/groups-of.ts'
import { noFullSoaks, healthyMs, type RehearsalContext } from './rehearsal-context.ts'
import { untilHealthy } from './sampling/group-health.ts'

export interface Round {
  readonly rolled: Rolled
  /** What was not well when it was over; null where all was. */
  readonly unwell: string | null
  /** When that was known: milliseconds since 1970. */
  readonly whole: number
  /** By host: "old", "new", or what is mixed. */
  readonly held: Readonly<Record<string, string>>
}

export interface Rounds {
  /** At least one, in the order of the faults. */
  readonly rounds: readonly Round[]
  /** Why there are no more, where faults are left; null where all had their turn. */
  readonly stopped: string | null
}

/** `bare`: nothing was deployed before, and there is at most one fault. `resume`: called for a machine that was switched on again. */
export async function roundsOf(
  context: RehearsalContext,
  faults: readonly Fault[],
  bare: boolean,
  resume: (host: string) => void,
): Promise<Rounds> {
  const rounds = [await round(context, faults[0] ?? null, bare, resume)]
  for (const [index, fault] of faults.slice(1).entries()) {
    const why = rounds.at(-1)?.unwell ?? (fault.step === 0 ? null : await goBack(context))
    if (why !== null) {
      const left = faults.length - index - 1
      return { rounds, stopped: `${left} ${left === 1 ? 'fault was' : 'faults were'} not tried: ${why}` }
    }
    rounds.push(await round(context, fault, bare, resume))
  }
  return { rounds, stopped: null }
}

async function round(
  context: RehearsalContext,
  fault: Fault | null,
  bare: boolean,
  resume: (host: string) => void,
): Promise<Round> {
  const { twin, sides, groups } = context
  const rolled = await rollOut(context, fault, bare, resume)
  const unwell = await untilHealthy(groups, twin.machine, healthyMs)
  const whole = Date.now()
  return { rolled, unwell, whole, held: await heldByAll(twin, sides) }
}

/** By an ordinary run, as a person would. Why it did not work; null where it did. */
async function goBack({ twin, sides, deploy, stage, event }: RehearsalContext): Promise<string | null> {
  stage('going back to the base for the next fault')
  const how = { former: sides.after.rendering, adopt: false, without: [], fullSoaksFrom: noFullSoaks }
  const outcome = await deploy(sides.before, how, event).outcome
  if (outcome?.exit !== 0)
    return `the hosts cannot go back to the base: ${outcome?.failure?.what ?? 'the deployment ended without a result'}`
  const unwell = await untilHealthy(groupsOf(sides.before.rendering), twin.machine, healthyMs)
  return unwell === null ? null : `the base is not complete again: ${unwell}`
}
