/** The order of a new bridge under "options" and the guests that connect to it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'
import { renderLabValues } from '../settings/state.ts'

const base = [
  'networks.yaml: { iot: { carrier: physical, bridge: vmbr1, subnets: [10.9.30.0/24] } }',
  'guests/web.yaml: { create: {} }',
  'services/interfaces.yaml: { hosts: [nodes] }',
  'services/resolver.yaml: { hosts: [guests], servers: [192.0.2.53] }',
]
const bridge = 'services/interfaces.yaml: { options: { n1: { vmbr1: [bridge-ports eno2] } } }'

function listWaves(before: readonly string[], added: readonly string[]): readonly string[] {
  const old = renderLabValues(buildSmallLab(...base, ...before))
  const next = renderLabValues(buildSmallLab(...base, ...before, ...added))
  const result = planRollout(old, next, listRenderedFileChanges(old, next), renderers, { last: [] })
  if (result.kind !== 'rollout') throw new Error(JSON.stringify(result))
  return result.rollout.waves.map((wave) => [...new Set(wave.map(({ service }) => service))].join())
}

test('a new guest is created after its new bridge', () => {
  const guest = 'guests/cam.yaml: { type: lxc, vmid: 101, node: n1, addresses: { iot: 10.9.30.21 }, create: {} }'
  assert.equal(listWaves([], [bridge, guest]), ['interfaces', 'resolver'])
})

const nic = 'guests/web.yaml: { addresses: { iot: 10.9.30.20 } }'

test('an existing guest gets its NIC after the new bridge', () => {
  assert.equal(listWaves([], [bridge, nic]), ['interfaces', 'proxmox'])
})

test('a bridge that exists already does not delay its guests', () => {
  assert.equal(listWaves([bridge], [bridge.replace('eno2', 'eno3'), nic]), ['proxmox', 'interfaces'])
})

test.run()
