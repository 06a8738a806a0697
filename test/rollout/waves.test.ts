import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { exclusiveMode, type StepLocks } from '../../scripts/lib/rollout/safety/claims.ts'
import type { Step } from '../../scripts/lib/rollout/rollout.ts'
import { splitIntoSequences } from '../../scripts/lib/rollout/ordering/step-sequences.ts'
import { packStepsIntoParallelWaves } from '../../scripts/lib/rollout/ordering/waves.ts'

/** The pairwise definition of a conflict. The planner instead tracks the latest wave for each lock. */
function clash(a: StepLocks, b: StepLocks): boolean {
  return [...a].some(([key, company]) => {
    const other = b.get(key)
    return other !== undefined && (company === exclusiveMode || other === exclusiveMode || company !== other)
  })
}

const claims = fc
  .dictionary(fc.constantFrom('host', 'group', 'cell', 'member'), fc.constantFrom(exclusiveMode, 'layer 1', 'layer 2'))
  .map((each): StepLocks => new Map(Object.entries(each)))

test('each step is in the first wave after all earlier steps that it conflicts with', async () => {
  await fc.assert(
    fc.property(fc.array(claims), (steps) => {
      const numbers = packStepsIntoParallelWaves(steps)
      for (const [index, step] of steps.entries()) {
        const clashing = numbers.slice(0, index).filter((_, other) => clash(steps[other] ?? new Map(), step))
        assert.is(numbers[index], Math.max(-1, ...clashing) + 1)
      }
    }),
  )
})

/** Creates a step with this ID that is gated on one group. */
const asking = (id: number, group: string) => ({ id, writes: [], gate: [group], whole: [] }) as unknown as Step

test('steps in different strands share no conflicting lock and no gate, and no step is lost', async () => {
  const asked = fc.array(fc.record({ claims, group: fc.integer({ min: 0, max: 20 }) }), { minLength: 1, maxLength: 12 })
  let divided = 0
  await fc.assert(
    fc.property(asked, (all) => {
      const numbers = packStepsIntoParallelWaves(all.map((each) => each.claims))
      const inOrder = all.map((each, index) => ({
        ...each,
        wave: numbers[index] ?? 0,
        step: asking(index, `${each.group}`),
      }))
      const byWave = [...new Set(numbers)]
        .toSorted((a, b) => a - b)
        .map((wave) => inOrder.filter((each) => each.wave === wave))
      const strands = splitIntoSequences(
        byWave.map((wave) => wave.map((each) => each.step)),
        byWave.flat().map((each) => each.claims),
      )
      const found = strands.map((strand) => strand.flat().map(({ id }) => inOrder[id]!))
      assert.is(found.flat().length, all.length)
      if (found.length > 1) divided += 1
      for (const [index, one] of found.entries())
        for (const other of found.slice(index + 1).flat())
          for (const each of one) assert.ok(!clash(each.claims, other.claims) && each.group !== other.group)
      for (const strand of found)
        assert.equal(
          strand,
          strand.toSorted((a, b) => a.wave - b.wave),
        )
    }),
  )
  assert.ok(divided > 0, 'some rollouts have several strands')
})

test('steps without a common lock share a wave', () => {
  assert.equal(
    packStepsIntoParallelWaves([new Map([['host a', exclusiveMode]]), new Map([['host b', exclusiveMode]])]),
    [0, 0],
  )
})

test('steps that hold a lock in the same mode share a wave, and different modes get separate waves', () => {
  const step = (company: string) => new Map([['cell', company]])
  assert.equal(
    packStepsIntoParallelWaves([step('layer 1'), step('layer 1'), step('layer 2'), step('layer 2')]),
    [0, 0, 1, 1],
  )
})

test.run()
