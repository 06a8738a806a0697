import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostAction } from '../../renderers/renderer.ts'
import { mergeSystemdUnitActions } from '../../scripts/lib/rollout/steps/merge-steps.ts'

type Do = Extract<HostAction, { unit: string }>['do']

function unit(name: string, ...orders: readonly Do[]): readonly HostAction[] {
  return orders.map((order) => ({ unit: name, do: order }))
}

const reloadUnits: HostAction = { run: ['systemctl', 'daemon-reload'] }

test('duplicate actions are merged', () => {
  assert.equal(mergeSystemdUnitActions([unit('a', 'reload'), unit('a', 'reload')]), unit('a', 'reload'))
  assert.equal(mergeSystemdUnitActions([[reloadUnits], [reloadUnits]]), [reloadUnits])
})

test('a restart replaces the start and reload of its own unit only', () => {
  const merged = mergeSystemdUnitActions([
    unit('a', 'enable', 'start', 'reload'),
    unit('a', 'restart'),
    unit('b', 'reload'),
  ])
  assert.equal(merged, [...unit('a', 'enable', 'restart'), ...unit('b', 'reload')])
})

test('a unit is enabled before it is started, and started before it is reloaded', () => {
  assert.equal(
    mergeSystemdUnitActions([unit('a', 'reload'), unit('a', 'start', 'enable')]),
    unit('a', 'enable', 'start', 'reload'),
  )
})

test('a command stays before the unit action that follows it, in either order of the lists', () => {
  const merged = [reloadUnits, ...unit('a', 'restart')]
  assert.equal(mergeSystemdUnitActions([unit('a', 'restart'), [reloadUnits, ...unit('a', 'restart')]]), merged)
  assert.equal(mergeSystemdUnitActions([[reloadUnits, ...unit('a', 'restart')], unit('a', 'restart')]), merged)
})

test('several commands keep their order', () => {
  const commands: readonly HostAction[] = ['c', 'a', 'b'].map((name) => ({ run: [name] }))
  assert.equal(mergeSystemdUnitActions([commands.slice(0, 2), commands.slice(1)]), commands)
})

test('merging loses no action, except those that a restart replaces', async () => {
  const act = fc.record({
    unit: fc.constantFrom('a', 'b'),
    do: fc.constantFrom<Do>('enable', 'start', 'reload', 'restart', 'stop', 'disable'),
  })
  await fc.assert(
    fc.property(fc.array(fc.array(act)), (lists) => {
      const merged = mergeSystemdUnitActions(lists).map((each) => JSON.stringify(each))
      assert.is(new Set(merged).size, merged.length)
      for (const each of lists.flat()) {
        const restart = JSON.stringify({ unit: each.unit, do: 'restart' })
        assert.ok(merged.includes(JSON.stringify(each)) || merged.includes(restart))
      }
    }),
  )
})

test.run()
