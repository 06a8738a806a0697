/**
 * Tests properties of every rollout other than safety, and that the simulator, which checks safety, detects a faulty
 * planner.
 */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { compileFunction } from 'node:vm'
import { build } from 'esbuild'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listRenderedFileChanges, type FileChange } from '../../scripts/lib/bundle/compare.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { findExportingFile } from '../conventions/source-tree.ts'
import { plannerMutations } from './planted-faults.ts'
import { replaceByShape } from './same-shape.ts'
import { randomCephCase } from './simulator/ceph-labs.ts'
import { planAndSimulate } from './simulator/plan-and-simulate.ts'
import { randomPlannerCase } from './simulator/random-lab.ts'
import type { PlannerCase } from './simulator/lab-case.ts'
import { sketchRendering, type PartSketch } from './sketch.ts'

/** The number of labs within which an injected bug must be detected. */
const tried = 1000

test('the plan does not depend on the order of hosts and changes', () => {
  for (let seed = 0; seed < 110; seed += 1) {
    const lab = seed < 100 ? randomPlannerCase(seed) : randomCephCase(seed)
    const changes = listRenderedFileChanges(lab.before, lab.after)
    const turned = planRollout(
      shuffled(lab.before, seed),
      shuffled(lab.after, seed + 1),
      rotated(changes, seed),
      [],
      lab,
    )
    assert.equal(turned, planRollout(lab.before, lab.after, changes, [], lab), `seed ${seed}`)
  }
})

function shuffled(side: LabRendering, turn: number): LabRendering {
  return { ...side, hosts: Object.fromEntries(rotated(Object.entries(side.hosts).toReversed(), turn)) }
}

function rotated<T>(items: readonly T[], turn: number): readonly T[] {
  const at = items.length === 0 ? 0 : turn % items.length
  return [...items.slice(at), ...items.slice(0, at)]
}

/** Cases that random generation rarely produces, followed by the first random ones. */
const labs: PlannerCase[] = [twoWays([]), twoWays(['a2']), deadMaster()]

/** Seeds in the order in which they are tried. Seeds that expose hard-to-find bugs come first, only to save time. */
const turns = [...new Set([0, 1, 2, 117, 147, 158, 224, 427, 478, 909, 929, ...Array(tried).keys()])]

test('the simulator finds every fault that is planted in the planner', async () => {
  const planner = await plannerSource()
  assert.not(isFound(loaded(planner), 200), 'a planner without a planted fault')
  const missed = plannerMutations.filter(([name, code, instead]) => {
    const faulty = code.split('\n').reduce((source, place) => {
      const [one = '', ...more] = replaceByShape(source, place, instead)
      assert.ok(one !== '' && more.length === 0, `"${name}": the planner has not exactly one place like ${place}`)
      return one
    }, planner)
    return !isFound(loaded(faulty))
  })
  assert.equal(missed, [])
})

/** Whether any lab exposes the planner's bug. */
function isFound(planner: typeof planRollout, most = tried): boolean {
  return turns
    .slice(0, most)
    .some((seed) => planAndSimulate(planner, (labs[seed] ??= randomPlannerCase(seed))).faults.length > 0)
}

/**
 * A guest that is connected through either of two nodes, in a group without a minimum. Random generation rarely
 * produces this lab.
 */
function twoWays(lost: readonly string[]): PlannerCase {
  const side = (files: string) => {
    const nodes = ['a1', 'a2'].map((host): PartSketch => {
      const text = lost.includes(host) ? 'old' : files
      return { host, part: 'net', layer: 7, files: text, effect: { interrupts: [`net:lan@${host}`] } }
    })
    const foot = { id: 'foot@a3', needs: [['net:lan@a1', 'net:lan@a2']], provides: ['net:lan@a3'] }
    const serve = { id: 'serve@a3', needs: [['net:lan@a3']] }
    return sketchRendering(
      [...nodes, { host: 'a3', part: 'serve' }],
      [
        { id: 'foot', minimum: 0, members: [foot] },
        { id: 'serve', minimum: 1, members: [serve] },
      ],
    )
  }
  return { before: side('old'), after: side('new'), last: [], lost, acceptOutage: [] }
}

/** The router's master is lost, and the host that took over is updated last. */
function deadMaster(): PlannerCase {
  const hosts = ['a1', 'a2', 'a3', 'a4']
  const side = (next: string) => {
    const parts = hosts.flatMap((host): PartSketch[] => [
      { host, part: 'net', layer: 7, files: host === 'a1' ? 'old' : next, effect: { interrupts: [`net@${host}`] } },
      { host, part: 'router' },
    ])
    const nets = hosts.map((host) => ({ id: `net@${host}`, provides: [`net:lan@${host}`] }))
    const routers = hosts.toReversed().map((host) => ({ id: `router@${host}`, needs: [[`net:lan@${host}`]] }))
    return sketchRendering(parts, [
      { id: 'net', minimum: 2, members: nets },
      { id: 'router', minimum: 1, members: routers },
    ])
  }
  return { before: side('old'), after: side('new'), last: [], lost: ['a1'], acceptOutage: [] }
}

/**
 * Bundles the planner and its imports into one script. Variables are renamed in the bundle, so an injected bug cannot
 * depend on a variable name.
 */
async function plannerSource(): Promise<string> {
  const entryPoints = [join(quoratePackageRoot, findExportingFile('planRollout'))]
  const options = { write: false, bundle: true, format: 'cjs', platform: 'node', minifyIdentifiers: true } as const
  return (await build({ entryPoints, ...options })).outputFiles[0]?.text ?? ''
}

function loaded(source: string): typeof planRollout {
  const module = { exports: { planRollout } }
  compileFunction(`'use strict';${source}`, ['module', 'require'])(module, createRequire(import.meta.url))
  return module.exports.planRollout
}

test('a harmless change to 300 hosts is planned as a single wave', () => {
  const names = Array.from({ length: 300 }, (_, index) => `host${index}`)
  const side = (text: string): LabRendering => wide(names, text)
  const changes: readonly FileChange[] = listRenderedFileChanges(side('old'), side('new'))
  const result = planRollout(side('old'), side('new'), changes, [], { last: [] })
  assert.is(result.kind === 'rollout' && result.rollout.waves.length, 1)
})

function wide(names: readonly string[], text: string): LabRendering {
  return sketchRendering(names.map((host) => ({ host, part: 'motd', files: text })))
}

test.run()
