import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostAction } from '../../renderers/renderer.ts'
import type { Rollout } from '../../scripts/lib/rollout/rollout.ts'
import { systemdFaultInjectionFiles, findSystemdUnitToInjectFault } from '../../scripts/lib/rehearsal/inject-fault.ts'

const rollout = (acts: readonly HostAction[]) =>
  ({ waves: [[{ id: 1, writes: [{ host: 'a', changes: [], acts }] }]] }) as unknown as Rollout

const cases: readonly (readonly [what: string, acts: readonly HostAction[], unit: string | null])[] = [
  ['the step restarts the unit', [{ unit: 'x.service', do: 'restart' }], 'x.service'],
  [
    'the step enables and reloads the unit',
    [
      { unit: 'x.service', do: 'enable' },
      { unit: 'x.service', do: 'reload' },
    ],
    'x.service',
  ],
  ['the step only enables the unit', [{ unit: 'x.service', do: 'enable' }], null],
  ['the step only runs a command', [{ run: ['corosync-cfgtool', '-R'] }], null],
  ['the step has no action', [], null],
]
for (const [what, acts, unit] of cases) {
  test(`a unit fault has ${unit === null ? 'no' : 'a'} target if ${what}`, () =>
    assert.is(findSystemdUnitToInjectFault(rollout(acts), 1, 'a'), unit))
}

test('a unit fault has no target if the step does not write to the host, or if there is no rollout', () => {
  const told = rollout([{ unit: 'x.service', do: 'restart' }])
  assert.is(findSystemdUnitToInjectFault(told, 1, 'b'), null)
  assert.is(findSystemdUnitToInjectFault(told, 2, 'a'), null)
  assert.is(findSystemdUnitToInjectFault(null, 1, 'a'), null)
})

test("the fault's drop-in overrides quorate's own, and is in /run so that a reboot removes it", () => {
  for (const name of ['config-refused', 'unit-dies'] as const) {
    const [dropIn = ''] = Object.keys(systemdFaultInjectionFiles(name, 'tinc@cluster.service'))
    assert.ok(dropIn.startsWith('/run/systemd/system/tinc@cluster.service.d/'), dropIn)
    assert.ok((dropIn.split('/').at(-1) ?? '') > 'quorate.conf', dropIn)
  }
})

test.run()
