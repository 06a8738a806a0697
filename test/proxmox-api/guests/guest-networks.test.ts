/** Guests in VLANs, on unmanaged bridges and with DHCP, on simulated hosts. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const networks = (vlan: number) => `public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }
iot: { carrier: physical, subnets: [10.20.0.0/24], bridge: vmbr0, vlan: ${vlan}, gateway: 10.20.0.1 }
tenant: { carrier: physical, subnets: [10.40.0.0/24], bridge: tenant }
`
const lab = (addresses: string, vlan = 20, files: Readonly<Record<string, string | null>> = {}) =>
  renderGuestLab({
    'networks.yaml': networks(vlan),
    'nodes/pve2.yaml': null,
    'guests/wiki.yaml': `type: lxc\nvmid: 110\nnode: pve1\nwork: wiki\naddresses: { ${addresses} }\ncreate: {}\n`,
    'services/hosts.yaml': null,
    'services/resolver.yaml': 'hosts: [guests]\nservers: [192.0.2.53]\n',
    ...files,
  })

const onNode = (bench: TestBench, path: string) => join(bench.lab.folder('pve1'), path)
const config = (bench: TestBench) => readFileSync(onNode(bench, 'etc/pve/nodes/pve1/lxc/110.conf'), 'utf8')
const withLab = (first: LabRendering, does: (bench: TestBench) => Promise<void>) =>
  useAndClose(startTestBench(first, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }), does)

test('a container in a VLAN gets its files, keeps its NIC when the VLAN changes, and can get a second, untagged NIC', () =>
  withLab(lab('iot: 10.20.0.5'), async (bench) => {
    await expectSuccess(bench.deploy(lab('iot: 10.20.0.5')))
    assert.match(readFileSync(join(bench.lab.folder('wiki'), 'etc/resolv.conf'), 'utf8'), '192.0.2.53')
    const [nic = ''] = /^net0: .*gw=10\.20\.0\.1,hwaddr=.*,tag=20.*/m.exec(config(bench)) ?? []
    assert.ok(nic, config(bench))
    await expectSuccess(bench.deploy(lab('iot: 10.20.0.5', 30)))
    assert.match(config(bench), nic.replace('tag=20', 'tag=30'))
    await expectSuccess(bench.deploy(lab('iot: 10.20.0.5, public: 192.0.2.110', 30)))
    assert.match(config(bench), nic.replace('tag=20', 'tag=30'))
    assert.match(config(bench), /^net1: name=eth1,bridge=vmbr0,hwaddr=\S+,ip=192\.0\.2\.110\/24,type=veth$/m)
  }))

test('a container that uses DHCP is restarted when it moves to a VLAN', () =>
  withLab(lab('public: dhcp'), async (bench) => {
    const start = () => readFileSync(onNode(bench, 'run/guests/110'), 'utf8')
    await expectSuccess(bench.deploy(lab('public: dhcp')))
    const [first, before] = [start(), config(bench)]
    await expectSuccess(bench.deploy(lab('iot: dhcp')))
    assert.is(config(bench), before.replace('ip=dhcp,', 'ip=dhcp,tag=20,'))
    assert.is.not(start(), first)
  }))

test('a missing bridge is reported before the first step', () =>
  withLab(lab('tenant: 10.40.0.5'), async (bench) => {
    rmSync(onNode(bench, 'run/sim/bridges'))
    const { exit, failure } = await bench.deploy(lab('tenant: 10.40.0.5'))
    assert.equal([exit, failure?.code], [4, 'bridge-missing'])
    assert.match(failure?.what ?? '', 'pve1 has no bridge tenant, which wiki needs')
    assert.throws(() => config(bench), /ENOENT/)
    writeFileSync(onNode(bench, 'run/sim/bridges'), 'tenant\n')
    await expectSuccess(bench.deploy(lab('tenant: 10.40.0.5')))
  }))

test("removing a bridge that the node's guests are connected to is refused", () => {
  const withNode = (more: string) =>
    lab('iot: 10.20.0.5', 20, {
      'nodes/pve1.yaml': `id: 1\naddresses: { public: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }${more} }\n`,
      'services/interfaces.yaml': 'hosts: [nodes]\n',
    })
  return withLab(withNode(', iot: 10.20.0.2'), async (bench) => {
    await expectSuccess(bench.deploy(withNode(', iot: 10.20.0.2')))
    const { exit, failure } = await bench.deploy(withNode(''))
    assert.equal([exit, failure?.code], [4, 'bridge-missing'])
    assert.match(failure?.what ?? '', 'would remove the bridge vmbr0v20')
  })
})

test('a bridge under options is created before its guest, and may replace a generated one', () => {
  const withNode = (more: string, options: string) =>
    lab('tenant: 10.40.0.5', 20, {
      'nodes/pve1.yaml': `id: 1\naddresses: { public: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }${more} }\n`,
      'services/interfaces.yaml': `hosts: [nodes]\n${options}`,
    })
  const inOptions = withNode('', 'options: { pve1: { tenant: [bridge-ports eno2] } }\n')
  return withLab(inOptions, async (bench) => {
    rmSync(onNode(bench, 'run/sim/bridges'))
    await expectSuccess(bench.deploy(inOptions))
    assert.match(config(bench), 'bridge=tenant')
    await expectSuccess(bench.deploy(withNode(', tenant: { port: eno2, address: 10.40.0.2 }', '')))
    await expectSuccess(bench.deploy(inOptions))
  })
})

test.run()
