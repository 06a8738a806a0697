/** Which of the lab's flows Proxmox VE's own firewall drops, and which of those a run introduces. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { TabSeparatedFields } from '../../../scripts/lib/hosts/script-call.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import type { TrafficFindings } from '../../../scripts/lib/deploy/traffic/traffic-check.ts'
import { checkFlowsPassPveFirewall } from '../../../scripts/lib/deploy/traffic/proxmox-firewall/check-pve-firewall.ts'
import {
  ipAddressRecord,
  trafficCheckArguments,
  firewallServiceFile,
  commandOutputRecord,
  renderTrafficLab,
  type TrafficLabFiles,
} from './traffic-lab.ts'
import { fakeCheckout } from '../../tools/fake-checkout.ts'

interface Case {
  /** cluster.fw after "enable: 1". */
  readonly cluster?: string
  /** pve1's host.fw. */
  readonly host?: string
  readonly records?: readonly TabSeparatedFields[]
  readonly before?: TrafficLabFiles
  readonly after?: TrafficLabFiles
  readonly request?: Partial<DeployRequest>
}

const flow = (from: string, traffic: string): TrafficLabFiles =>
  firewallServiceFile(`db: { from: [${from}], to: [pve1], ${traffic} }`)
const database = flow('192.0.2.12', 'tcp: [5432]')

function check({
  cluster = '',
  host = '',
  records = [],
  before = firewallServiceFile(),
  after = database,
  request = {},
}: Case): Promise<TrafficFindings> {
  const answer = (node: string): readonly TabSeparatedFields[] => [
    ...records,
    ipAddressRecord(node),
    commandOutputRecord('services', 'ssh\t22/tcp\npostgresql\t5432/tcp\tpostgres\n'),
    commandOutputRecord('/etc/pve/firewall/cluster.fw', `[OPTIONS]\nenable: 1\n${cluster}\n`),
    commandOutputRecord('/etc/pve/nodes/pve1/host.fw', host),
  ]
  return checkFlowsPassPveFirewall(
    ...trafficCheckArguments({
      before: renderTrafficLab(before),
      after: renderTrafficLab(after),
      answer,
      request,
      hasPveFirewall: true,
    }),
  )
}

function verdict({ blockers, warnings }: TrafficFindings): string {
  return blockers.length > 0 ? 'stop' : warnings.length > 0 ? 'warning' : 'passes'
}

const rules = (...lines: readonly string[]): Case => ({ cluster: ['[RULES]', ...lines].join('\n') })
const nftables = '[OPTIONS]\nnftables: 1\n'
const corosync = { 'services/corosync.yaml': 'cluster: home\nlinks: [lan]\n' }
const router = (priority: number): TrafficLabFiles => ({
  'services/keepalived.yaml': `routers: { lan: { network: lan, id: 3, priorities: { pve1: 250, pve2: ${priority} } } }\n`,
})
const proxy = (port: number, backendPort = 80): TrafficLabFiles => ({
  'services/haproxy.yaml': `hosts: [pve1]\nfrontends: { web: { listen: [{ network: lan, port: ${port} }], backend: app } }\nbackends: { app: { network: lan, port: ${backendPort}, servers: { app: {} } } }\n`,
})
const guest = (nic: string, file: string): Case => ({
  ...rules('IN HTTPS(ACCEPT)'),
  before: {},
  after: proxy(443),
  records: [
    commandOutputRecord('/etc/pve/firewall/101.fw', file),
    commandOutputRecord('nics-101', `net0: name=eth0,bridge=vmbr0,${nic}ip=192.0.2.101/24\n`),
  ],
})

