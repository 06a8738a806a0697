/** Random labs in which some members are down. The simulator, which shares no code with the gate, counts the healthy ones. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { mapValues } from '../../renderers/shared/collections.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { namedProbe, runGates, type GateScene } from '../engine/scripted-gate.ts'
import { isExhaustiveRun } from '../tools/cases.ts'
import { seededDice } from './simulator/dice.ts'
import { deriveSimulatorFacts } from './simulator/facts.ts'
import { availableWeight, groupDemandsAtInstant } from './simulator/group-demands.ts'
import { randomGuestCase } from './simulator/guest-labs.ts'
import type { SimulatorJob } from './simulator/job.ts'
import type { PlannerCase } from './simulator/lab-case.ts'
import { randomPlannerCase } from './simulator/random-lab.ts'

const seeds = [...Array(isExhaustiveRun ? 500 : 80).keys()]

function withProbes(rendering: LabRendering): LabRendering {
  const hosts = mapValues(rendering.hosts, (bundle) => ({
    ...bundle,
    groups: bundle.groups.map((group) => ({
      ...group,
      members: group.members.map((member) => ({ ...member, up: [namedProbe(member.id)] })),
    })),
  }))
  return { ...rendering, hosts }
}

/** Takes some members of the groups of these kinds down, and asserts every wave that starts. */
async function deployWithFailures(lab: PlannerCase, seed: number, kinds: readonly string[]) {
  const facts = deriveSimulatorFacts({ ...lab, moves: [] })
  const dice = seededDice(seed + 1)
  const members = facts.groups.flatMap(({ kind, before }) => (kinds.includes(kind) ? (before?.members ?? []) : []))
  const candidates = members.filter(({ id, provides }) => provides.length === 0 && facts.isIn('before', id))
  const failing = new Set(candidates.filter(() => dice.chance(1, 3)).map(({ id }) => id))
  const downAtFirst = new Set(failing)

  const done = new Set<SimulatorJob>()
  const tried = new Set<string>()
  const judged = new Set<string>()
  const onWave: GateScene['onWave'] = (steps) => {
    const active = facts.jobs.filter(({ part, hosts }) =>
      steps.some(({ parts, writes }) => parts.includes(part) && hosts.includes(writes[0]!.host)),
    )
    const during = new Set([...failing, ...facts.fall(active.flatMap(({ away }) => [...away]))])
    for (const group of facts.groups.filter(({ id, worked }) => worked && !lab.acceptOutage.includes(id)))
      for (const demand of groupDemandsAtInstant(facts, group, { done, active })) {
        const least = Math.min(demand.needs, availableWeight(demand, failing))
        assert.ok(availableWeight(demand, during) >= least, `seed ${seed}: step ${steps[0]?.id} breaks ${group.id}`)
      }
    for (const job of active) done.add(job)

    // A healthy member gets a change only once the repairs in its group are known to have worked.
    for (const { awaits = [] } of steps) for (const id of awaits) judged.add(id)
    const touched = active.flatMap(({ own, away }) => [...own, ...away])
    const healthy = touched.filter((id) => facts.isIn('before', id) && !downAtFirst.has(id))
    for (const { ids } of facts.groups.filter((group) => healthy.some((id) => group.ids.has(id))))
      for (const id of tried.intersection(ids)) assert.ok(judged.has(id), `seed ${seed}: ${id} is not judged in time`)
    for (const { repairs = [], mayStayDown = [] } of steps)
      for (const id of repairs) (mayStayDown.includes(id) ? tried : judged).add(id)
  }

  const sides = { before: withProbes(lab.before), after: withProbes(lab.after) }
  const { failure } = await runGates({ ...lab, ...sides, failing, onWave })
  return { code: failure?.code, repaired: downAtFirst.size - failing.size, deferred: tried.size }
}

test("no step lowers the number of healthy members below a group's minimum, unless that outage was accepted", async () => {
  const results = []
  for (const seed of seeds) results.push(await deployWithFailures(randomPlannerCase(seed), seed, ['pool', 'quorum']))

  assert.ok(results.some(({ repaired }) => repaired > 0))
  assert.ok(results.some(({ deferred }) => deferred > 0))
  assert.ok(results.some(({ code }) => code === 'group-unhealthy'))
})

test('members that are down never block a change that reaches every member of their pool', async () => {
  let repaired = 0
  for (const seed of seeds) {
    const result = await deployWithFailures(randomGuestCase(seed), seed, ['pool'])
    assert.is.not(result.code, 'group-unhealthy', `seed ${seed}`)
    repaired += result.repaired
  }
  assert.ok(repaired > seeds.length)
})

test.run()
