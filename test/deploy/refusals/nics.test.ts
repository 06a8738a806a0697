/** The dry run compares a new network configuration with the NICs of its node. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { listRequiredNics } from '../../../renderers/shared/network/required-nics.ts'
import { addSimulatedNics } from '../../../scripts/lib/simulator/nics.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { customItemFiles } from '../../deployment/labs/custom-items.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const test = suite('the NICs of a node')
let bench: TestBench

function render(port: string, options = '', more: Readonly<Record<string, string>> = {}) {
  return renderGuestLab(more, {
    'nodes/pve1.yaml': `id: 1\naddresses: { public: { port: ${port}, address: 192.0.2.11, gateway: 192.0.2.1 } }\n`,
    'nodes/pve2.yaml': null,
    'guests/wiki.yaml': null,
    'services/hosts.yaml': null,
    'services/interfaces.yaml': `hosts: [nodes]\n${options && `options: { pve1: { ${options} } }`}\n`,
  })
}

const plan = (...lab: Parameters<typeof render>) => bench.deploy(render(...lab), { apply: false })
const onNode = (path: string) => join(bench.lab.folder('pve1'), path)
const spare = 'vmbr5: [bridge-ports usb0]'

test.before(async () => {
  bench = await startTestBench(render('nic0', spare), 40, renderers, { configured: true })
  addSimulatedNics(bench.lab.folder('pve1'), ['nic1 enp4s0'])
  await expectSuccess(bench.deploy(render('nic0', spare)))
})
test.after(() => bench.close())

test('a NIC that the node lacks is refused as a port, a bond member and a VLAN parent', async () => {
  for (const [port, options] of [
    ['ens9', 'vmbr0: [pre-up ethtool -K ens9 tso off]'],
    ['bond0, bond: { ports: [nic0, ens9] }', ''],
    ['ens9.30', ''],
    ['nic0', 'vlan7: [vlan-raw-device ens9]'],
  ] as const)
    assertFailure((await plan(port, options)).failure, 'nic-missing', ['pve1', 'ens9', 'nic0', 'nic1'])

  const { exit, failure } = await bench.deploy(render('ens9'))
  assert.equal([exit, failure?.code], [4, 'nic-missing'])
  assert.not.match(readFileSync(onNode('etc/network/interfaces'), 'utf8'), 'ens9')
})

test('an interface that the lab or a file on the node defines need not exist', async () => {
  writeFileSync(onNode('etc/network/interfaces.d/own'), 'iface sink\n  link-type dummy\n')
  const outcome = await plan('bond0.30, bond: { ports: [nic0, nic1] }', 'vmbr6: [bridge-ports sink]')
  assert.equal([outcome.failure, outcome.unchecked], [null, undefined])
})

test('an interface that a hook or an item may create is reported as unchecked', async () => {
  const onChange = [{ run: ['ip', 'tuntap', 'add', 'lab0', 'mode', 'tap'] }]
  const item = customItemFiles({ tap: { hosts: ['pve1'], files: { '/etc/tap': 'on\n' }, onChange } })
  const hooked = 'vmbr7: [bridge-ports gre1, pre-up /root/tunnel]'
  const outcome = await expectSuccess(plan('nic0', `vmbr6: [bridge-ports lab0], ${hooked}`, item))
  assert.match(String(outcome.unchecked), /lab0.*gre1/)
})

test('an alternative name, a NIC that is missing already and one that nothing needs only warn', async () => {
  writeFileSync(onNode('run/sim/nics'), 'nic0\nnic1 enp4s0\n')
  const options = `${spare}, vmbr6: [bridge-ports enp4s0], wwan0: [address 10.8.0.1/24]`
  assert.match(String((await expectSuccess(plan('nic0', options))).warnings), /usb0.*enp4s0.*nic1.*wwan0/)
})

test('a failed listing refuses the change, and an idle run does not ask', async () => {
  writeFileSync(onNode('../.lab/bin/ip'), '#!/bin/sh\nexit 1\n')
  assert.is((await plan('nic0')).failure?.code, 'command-failed')
  await expectSuccess(plan('nic0', spare))
})

test('only what a started interface is built on counts as a NIC', () => {
  for (const [text, names] of [
    ['auto b; iface b; bridge_ports a.1.2 regex x.* glob y1-4 # z', 'a'],
    ['auto b; iface b; bridge-ports none; address 10.0.0.1/24', ''],
    ['iface b; bridge-ports a; allow-hotplug c; iface c inet dhcp; auto d; iface d inet manual', ''],
    ['auto a:1; iface a:1 inet dhcp', 'a'],
    ['auto b; iface b; ovs_ports o i; iface o; ovs_bonds a c; iface i; ovs_type OVSIntPort', 'a c'],
    ['auto b; iface b; bridge-ports v p b; iface v; vxlan-id 4; iface q; veth-peer-name p', ''],
  ] as const) {
    const required = listRequiredNics(text.replaceAll('; ', '\n'))
    assert.is(required.map(({ name }) => name).join(' '), names, text)
  }
})

test.run()
