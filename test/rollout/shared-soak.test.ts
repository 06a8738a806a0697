/** Tests which restarts of different layers share a wave, and with it their soak. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostAction, RolloutLayer } from '../../renderers/renderer.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { isExhaustiveRun } from '../tools/cases.ts'
import { expectRollout } from './lab.ts'
import { type Dice, seededDice } from './simulator/dice.ts'
import { deriveSimulatorFacts } from './simulator/facts.ts'
import { findGateErrors } from './simulator/gates.ts'
import { findUnsafeInstants } from './simulator/interleaving.ts'
import { formatPlannerCase } from './simulator/lab-case.ts'
import { matchStepsToJobs } from './simulator/run.ts'
import { findWrongStepFigures } from './simulator/step-figures.ts'
import { type GroupSketch, sketchRendering, withGuests } from './sketch.ts'

interface Daemon {
  readonly part: string
  readonly layer: RolloutLayer
  readonly hosts: readonly string[]
  readonly acts?: readonly HostAction[]
  readonly offers?: GroupSketch['offers']
  /** The members that each of its own members needs. */
  readonly needs?: readonly string[]
}

const metrics: Daemon = { part: 'metrics', layer: 1, hosts: ['m1', 'm2'] }
const names: Daemon = { part: 'names', layer: 2, hosts: ['d1', 'd2'] }
const directory: Daemon = { part: 'directory', layer: 3, hosts: ['l1', 'l2'] }
const reload = ({ part }: Daemon): readonly HostAction[] => [{ unit: `${part}.service`, do: 'reload' }]

/** Each daemon is a pool of guests, and is restarted unless it has `acts`. All guests are in one cell. */
function renderDaemons(daemons: readonly Daemon[], version: string): LabRendering {
  const parts = daemons.flatMap(({ part, layer, hosts, acts }) =>
    hosts.map((host) => {
      const interrupts = acts === undefined ? [`${part}@${host}`] : []
      const effect = { acts: acts ?? [{ unit: `${part}.service`, do: 'restart' as const }], interrupts }
      return { host, part, layer, files: version, settings: { version }, effect }
    }),
  )
  const groups = daemons.map(({ part, hosts, offers, needs }) => ({
    id: part,
    minimum: 1,
    ...(offers !== undefined && { offers }),
    members: hosts.map((host) => ({ id: `${part}@${host}`, needs: [['net:lan@pve1'], ...(needs ? [needs] : [])] })),
  }))
  return withGuests(sketchRendering(parts, groups))
}

function listWaves(...daemons: readonly Daemon[]): readonly string[] {
  const { waves } = expectRollout(renderDaemons(daemons, 'old'), renderDaemons(daemons, 'new'), { last: [] })
  return waves.map((wave) => wave.map(({ writes }) => writes[0]?.host).join(' '))
}

const apart = ['m1', 'm2', 'd1', 'd2']

test('the canaries of unrelated services share a wave, and the other members follow', () => {
  assert.equal(listWaves(metrics, names), ['m1 d1', 'm2 d2'])
  assert.equal(listWaves(metrics, directory), ['m1 l1', 'm2 l2'])
})

test('the infrastructure still follows the name servers', () => {
  assert.equal(listWaves(metrics, names, directory), ['m1 d1', 'm2 d2', 'l1', 'l2'])
})

test('the only name server is not restarted beside its clients', () => {
  const [before, after] = ['old', 'new'].map((version) =>
    renderDaemons([metrics, { ...names, hosts: ['d1'] }], version),
  )
  const { waves } = expectRollout(before!, after!, { last: [], acceptOutage: ['names'] })
  assert.equal(
    waves.map(({ length }) => length),
    [1, 1, 1],
  )
})

test("an application's reload shares its wave with restarts, but that of a name server comes first", () => {
  assert.equal(listWaves({ ...metrics, acts: reload(metrics) }, names), ['m1 d1', 'm2 d2'])
  assert.equal(listWaves(metrics, { ...names, acts: reload(names) }), ['d1', 'd2', 'm1', 'm2'])
})

test('services on one host keep the order of their layers', () => {
  assert.equal(listWaves(metrics, { ...names, hosts: metrics.hosts }), ['m1', 'm2 m1', 'm2'])
})

test('a service does not change together with one that it needs', () => {
  assert.equal(listWaves({ ...metrics, needs: ['names@d1', 'names@d2'] }, names), apart)
})

test('the parts of one service keep the order of their layers', () => {
  assert.equal(listWaves({ ...metrics, part: 'custom.metrics' }, { ...names, part: 'custom.names' }), apart)
})

test("an item that runs the user's own command keeps its place", () => {
  const acts: readonly HostAction[] = [{ run: ['refresh'] }, ...reload(metrics)]
  assert.equal(listWaves({ ...metrics, part: 'custom.metrics', acts }, names), apart)
})

test('routers, networks and SSH access share no wave with another layer', () => {
  const offers = [{ kind: 'way-out', title: 'the way out', network: 'lan' }] as const
  assert.equal(listWaves(metrics, { ...names, layer: 3, offers }), apart)
  assert.equal(listWaves(metrics, { ...names, layer: 3, part: 'custom.router' }), apart)
  for (const layer of [4, 5, 7] as const) assert.equal(listWaves(metrics, { ...names, layer }), apart)
})

function randomDaemons(dice: Dice): readonly Daemon[] {
  const daemons: Daemon[] = []
  for (const part of ['a', 'b', 'c', 'd'].slice(0, 2 + dice.below(3))) {
    const first = dice.below(7)
    const hosts = Array.from({ length: 2 + dice.below(2) }, (_, index) => `g${first + index}`)
    const daemon: Daemon = { part, layer: dice.pick([1, 2, 3] as const), hosts }
    const needed = daemons.length > 0 && dice.chance(1, 3) ? dice.pick(daemons) : undefined
    const needs = needed?.hosts.map((host) => `${needed.part}@${host}`)
    daemons.push({ ...daemon, ...(needs && { needs }), ...(dice.chance(1, 4) && { acts: reload(daemon) }) })
  }
  return daemons
}

test('in random labs, shared waves keep every group safe at every instant, whichever host fails', () => {
  const cases = isExhaustiveRun ? 3000 : 100
  let shared = 0
  for (let seed = 0; seed < cases; seed += 1) {
    const daemons = randomDaemons(seededDice(seed))
    const [before, after] = [renderDaemons(daemons, 'old'), renderDaemons(daemons, 'new')]
    const lab = { before, after, last: [], lost: [], acceptOutage: [] }
    const rollout = expectRollout(before, after, lab)

    const facts = deriveSimulatorFacts(lab)
    const run = matchStepsToJobs(facts, rollout)
    const checks = [findUnsafeInstants, findWrongStepFigures, findGateErrors]
    const errors = [...run.faults, ...checks.flatMap((check) => check(facts, run))]
    if (errors.length > 0) throw new Error([`seed ${seed}`, ...errors.slice(0, 5), formatPlannerCase(lab)].join('\n'))

    const restarts = rollout.waves.map((wave) => wave.filter(({ interrupts }) => interrupts.length > 0))
    if (restarts.some((steps) => new Set(steps.map(({ layer }) => layer)).size > 1)) shared += 1
  }
  assert.ok(shared > cases / 10, `only ${shared} labs had restarts of two layers in one wave`)
})

test.run()
