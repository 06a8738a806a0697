/** Small clusters: meshes without a switch, and the warnings about Ceph. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../../renderers/renderer.ts'
import type { FirewallSettings } from '../../../renderers/firewall/settings.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { checkLabValues, renderLabValues, requireValidLabState } from '../../settings/state.ts'
import { buildLanLab } from '../../definition/base-labs.ts'

function createLab(port: string, prefix: string, patch: Json = {}): LabValues {
  const nodes = ['n1', 'n2', 'n3']
  const patchNode = (id: number) => ({ addresses: { mesh: { port, address: `10.15.0.${id}${prefix}` } } })
  const files = {
    'networks.yaml': { mesh: { carrier: 'physical', subnets: ['10.15.0.0/24'], mtu: 65_520 } },
    'services/interfaces.yaml': { hosts: ['nodes'] },
    'services/firewall.yaml': { hosts: ['nodes'], docker: false },
    'services/corosync.yaml': { cluster: 'mesh', links: ['lan', 'mesh'] },
    'services/ceph.yaml': { network: 'mesh', monitors: ['nodes'], osds: ['nodes'] },
  }
  return buildLanLab({ name: 'mesh', platform: 'debian', nodes, gateway: '192.0.2.1', patchNode }, files, patch)
}

const rules = (lab: LabValues) =>
  (renderLabValues(lab).hosts['n1']!.services['firewall']!.settings as FirewallSettings).accepts
const warnings = (lab: LabValues) => requireValidLabState(lab).warnings.join('\n')

function assertInterfaces(lab: LabValues, expected: readonly string[]): void {
  for (const title of ['"Ceph', '"corosync']) {
    const matching = rules(lab).filter((rule) => rule.includes(title) && rule.includes('10.15.0.3'))
    assert.equal(
      matching.map((rule) => /iifname "(.*?)"/.exec(rule)?.[1] ?? 'any'),
      expected,
    )
  }
}

test('firewall rules cover exactly the NICs that have the mesh address or a route to a neighbour', () => {
  const withLine = (line: string) =>
    createLab('en5', '', { 'services/interfaces.yaml': { options: { n1: { en6: [line] } } } })
  for (const line of [
    'address 10.15.0.1/24',
    'up ip route add 10.15.0.3/32 dev en6',
    'up ip r add 10.15.0.3 dev $IFACE',
  ])
    assertInterfaces(withLine(line), ['en5', 'en6'])
  for (const line of [
    'address 10.9.0.1/24',
    'up ip route add 10.15.0.99 dev en6',
    'up ip route add 10.0.0.0/8 dev en6',
  ])
    assertInterfaces(withLine(line), ['en5'])
  assertInterfaces(
    createLab('en5', '', { 'as-found/n1/etc/network/interfaces': 'iface en6 inet static\n address 10.15.0.1/24\n' }),
    ['en5', 'en6'],
  )
  assert.not.match(rules(createLab('en5', '')).join(), 'mesh routing')
})

test('routed addresses are accepted on any interface, and so is their routing protocol', () => {
  for (const port of ['lo', 'dummy_ring', 'en5']) {
    const lab = createLab(port, '/32')
    assert.is(warnings(lab), '')
    assertInterfaces(lab, ['any'])
    assert.match(rules(lab).join('\n'), /10\.15\.0\.3.* (?:89|ospf) .*mesh routing/)
  }
})

test("another prefix on lo gets the advice to use /32, and a /32 on only one node's NIC is an error", () => {
  assert.match(JSON.stringify(checkLabValues(createLab('lo', ''))), 'write 10.15.0.1/32')
  assert.match(JSON.stringify(checkLabValues(createLab('lo', '/25'))), 'write 10.15.0.1/32')
  assert.is(
    checkLabValues(createLab('en5', '', { 'nodes/n1.yaml': { addresses: { mesh: { address: '10.15.0.1/32' } } } }))
      .kind,
    'broken',
  )
})

test('a single replica is a warning until the suggested sizes are written', () => {
  const withSizes = (size: number, minSize: number) =>
    warnings(createLab('en5', '', { 'services/ceph.yaml': { size, minSize } }))
  assert.match(withSizes(1, 1), 'one failed disk loses data')
  const [, size, minSize] = /size: (\d) .* minSize: (\d)/.exec(withSizes(2, 1)) ?? []
  assert.is(withSizes(Number(size), Number(minSize)), '')
})

test("the warning about corosync's link ends when the link is only a fallback", () => {
  const withLinks = (links: Json) => warnings(createLab('en5', '', { 'services/corosync.yaml': { links } }))
  assert.match(withLinks(['mesh', 'lan']), 'with a lower priority than "lan"')
  assert.is(
    withLinks([
      { network: 'mesh', priority: 5 },
      { network: 'lan', priority: 10 },
    ]),
    '',
  )
})

test.run()
