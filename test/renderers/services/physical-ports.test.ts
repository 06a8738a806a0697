/** The NICs below a network, which the warnings about shared corosync links compare. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listPhysicalPorts } from '../../../renderers/shared/network/node-links.ts'
import { requireValidLabState } from '../../settings/state.ts'
import { interfaces, iot, iotPort } from '../mistakes/patches.ts'
import { buildSmallLab } from '../small-lab.ts'

test('the NICs are found below the bridges, bonds and VLANs under options', () => {
  const cases = {
    'vmbr1: [bridge-ports eno2.10]': ['eno2'],
    'vmbr1: [bridge-ports bond0], bond0: [bond-slaves eno2 eno3]': ['eno2', 'eno3'],
    'vmbr1: [bridge-ports vlan10], vlan10: [vlan-raw-device vmbr0]': ['eno1'],
    'vmbr1: [bridge-ports none]': ['vmbr1'],
    'vmbr1: [bridge-ports bond0], bond0: [bond-slaves vmbr1]': ['bond0'],
  }
  for (const [stanzas, ports] of Object.entries(cases)) {
    const options = interfaces(`hosts: [nodes], options: { n1: { ${stanzas} } }`)
    const { lab } = requireValidLabState(buildSmallLab(iot(''), iotPort('vmbr1.30'), options))
    assert.equal(listPhysicalPorts(lab, lab.hosts['n1']!, 'iot'), ports, stanzas)
  }
})

test.run()
