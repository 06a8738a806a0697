/** Port forwards on real machines. The test program makes its own assertions. */
import * as assert from 'uvu/assert'
import type { LabEdit } from '../edited-lab.ts'
import { runTwinProgram, twinTest } from './rehearse.ts'

/** The demo lab with IPv6 in the guests' network, and the wiki as its only guest. */
const withWiki: readonly LabEdit[] = [
  ...['guests/dns1', 'guests/dns2', 'services/dnsmasq'].map((name): LabEdit => [`${name}.yaml`, '', null]),
  ['guests/wiki.yaml', null, "type: lxc\nvmid: 110\nnode: pve3\naddresses: { services: [10.0.1.80, 'fd00:1::80'] }\n"],
  ['networks.yaml', '[10.0.1.0/24]', "[10.0.1.0/24, 'fd00:1::/64']"],
  ...[1, 2, 3].map((id): LabEdit => [`nodes/pve${id}.yaml`, `10.0.1.1${id}`, `[10.0.1.1${id}, 'fd00:1::1${id}']`]),
]

twinTest(
  'a forward works through each node, before and after the router moves, and leaves nothing behind',
  async () => {
    // This change only puts the packages into the images.
    const firewall = 'hosts: [all]\nforwards: { git: { hosts: [nodes], tcp: [2222], guest: wiki } }\n'
    const change: LabEdit = ['services/firewall.yaml', null, firewall]
    assert.is(await runTwinProgram('docs/examples/demo', 'forwards.ts', withWiki, [change]), 'passed')
  },
)

twinTest.run()
