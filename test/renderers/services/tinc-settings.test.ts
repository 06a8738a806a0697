import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { tinc } from '../../../renderers/tinc/index.ts'
import { chooseTincConnectToPeers } from '../../../renderers/tinc/settings.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { withLabValue } from '../with-lab-value.ts'
import { loadTestLab } from '../lab-folder.ts'

test('with three or more hosts, each pair connects in exactly one direction, and every host has a ConnectTo', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 3, max: 40 }), (count) => {
      const hosts = Array.from({ length: count }, (_, index) => `node-${index}`)
      const ways = hosts.flatMap((host) =>
        chooseTincConnectToPeers(hosts, host).map((other) => [host, other].toSorted().join(' ')),
      )
      assert.is(new Set(ways).size, (count * (count - 1)) / 2)
      assert.is(ways.length, new Set(ways).size, 'no pair by both')
      for (const host of hosts) assert.ok(chooseTincConnectToPeers(hosts, host).length > 0, host)
    }),
  )
})

test('two hosts connect to each other, and a single host has no ConnectTo', () => {
  assert.equal(chooseTincConnectToPeers(['a', 'b'], 'a'), ['b'])
  assert.equal(chooseTincConnectToPeers(['a', 'b'], 'b'), ['a'])
  assert.equal(chooseTincConnectToPeers(['a'], 'a'), [])
})

const example = await loadTestLab('example')
const atHome = (lab: Lab, host: string, ip: string) =>
  withLabValue(lab, ['hosts', host, 'addresses', 'public', 'addresses'], [{ ip, prefix: 24, family: 4 }])

test('a host behind NAT connects to all others, and no host connects to it', () => {
  const all = tinc.settings(atHome(example, 'pve3', '192.168.1.13'))
  const looked = Object.entries(all).map(([host, { vpns }]) => [host, vpns['cluster']?.connectTo])
  assert.equal(looked, [
    ['pve1', ['pve2']],
    ['pve2', []],
    ['pve3', ['pve1', 'pve2']],
  ])
  assert.is(
    tinc.flows?.(atHome(example, 'pve3', '192.168.1.13'))[0]?.from,
    null,
    'its source address is that of its router',
  )
})

test('two hosts behind different NAT routers get a warning, because neither can connect to the other', () => {
  const one = atHome(example, 'pve3', '192.168.1.13')
  assert.equal(tinc.problems(one), [])
  const found = tinc.problems(atHome(one, 'pve2', '192.168.2.12')).map(({ rule, severity }) => `${severity} ${rule}`)
  assert.equal([...new Set(found)], ['warning nodes-apart'])
  assert.equal(tinc.problems(atHome(one, 'pve2', '192.168.1.12')), [], 'in one network at home they reach each other')
})

test.run()
