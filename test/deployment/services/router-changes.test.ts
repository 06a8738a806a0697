/** Changing and removing virtual routers, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { keepalived } from '../../../renderers/keepalived/index.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import { startEditedLab } from '../labs/edited-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { startTestBench } from '../bench.ts'
import { buildBareLab } from '../labs/small-lab.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const conf = 'services/keepalived.yaml'
const besideGuests = ['files', 'services/custom.yaml', 'services/corosync.yaml', 'VPN cluster']
const besideRouters = [...besideGuests, 'guests', 'services/dnsmasq.yaml']
const forwarding = { 'services/sysctl.yaml': 'forwarding: [nodes]\n' }

test('removing a router whose address DHCP announces is refused, and both suggested solutions work', () =>
  useAndClose(startEditedLab(besideGuests), async (lab) => {
    await lab.commit({ adopt: true })
    const { hosts } = await lab.rendered()
    assert.ok(hosts['pve1']?.parts.some(({ id }) => id === 'keepalived'))
    const routers = `routers:
  services: { network: services, id: 10, password: true, priorities: { pve1: 250, pve2: 230, pve3: 210 } }
`
    lab.remove(conf)
    const refused = await lab.deploy()
    assert.is(refused.exit, 4)
    assert.match(refused.failure?.what ?? '', /no host has 10\.0\.1\.1, .*\(\/etc\/dnsmasq\.conf on/)
    await lab.commit({ acceptOutage: ['keepalived.services'] })
    assert.is(await lab.runOnHost('pve1', 'ip -o -4 addr show to 10.0.1.1/32'), '')

    lab.write(conf, routers)
    await lab.commit()
    assert.match(await lab.runOnHost('pve1', 'ip -o -4 addr show to 10.0.1.1/32'), '10.0.1.1/24')

    lab.remove(conf)
    lab.edit('networks.yaml', '  router: 10.0.1.1\n', '')
    await lab.commit()
  }))

test('a second router on the same hosts can be added, have its addresses reordered, be renamed and be removed', () =>
  useAndClose(startEditedLab(besideRouters, forwarding), async (lab) => {
    const owner = (address: string) => lab.runOnHost('pve1', `ip -o addr show to ${address}`)
    await lab.commit({ adopt: true })
    lab.edit('networks.yaml', '  router: 10.0.1.1\n', '  router: 10.0.1.1\n  virtual: { wiki: [10.0.1.3, 10.0.1.4] }\n')
    lab.edit(
      conf,
      'routers:\n',
      'routers:\n  wiki: { network: services, address: wiki, id: 30, priorities: { pve1: 250, pve2: 230 } }\n',
    )
    await lab.commit()
    assert.match(await owner('10.0.1.3/32'), '10.0.1.3/24')
    lab.edit('networks.yaml', '[10.0.1.3, 10.0.1.4]', '[10.0.1.4, 10.0.1.3]')
    const turned = await lab.commit()
    assert.is(turned.steps.length, 2, 'one step per host, because old and new stay compatible')
    lab.edit(conf, '  wiki: {', '  pages: {')
    await lab.commit()
    // Gives the router's hosts another change to apply after the router is removed.
    lab.remove('services/sysctl.yaml')
    lab.edit(conf, /\n {2}pages: .*/, '')
    lab.edit('networks.yaml', /\n {2}virtual: .*/, '')
    await lab.commit()
    assert.is(await owner('10.0.1.3/32'), '')
    assert.match(await owner('10.0.1.1/32'), '10.0.1.1/24')
  }))

test("the address of a router's host can be changed in the three commits that the refusal suggests", () =>
  useAndClose(startEditedLab(besideRouters), async (lab) => {
    const changeAddress = (from: string, to: string) =>
      lab.edit('nodes/pve2.yaml', `services: ${from}\n`, `services: ${to}\n`)
    await lab.commit({ adopt: true })
    changeAddress('10.0.1.12', '10.0.1.22')
    const refused = await lab.deploy()
    assert.is(refused.exit, 4)
    assert.match(refused.failure?.next ?? '', 'services: [10.0.1.12, 10.0.1.22]')
    changeAddress('10.0.1.22', '[10.0.1.12, 10.0.1.22]')
    await lab.commit()
    changeAddress('[10.0.1.12, 10.0.1.22]', '[10.0.1.22, 10.0.1.12]')
    await lab.commit()
    changeAddress('[10.0.1.22, 10.0.1.12]', '10.0.1.22')
    await lab.commit()
    assert.match(await lab.runOnHost('pve1', 'ip -o addr show to 10.0.1.1/32'), '10.0.1.1/24')
  }))

test('a standby router can be removed, and can replace the master in the two commits that the refusal suggests', () =>
  useAndClose(startEditedLab(besideRouters), async (lab) => {
    const owner = (node: string) => lab.runOnHost(node, 'ip -o addr show to 10.0.1.1/32')
    await lab.commit({ adopt: true })
    lab.edit(conf, /\n {6}pve3: 210/, '')
    await lab.commit()
    lab.edit(conf, 'pve1: 250', 'pve3: 210')
    const refused = await lab.deploy()
    assert.is(refused.exit, 4)
    assert.match(refused.failure?.next ?? '', "with pve1 still in the router's priorities")
    lab.edit(conf, 'pve3: 210', 'pve3: 210\n      pve1: 250')
    await lab.commit()
    assert.match(await owner('pve1'), '10.0.1.1/24')
    lab.edit(conf, '\n      pve1: 250', '')
    await lab.commit()
    assert.is(await owner('pve1'), '')
    assert.match(await owner('pve2'), '10.0.1.1/24')
  }))

const hosts = ['n1', 'n2', 'n3']

function withRouter(...router: readonly string[]) {
  const plain = buildBareLab(hosts)
  const main = { network: 'public', id: 10, priorities: { n1: 250, n2: 230, n3: 210 } }
  const network = { ...plain.networks['public']!, interface: 'eth0', subnets: ['192.0.2.0/24'], router }
  const lab = { ...plain, networks: { public: network }, services: { keepalived: { routers: { main } } } }
  return renderLab(lab, [keepalived], {}).rendering
}

test('a virtual router can move to another address and get an additional one', async () => {
  const first = withRouter('192.0.2.1')
  await useAndClose(startTestBench(first, 50, [keepalived]), async (bench) => {
    for (const rendering of [first, withRouter('192.0.2.254'), withRouter('192.0.2.254', '192.0.2.253')]) {
      await expectSuccess(bench.deploy(rendering))
      assert.is((await bench.deploy(rendering)).steps.length, 0)
    }
  })
})

test.run()
