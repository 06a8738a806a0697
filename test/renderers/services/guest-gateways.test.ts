/** The help never suggests a router's own address as its gateway. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { buildRehearsalNetworkTopology } from '../../../scripts/lib/rehearsal/machines/topology.ts'
import { renderLabValues, requireValidLabState } from '../../settings/state.ts'
import { patchNode, patchWebGuest } from '../small-lab-patches.ts'
import { buildSmallLab, listLabProblems } from '../small-lab.ts'

const created = patchWebGuest('create: {}')
const lanGateway = (ip: string) => `networks.yaml: { lan: { gateway: ${ip} } }`
const nodeGateway = (ip: string) => patchNode(1, `addresses: { lan: { gateway: ${ip} } }`)
const wan = (keys = '') => [
  `networks.yaml: { wan: { carrier: physical, bridge: vnet1, subnets: [192.0.2.0/24], ${keys} } }`,
  patchWebGuest('addresses: { wan: 192.0.2.2 }'),
]
const listGateways = (...patches: readonly string[]) =>
  renderLabValues(buildSmallLab(created, ...patches))
    .guests?.['web']?.commands.flat()
    .join(' ')
    .match(/gw=[\d.]+/g) ?? []
const listHelp = (...patches: readonly string[]) =>
  listLabProblems(buildSmallLab(created, ...patches), { isLenient: true }).map(({ help }) => help)

test('a router that inherits its own address keeps it, and the help asks for its upstream router', () => {
  const router = [lanGateway('10.9.0.20'), ...wan('gateway: 192.0.2.1')]
  const accepted = 'lab.yaml: { acceptWarnings: [{ rule: guest-without-gateway, subject: web, reason: A test }] }'
  assert.equal(listGateways(...router, accepted), ['gw=10.9.0.20'])
  assert.match(listHelp(...router).join(), /^web is the router of "lan", so give its NIC in "wan" the upstream router/)
  const corrected = [...router, patchWebGuest('addresses: { wan: { address: 192.0.2.2, gateway: 192.0.2.1 } }')]
  assert.equal([listGateways(...corrected), listHelp(...corrected)], [['gw=192.0.2.1'], []])

  const client = listLabProblems(buildSmallLab(created, lanGateway('10.9.0.254'), ...wan('gateway: 192.0.2.1')))
  assert.equal(
    client.map(({ rule }) => rule),
    ['ambiguous-gateway'],
  )
})

test('the help for a router without a default route asks for its upstream router', () => {
  const upstream =
    'web is the router of "lan", so give its NIC in "wan" the upstream router as "gateway:", or "dhcp: true"'
  assert.equal(listHelp(nodeGateway('10.9.0.20'), ...wan()), [upstream])
  const shared = [
    'networks.yaml: { lan: { virtual: { gw: 10.9.0.254 } } }',
    'services/keepalived.yaml: { routers: { gw: { network: lan, address: gw, id: 1, priorities: { web: 250 } } } }',
  ]
  for (const gateway of [nodeGateway, lanGateway])
    assert.equal(listHelp(gateway('10.9.0.254'), ...wan(), ...shared), [upstream])
  for (const nic of ['{ address: 192.0.2.2, gateway: 192.0.2.1 }', '{ address: 192.0.2.2, dhcp: true }'])
    assert.equal(listHelp(nodeGateway('10.9.0.20'), ...wan(), patchWebGuest(`addresses: { wan: ${nic} }`)), [])
})

test("the help does not replace a NIC's other settings", () => {
  const findHelp = (keys: string) =>
    listHelp(nodeGateway('10.9.0.254'), patchWebGuest(`addresses: { lan: { address: 10.9.0.20, ${keys} } }`)).join()
  assert.is(findHelp(''), 'write  lan: { address: 10.9.0.20, gateway: 10.9.0.254 }')
  for (const keys of ['inherit: false', "mac: 'BC:24:11:00:00:05'", 'vlan: 20'])
    assert.is(findHelp(keys), 'add "gateway:" with the address of the router in "lan"')
})

test("a forward's help does not send a router's traffic back through the node that uses it", () => {
  const forward =
    'services/firewall.yaml: { hosts: [n1], docker: false, forwards: { ssh: { hosts: [n1], guest: web, tcp: [2222], keepClientAddress: true } } }'
  const findHelp = (ip: string) => listHelp(nodeGateway(ip), lanGateway(ip), forward).join('\n')
  assert.match(findHelp('10.9.0.254'), 'gateway: [10.9.0.1]')
  assert.match(findHelp('10.9.0.20'), /^remove the forward .* because it is the gateway of n1/m)
})

test("a guest has its network's gateway in a rehearsal too", () => {
  const { lab } = requireValidLabState(buildSmallLab(nodeGateway('10.9.0.254'), lanGateway('10.9.0.254')))
  assert.equal(buildRehearsalNetworkTopology([lab]).guests[0]?.ports[0]?.gateways, ['10.9.0.254'])
})

test.run()
