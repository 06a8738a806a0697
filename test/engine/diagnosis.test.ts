import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { diagnoseProbeFailures } from '../../scripts/lib/hosts/groups/diagnosis.ts'
import type { GroupHealth, HealthCheckSpec } from '../../scripts/lib/hosts/groups/group-health.ts'
import { buildHostHealthCheckSpec } from '../../scripts/lib/hosts/groups/host-health.ts'

const hosts = ['a', 'b', 'c']
const healthy: GroupHealth = {
  down: new Map(),
  unreachable: new Map(),
  disagreements: [],
  agreedValues: new Map(),
}
const gone = 'b cannot be reached: 192.0.2.2: no answer within 10 s'

function view(id: string): HealthCheckSpec {
  const members = hosts.map((host) => ({ id: `${id}@${host}`, host, votes: 1, needs: [], provides: [], up: [] }))
  return { group: { id, kind: 'pool', minimum: 2, soakSeconds: 0, members, agree: [] }, members }
}

/** b is down, and the other members report it as missing. */
const missing = (id: string) =>
  [
    view(id),
    {
      ...healthy,
      unreachable: new Map([['b', gone]]),
      down: new Map([
        [`${id}@a`, 'a does not reach b'],
        [`${id}@b`, gone],
      ]),
      disagreements: [`the members of ${id}: not the same everywhere`],
    },
  ] as const

const own = [
  buildHostHealthCheckSpec('b', []),
  { ...healthy, unreachable: new Map([['b', gone]]), down: new Map([['b', gone]]) },
] as const

test('an unreachable host is reported once, followed by the unhealthy groups', () => {
  const found = diagnoseProbeFailures([own], [missing('vpn'), missing('votes')], new Set())
  assert.is(found?.text, `${gone}; also unhealthy: vpn, votes`)
  assert.is(found?.text.split('cannot be reached').length, 2)
})

test('the full list contains every fault once', () => {
  const found = diagnoseProbeFailures([own], [missing('vpn')], new Set())
  assert.equal(found?.faults, [
    gone,
    'vpn@a: a does not reach b',
    `vpn@b: ${gone}`,
    'the members of vpn: not the same everywhere',
  ])
})

test('the failed probe of a changed host is reported before the groups that it makes unhealthy', () => {
  const failed = [
    buildHostHealthCheckSpec('b', []),
    { ...healthy, down: new Map([['b', 'vpn is active: failed']]) },
  ] as const
  const group = [view('vpn'), { ...healthy, down: new Map([['vpn@a', 'a does not reach b']]) }] as const
  assert.is(diagnoseProbeFailures([failed], [group], new Set())?.text, 'vpn is active: failed; also unhealthy: vpn')
})

test('without an unreachable host or a failed host probe, the first unhealthy group is reported', () => {
  const group = [view('vpn'), { ...healthy, down: new Map([['vpn@a', 'a does not reach b']]) }] as const
  const other = [view('votes'), { ...healthy, disagreements: ['the ring id: not the same everywhere'] }] as const
  const found = diagnoseProbeFailures([], [group, other], new Set())
  assert.is(found?.text, 'vpn@a: a does not reach b; also unhealthy: votes')
})

test('only three causes are shown, and the rest are counted', () => {
  const down = new Map(['1', '2', '3', '4', '5'].map((name) => [name, `${name} fails`]))
  const members = [...down.keys()].map((host) => ({ ...buildHostHealthCheckSpec(host, []).members[0]! }))
  const many = [
    { ...view('vpn'), members },
    { ...healthy, down },
  ] as const
  assert.is(diagnoseProbeFailures([many], [], new Set())?.text, '1 fails; 2 fails; 3 fails; and 2 more problems')
})

test('neither a host that counts as lost nor a healthy group is a fault', () => {
  const lone = [
    view('vpn'),
    { ...healthy, unreachable: new Map([['b', gone]]), down: new Map([['vpn@b', gone]]) },
  ] as const
  assert.is(diagnoseProbeFailures([], [lone], new Set(['b'])), null)
  assert.is(diagnoseProbeFailures([], [[view('vpn'), healthy]], new Set()), null)
})

test.run()
