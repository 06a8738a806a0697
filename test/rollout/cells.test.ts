/** Tests how a rollout splits hosts into independent cells. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostEffect, RolloutLayer } from '../../renderers/renderer.ts'
import { quorumCellsRenderer, splitIntoCells, generateSyntheticLab } from '../../scripts/lib/bench/synthetic-labs.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { partitionHostsForSeparateDeploys } from '../../scripts/lib/rollout/ordering/step-sequences.ts'
import { renderers } from '../../renderers/index.ts'
import { planChange, threeNodeRendering } from './lab.ts'
import { sketchRendering, type GroupSketch, type PartSketch } from './sketch.ts'

const hosts = ['a1', 'a2', 'b1', 'b2', 'c1']
const quorums = ['a', 'b'].map((cell): GroupSketch => ({
  id: `quorum.${cell}`,
  kind: 'quorum',
  minimum: 1,
  members: [{ id: `quorum.${cell}@${cell}1` }, { id: `quorum.${cell}@${cell}2` }],
}))

/** Every host has two parts, which are applied in order. */
function lab(
  text: string,
  layer: RolloutLayer = 1,
  more: readonly GroupSketch[] = [],
  effect: Partial<HostEffect> = {},
): LabRendering {
  const parts = hosts.flatMap((host): PartSketch[] => [
    { host, part: 'first', layer, files: text, effect },
    { host, part: 'second', layer: 2, files: text },
  ])
  return sketchRendering(parts, [...quorums, ...more])
}

function rolloutFrom(before: LabRendering, after: LabRendering) {
  const result = planChange(before, after)
  if (result.kind === 'rollout') return result
  return assert.unreachable(JSON.stringify(result.refusals)) as never
}

function cellsFrom(before: LabRendering, after: LabRendering) {
  return partitionHostsForSeparateDeploys(before.hosts, after, rolloutFrom(before, after).sequences)
}

const own = { a1: ['a1', 'a2'], b1: ['b1', 'b2'], c1: ['c1'] }

test('hosts that share a quorum form one cell whatever changes, and an unrelated host forms its own', () => {
  assert.equal(cellsFrom(lab('old'), lab('new')), own)
  assert.equal(cellsFrom(lab('old'), lab('old')), own)
  assert.equal(cellsFrom(threeNodeRendering(), threeNodeRendering({ interfaces: 'new' })), {
    pve1: ['pve1', 'pve2', 'pve3'],
  })
})

test('a change that opens or restricts access puts all hosts in one cell', () => {
  for (const layer of [0, 9] as const) assert.equal(cellsFrom(lab('old', layer), lab('new', layer)), { a1: hosts })
})

test('a group that gates a step puts its members in one cell, even with a minimum of 0', () => {
  const pool: GroupSketch = { id: 'first', minimum: 0, members: [{ id: 'first@a1' }, { id: 'first@c1' }] }
  assert.equal(cellsFrom(lab('old', 1, [pool]), lab('new', 1, [pool])), { a1: ['a1', 'a2', 'c1'], b1: ['b1', 'b2'] })
})

test('every step is in one strand, in the order of the waves', () => {
  const { rollout, sequences: all } = rolloutFrom(lab('old'), lab('new'))
  assert.is(all.length, 5)
  assert.equal(
    all
      .flat(2)
      .map(({ id }) => id)
      .toSorted((a, b) => a - b),
    rollout.waves.flat().map(({ id }) => id),
  )
  for (const strand of all) {
    assert.equal(
      strand.flat().map(({ part }) => part),
      ['first', 'second'],
    )
  }
})

test('a generated lab of 300 hosts splits into the cells that it was generated with', () => {
  const registry = [...renderers, quorumCellsRenderer]
  const sides = ([0, 1] as const).map((edition) => {
    const defined = parseAndValidateLab(generateSyntheticLab({ hosts: 300, shape: 'cells', edition }), 'lab', registry)
    return renderLab(defined.lab!, registry, {}).rendering
  }) as [LabRendering, LabRendering]
  const cells = splitIntoCells(300).map((cell) => cell.hosts)
  assert.equal(Object.values(cellsFrom(...sides)), cells)
})

test.run()
