/** Checks that all groups keep their minimum at every instant of a wave whose steps run in parallel. */
import { type Dice, seededDice } from './dice.ts'
import type { SimulatorFacts } from './facts.ts'
import type { GroupPair } from './job.ts'
import type { SimulatedRun, SimulatedStep } from './run.ts'
import { groupDemandsAtInstant, type RolloutInstant, jobReliesOnGroup, availableWeight } from './group-demands.ts'

/**
 * Up to this many parallel steps, all instants are checked. With more, only the worst instant, one per step and some
 * random ones are checked.
 */
const maxExhaustiveSteps = 3

export function findUnsafeInstants(facts: SimulatorFacts, run: SimulatedRun): readonly string[] {
  return run.waves.flatMap((wave, index) => {
    const found = waveInstants(wave, seededDice(index)).flatMap((instant) => checkInstant(facts, wave, instant))
    return found.map((error) => `wave ${index + 1}: ${error}`)
  })
}

type Phase = 'waits' | 'active' | 'done'

/** Steps on one host are merged, so they start and end together. */
function waveInstants(wave: readonly SimulatedStep[], dice: Dice): readonly (readonly Phase[])[] {
  const stepHosts = [...new Set(wave.map(({ job }) => job.hosts.join()))]
  const at = wave.map(({ job }) => stepHosts.indexOf(job.hosts.join()))
  return phaseCombinations(stepHosts.length, dice).map((phases) => at.map((place) => phases[place] as Phase))
}

function phaseCombinations(size: number, dice: Dice): readonly (readonly Phase[])[] {
  const phases: readonly Phase[] = ['active', 'waits', 'done']
  const all = (count: number): readonly (readonly Phase[])[] =>
    count === 0 ? [[]] : all(count - 1).flatMap((rest) => phases.map((phase) => [phase, ...rest]))
  if (size <= maxExhaustiveSteps) return all(size)
  const indexes = Array.from({ length: size }, (_, index) => index)
  return [
    indexes.map(() => 'active' as const),
    ...indexes.map((one) => indexes.map((other): Phase => (other === one ? 'active' : dice.pick(phases)))),
    ...Array.from({ length: 6 }, () => indexes.map(() => dice.pick(phases))),
  ]
}

function checkInstant(
  facts: SimulatorFacts,
  wave: readonly SimulatedStep[],
  phases: readonly Phase[],
): readonly string[] {
  const at = (phase: Phase) => wave.filter((_, index) => phases[index] === phase)
  const active = at('active').map(({ job }) => job)
  const instant = { done: new Set([...(wave[0]?.done ?? []), ...at('done').map(({ job }) => job)]), active }
  const away = new Set(active.flatMap((job) => [...job.away]))
  const down = active.length > 1 ? facts.fall([...away]) : away
  return [
    ...guardedGroups(facts, instant, down).flatMap((group) => findShortfalls(facts, group, instant, down)),
    ...at('waits').flatMap(({ step }) =>
      facts.groups
        .filter(({ id }) => step.gate.includes(id))
        .filter(({ before, ids }) =>
          [...ids].some(
            (id) =>
              down.has(id) &&
              before?.members.some((member) => member.id === id) === true &&
              ![...step.missing, ...(step.beside ?? [])].includes(id),
          ),
        )
        .map(({ id }) => `step ${step.id} cannot start whenever it likes: a step beside it takes members of ${id}`),
    ),
    ...at('active').flatMap((turn) => checkHostFailures(facts, turn, instant, down)),
  ]
}

/**
 * Returns the groups that worked before and that an active job affects. An untouched group below its minimum is not the
 * plan's fault.
 */
function guardedGroups(
  facts: SimulatorFacts,
  { active }: RolloutInstant,
  down: ReadonlySet<string>,
): readonly GroupPair[] {
  const candidates = facts.groups.filter((group) => group.worked && !facts.acceptOutage.includes(group.id))
  return candidates.filter(
    (group) => active.some((job) => jobReliesOnGroup(job, group)) || [...group.ids].some((id) => down.has(id)),
  )
}

function findShortfalls(
  facts: SimulatorFacts,
  group: GroupPair,
  instant: RolloutInstant,
  away: ReadonlySet<string>,
): readonly string[] {
  return groupDemandsAtInstant(facts, group, instant)
    .filter((demand) => availableWeight(demand, away) < demand.needs)
    .map(
      (demand) =>
        `${instant.active.map(({ key }) => key).join(' and ')} leave ${group.id} with ${availableWeight(demand, away)}, needs ${demand.needs}`,
    )
}

/** If a step claims that one more host may fail, that must hold whatever runs in parallel. */
function checkHostFailures(
  facts: SimulatorFacts,
  { step }: SimulatedStep,
  instant: RolloutInstant,
  away: ReadonlySet<string>,
): readonly string[] {
  if (instant.active.length < 2) return []
  const safe = step.groups.filter(({ margin, needs }) => margin > 0 && needs > 0)
  if (safe.length === 0) return []
  return facts.hosts.flatMap((host) => {
    const down = facts.fall([...away, ...facts.loss(host)])
    return facts.groups
      .filter(({ id }) => safe.some(({ group }) => group === id))
      .flatMap((group) => findShortfalls(facts, group, instant, down))
      .map((error) => `when ${host} dies in step ${step.id}, ${error}`)
  })
}