const cases: readonly (readonly [string, Case, string])[] = [
  ['the default policy', {}, 'stop'],
  ['policy_in ACCEPT', { cluster: 'policy_in: ACCEPT' }, 'passes'],
  ['policy_in REJECT', { cluster: 'policy_in: REJECT' }, 'stop'],
  ['a later enable: 0', { cluster: 'enable: 0' }, 'passes'],
  ['enable: 0 in host.fw', { host: '[OPTIONS]\nenable: 0' }, 'passes'],
  ['a rule', rules('IN ACCEPT -p tcp -dport 80,5000:6000 -source 192.0.2.0/24 -log nolog # databases'), 'passes'],
  ['a rule with long options and a port name', rules('in ACCEPT --proto 6 --dport postgresql'), 'passes'],
  ['a disabled rule', rules('|IN ACCEPT -p tcp -dport 5432'), 'stop'],
  ['a rule for UDP', rules('IN ACCEPT -p udp -dport 5432'), 'stop'],
  ['an outbound rule', rules('OUT ACCEPT -p tcp -dport 5432'), 'stop'],
  ['a rule for another source', rules('IN ACCEPT -source 192.0.2.13'), 'stop'],
  ['a rule for another destination', rules('IN ACCEPT -dest 192.0.2.13'), 'stop'],
  ['a rule for a range of addresses', rules('IN ACCEPT -source 192.0.2.10-192.0.2.20'), 'passes'],
  ['a rule for the interface', rules('IN ACCEPT -i vmbr0'), 'passes'],
  ['a rule for another interface', rules('IN ACCEPT -i vmbr1'), 'stop'],
  ['a rule for a source port', rules('IN ACCEPT -p tcp -sport 5432'), 'stop'],
  [
    'invalid rules',
    rules(
      'IN ACCEPT -dport 5432',
      'IN Nothing(ACCEPT)',
      'IN ACCEPT -source nobody',
      'IN ACCEPT -x 1',
      'IN ACCEPT -log all',
      'IN PostgreSQL(ACCEPT) -dport 5432',
      'IN ACCEPT -source 192.0.2.12/24',
    ),
    'stop',
  ],
  ['the first rule that matches', rules('IN DROP -p tcp', 'IN ACCEPT'), 'stop'],
  ['host.fw before cluster.fw', { ...rules('IN DROP'), host: '[RULES]\nIN ACCEPT -p tcp' }, 'passes'],
  ['a macro', rules('IN PostgreSQL(ACCEPT)'), 'passes'],
  ['another macro', rules('IN MySQL(ACCEPT)'), 'stop'],
  ['a group', rules('GROUP db', '[group db]', 'IN ACCEPT -p tcp'), 'passes'],
  ['a group on another interface', rules('GROUP db -i vmbr1', '[group db]', 'IN ACCEPT -p tcp'), 'stop'],
  ['a group that is not inserted', rules('[group db]', 'IN ACCEPT -p tcp'), 'stop'],
  ['an alias', { cluster: '[ALIASES]\nTwo 192.0.2.12\n[RULES]\nIN ACCEPT -source dc/two' }, 'passes'],
  ['an alias below its use', rules('IN ACCEPT -source two', '[ALIASES]', 'two 192.0.2.12'), 'stop'],
  [
    'an alias below its use, with nftables',
    { ...rules('IN ACCEPT -source two', '[ALIASES]', 'two 192.0.2.12'), host: nftables },
    'passes',
  ],
  [
    'an IP set with an alias',
    { cluster: '[ALIASES]\ntwo 192.0.2.12\n[IPSET nodes] # all\ntwo\n[RULES]\nIN ACCEPT -source +dc/nodes' },
    'passes',
  ],
  [
    'an IP set with an exclusion',
    { cluster: '[IPSET nodes]\n192.0.2.0/24\n!192.0.2.12\n[RULES]\nIN ACCEPT -source +nodes' },
    'stop',
  ],
  ['the blacklist', { cluster: 'policy_in: ACCEPT\n[IPSET blacklist]\n192.0.2.12' }, 'stop'],
  ['an IP set of the SDN', rules('IN ACCEPT -source +sdn/vnet0-all'), 'warning'],
  ['the web interface from the local network', { after: flow('192.0.2.12', 'tcp: [8006]') }, 'passes'],
  ['the web interface from elsewhere', { after: flow('203.0.113.5', 'tcp: [8006]') }, 'stop'],
  [
    'the web interface from the management set',
    { after: flow('203.0.113.5', 'tcp: [8006]'), cluster: '[IPSET management]\n203.0.113.0/24' },
    'passes',
  ],
  [
    'the web interface with another local_network',
    { after: flow('192.0.2.50', 'tcp: [8006]'), cluster: '[ALIASES]\nlocal_network 10.0.0.0/24' },
    'stop',
  ],
  ['the web interface from anywhere', { after: flow('anywhere', 'tcp: [8006]') }, 'warning'],
  ['migration', { after: flow('192.0.2.50', 'tcp: [60000-60050]') }, 'passes'],
  ['migration with nftables', { after: flow('192.0.2.50', 'tcp: [60000-60050]'), host: nftables }, 'stop'],
  [
    'half of a range of ports',
    { ...rules('IN ACCEPT -p tcp -dport 100:150'), after: flow('192.0.2.12', 'tcp: [100-200]') },
    'stop',
  ],
  ['half of a subnet', { ...rules('IN ACCEPT -source 10.0.0.0/25'), after: flow('10.0.0.0/24', 'tcp: [80]') }, 'stop'],
  [
    'one address of a subnet that is singled out',
    { ...rules('IN DROP -source 10.0.0.7', 'IN ACCEPT'), after: flow('10.0.0.0/24', 'tcp: [80]') },
    'passes',
  ],
  [
    'a host of which only IPv4 is accepted',
    { ...rules('IN ACCEPT -source 192.0.2.12'), after: flow('pve2', 'tcp: [80]') },
    'warning',
  ],
  ["the client's policy_out", { cluster: 'policy_in: ACCEPT\npolicy_out: DROP' }, 'stop'],
  ['corosync', { before: corosync, after: corosync }, 'passes'],
  ['corosync behind a rule that drops', { before: corosync, after: corosync, host: '[RULES]\nIN DROP' }, 'warning'],
  [
    'corosync behind a rule that drops, with nftables',
    { before: corosync, after: corosync, host: `${nftables}[RULES]\nIN DROP` },
    'passes',
  ],
  ['a new service in a lab without a firewall', { before: {}, after: router(240) }, 'stop'],
  ['VRRP by its name', { ...rules('IN ACCEPT -p vrrp'), before: {}, after: router(240) }, 'passes'],
  ['a service that stays as it is', { before: router(240), after: router(240) }, 'warning'],
  ['another change of that service', { before: router(240), after: router(230) }, 'warning'],
  ['a new port of a service', { before: proxy(443), after: proxy(8443) }, 'stop'],
  ['a new port of another flow of that service', { before: proxy(443), after: proxy(443, 81) }, 'warning'],
  [
    'a flow that the firewall had before',
    { before: database, after: flow('192.0.2.12', 'tcp: [5432, 22]') },
    'warning',
  ],
  ['another accepted outage', { request: { acceptOutage: ['pve-firewall@pve2', 'ports@pve1'] } }, 'stop'],
  ['an accepted flow', { request: { acceptOutage: ['pve-firewall@pve1'] } }, 'warning'],
  ['a file that cannot be read', { records: [commandOutputRecord('/etc/pve/firewall/cluster.fw', '', 1)] }, 'warning'],
  ['a guest with its firewall', guest('firewall=1,', '[OPTIONS]\nenable: 1'), 'stop'],
  ['a guest with a rule', guest('firewall=1,', '[OPTIONS]\nenable: 1\n[RULES]\nIN HTTP(ACCEPT) -i net0'), 'passes'],
  ['a guest whose NIC is not filtered', guest('', '[OPTIONS]\nenable: 1'), 'passes'],
  ['a guest whose firewall is off', guest('firewall=1,', '[RULES]\nIN DROP'), 'passes'],
]
for (const [title, given, expected] of cases) {
  test(`the verdict of the Proxmox VE firewall check for ${title} is "${expected}"`, async () => {
    const found = await check(given)
    assert.is(verdict(found), expected, JSON.stringify(found))
  })
}

