/** Tests the names that ZeroTier derives itself, and the interfaces that it must not send traffic over. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Lab } from '../../../renderers/renderer.ts'
import { zerotier } from '../../../renderers/zerotier/index.ts'
import { zerotierMacAddress, zerotierInterfaceName } from '../../../renderers/zerotier/naming.ts'
import { withLabValue } from '../with-lab-value.ts'
import { loadTestLab } from '../lab-folder.ts'

const visited = await loadTestLab('visited')
const example = await loadTestLab('example')

/** Values taken from real members. */
for (const [id, name] of [
  ['93afae59630d1f1d', 'ztzlgkgrt6'],
  ['08752e18b1faa61e', 'ztcdcnjpvp'],
  ['48d6023c46c1bfd8', 'ztosimha46'],
] as const) {
  test(`the interface of ${id} is ${name}`, () => assert.is(zerotierInterfaceName(id), name))
}

test("a member's MAC address is derived from its ID and the network ID, as in ZeroTier", () => {
  assert.is(zerotierMacAddress('8056c2e21c84a027', '87c29dbef6'), '26:27:46:81:5c:34')
  assert.is(zerotierMacAddress('8056c2e21c84a052', '87c29dbef6').slice(0, 2), '32')
})

test("ZeroTier avoids the lab's VPNs, but never its host's uplink", () => {
  const service = { id: '8056c2e21c84a027', subnets: ['10.147.17.0/24'], hosts: ['pve1', 'dns1'] }
  const avoided = (lab: Lab) => {
    const all = zerotier.settings({ ...lab, services: { ...lab.services, zerotier: service } })
    return [all['pve1']?.avoided, all['dns1']?.avoided]
  }
  const cluster = { subnets: ['10.0.0.0/24'], interfaces: ['cluster'] }
  const all = { subnets: ['10.0.0.0/24', '10.0.1.0/24'], interfaces: ['cluster', 'services', 'vmbr1'] }
  assert.equal(avoided(example), [all, cluster])
  const longer = withLabValue(example, ['networks', 'public', 'bridge'], 'vmbr10')
  assert.equal(avoided(longer)[0]?.interfaces, ['cluster', 'services'])
})

const stopsAndLeaves = /"stop".*"rm -f [^ ]*\/var\/lib\/zerotier-one\/networks\.d\/8056c2e21c84a027\.conf/

test('changing the network ID leaves the old network', () => {
  const after = withLabValue(visited, ['services', 'zerotier', 'id'], '8056c2e21c000001')
  const transition = zerotier.transition(zerotier.settings(visited), zerotier.settings(after))
  if (transition.kind !== 'rolling') throw new Error(transition.kind)
  assert.match(JSON.stringify(transition.effects?.['home1']?.['zerotier']?.acts), stopsAndLeaves)
})

test('a host that is no gateway any more leaves the network', () => {
  const [daemon] = zerotier.parts('home1', zerotier.settings(visited)['home1']!)
  assert.match(JSON.stringify(daemon?.onRemove.acts), stopsAndLeaves)
})

test.run()