test('the deployed commit decides whether a flow is new, even if the settings already had its port', async () => {
  const [before, after] = [proxy(443), proxy(80)]
  const checkout = fakeCheckout(renderTrafficLab(before))
  assert.is(verdict(await check({ before, after, request: { checkout } })), 'stop')
  assert.is(verdict(await check({ before, after: proxy(443, 81), request: { checkout } })), 'warning')
})

test('the suggested rules let every flow pass, and are valid with many ports, both families and a subnet with host bits', async () => {
  const ports = Array.from({ length: 9 }, (_, index) => `${index + 1}00-${index + 1}10`).join(', ')
  const after = flow('pve2, 10.1.2.3/16', `tcp: [${ports}], protocols: [gre]`)
  const { snippets, blockers } = await check({ after })
  assert.match(blockers[0]?.what ?? '', 'the Proxmox VE firewall drops the flow "db", TCP 100-110,')
  assert.equal(
    snippets.map(({ file }) => file),
    ['pve1:/etc/pve/nodes/pve1/host.fw'],
  )
  const lines = snippets[0]?.lines ?? []
  assert.ok(
    lines.includes('IN ACCEPT -source 10.1.0.0/16,192.0.2.12 -p tcp -dport 800:810,900:910 # db'),
    lines.join('\n'),
  )
  assert.is(verdict(await check({ after, host: ['[RULES]', ...lines].join('\n') })), 'passes')
})

test.run()
