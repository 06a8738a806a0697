/** Which connections block a firewall step, which cause a warning, and which are ignored. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { TabSeparatedFields } from '../../../scripts/lib/hosts/script-call.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { checkClosedPorts } from '../../../scripts/lib/deploy/traffic/check-closed-ports.ts'
import type { TrafficFindings } from '../../../scripts/lib/deploy/traffic/traffic-check.ts'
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
  readonly before?: TrafficLabFiles
  readonly after?: TrafficLabFiles
  /** Output lines of ss for each host, without the queue columns. */
  readonly sockets?: Readonly<Record<string, readonly string[]>>
  readonly addresses?: Readonly<Record<string, readonly string[]>>
  /** Extra records for every node. They come first, so they override the others. */
  readonly records?: readonly TabSeparatedFields[]
  readonly isStopped?: boolean
  readonly request?: Partial<DeployRequest>
  readonly asked?: string[]
  readonly mayRun?: () => boolean
}

async function check(given: Case): Promise<TrafficFindings> {
  const answer = (host: string, verb: string): readonly TabSeparatedFields[] => {
    given.asked?.push(verb)
    if (verb === 'probe') {
      const table = given.isStopped === true ? '' : 'counter drop comment "shuts out 0123"\n'
      return [
        ['ran', '1', table === '' ? '1' : '0', String(table.length), '0'],
        ['said', btoa(table)],
      ]
    }
    const lines = ['tcp LISTEN *:22 *:*', ...(given.sockets?.[host] ?? [])]
    const text = lines.map((line) => `${line.replace(/^\S+ \S+/, '$& 0 0')}\n`).join('')
    return [
      ...(given.records ?? []),
      commandOutputRecord('sockets', text),
      ipAddressRecord(host, given.addresses?.[host]),
    ]
  }
  const scene = {
    before: renderTrafficLab(given.before ?? {}),
    after: renderTrafficLab(given.after ?? firewallServiceFile()),
    answer,
    request: given.request ?? {},
  }
  return (await checkClosedPorts(...trafficCheckArguments(scene), given.mayRun)).findings
}

function verdict({ blockers, warnings }: TrafficFindings): string {
  return blockers.length > 0 ? 'stop' : warnings.length > 0 ? 'warning' : 'nothing'
}

const database = (peer: string, local = '192.0.2.11'): readonly string[] => [
  'tcp LISTEN *:5432 *:*',
  `tcp ESTAB ${local}:5432 ${peer}:40000`,
]
const fromPve2 = { pve1: database('192.0.2.12') }
const flow = (from: string, ports = '5432'): TrafficLabFiles =>
  firewallServiceFile(`db: { from: [${from}], to: [pve1], tcp: [${ports}] }`)

const firstFirewall: readonly (readonly [string, readonly string[], string])[] = [
  ['a node', database('192.0.2.12'), 'from: [pve2], to: [pve1], tcp: [5432]'],
  ['a node over IPv6', database('[2001:db8::12]', '[2001:db8::11]'), 'from: [pve2], to: [pve1], tcp: [5432]'],
  [
    'a node over IPv4-mapped IPv6',
    database('[::ffff:192.0.2.12]', '[::ffff:192.0.2.11]'),
    'from: [pve2], to: [pve1], tcp: [5432]',
  ],
  ['a guest without files', database('192.0.2.101'), 'from: [app], to: [pve1], tcp: [5432]'],
  ["the router's address", database('192.0.2.1'), 'from: [192.0.2.1], to: [pve1], tcp: [5432]'],
  [
    'a connected UDP socket',
    ['udp UNCONN 0.0.0.0:514 0.0.0.0:*', 'udp ESTAB 192.0.2.11:514 192.0.2.13:40000'],
    'from: [pve3], to: [pve1], udp: [514]',
  ],
]
for (const [title, sockets, expected] of firstFirewall) {
  test(`a first firewall is refused if it would block ${title}, and the suggested flow resolves that`, async () => {
    const { blockers, snippets } = await check({ sockets: { pve1: sockets } })
    assert.equal(
      blockers.map(({ ids }) => ids),
      [['ports@pve1']],
    )
    const lines = snippets[0]?.lines ?? []
    assert.match(lines.join('\n'), `{ ${expected} }`)
    const after = { 'services/firewall.yaml': `hosts: [nodes]\n${lines.join('\n')}\n` }
    assert.is(verdict(await check({ after, sockets: { pve1: sockets } })), 'nothing')
  })
}

const cases: readonly (readonly [string, Case, string])[] = [
  ['a client outside the lab', { sockets: { pve1: database('192.0.2.200') } }, 'warning'],
  [
    'loopback',
    { sockets: { pve1: [...database('127.0.0.1', '127.0.0.53'), ...database('[::1]', '[::1]')] } },
    'nothing',
  ],
  [
    'the host itself, from the router address that it holds',
    { sockets: { pve1: database('192.0.2.1') }, addresses: { pve1: ['vmbr0 192.0.2.1/32'] } },
    'nothing',
  ],
  [
    'an outbound connection',
    { sockets: { pve1: ['tcp LISTEN *:5432 *:*', 'tcp ESTAB 192.0.2.11:40000 192.0.2.12:5432'] } },
    'nothing',
  ],
  [
    'an outbound connection from a port that listens on loopback',
    { sockets: { pve1: ['tcp LISTEN 127.0.0.1:700 0.0.0.0:*', 'tcp ESTAB 192.0.2.11:700 192.0.2.12:2049'] } },
    'nothing',
  ],
  [
    'a connection in TIME-WAIT',
    { sockets: { pve1: ['tcp LISTEN *:5432 *:*', 'tcp TIME-WAIT 192.0.2.11:5432 192.0.2.12:40000'] } },
    'nothing',
  ],
  [
    'a port that nodes may use',
    { sockets: { pve1: ['tcp LISTEN *:8006 *:*', 'tcp ESTAB 192.0.2.11:8006 192.0.2.12:40000'] } },
    'nothing',
  ],
  ['a flow from the network', { after: flow('lan'), sockets: fromPve2 }, 'nothing'],
  [
    'a flow from the network, on another interface than the lab says',
    {
      after: flow('lan'),
      sockets: fromPve2,
      records: [commandOutputRecord('addresses', '2: eno1 inet 192.0.2.11/24\n')],
    },
    'stop',
  ],
  ['a flow for another client', { after: flow('pve3'), sockets: fromPve2 }, 'stop'],
  [
    "a UDP client that only the client's socket shows",
    { sockets: { pve1: ['udp UNCONN *:514 *:*'], pve2: ['udp ESTAB 192.0.2.12:40000 192.0.2.11:514'] } },
    'stop',
  ],
  ['a removed flow', { before: flow('lan'), sockets: fromPve2 }, 'warning'],
  [
    'a port that was removed from its flow',
    { before: flow('lan', '80, 5432'), after: flow('lan', '80'), sockets: fromPve2 },
    'warning',
  ],
  [
    'a client that was removed from its flow',
    { before: flow('pve2, pve3'), after: flow('pve3'), sockets: fromPve2 },
    'warning',
  ],
  [
    'a flow from anywhere that is narrowed',
    { before: flow('anywhere'), after: flow('pve3'), sockets: fromPve2 },
    'stop',
  ],
  ['a flow from a network that is narrowed', { before: flow('lan'), after: flow('pve3'), sockets: fromPve2 }, 'stop'],
  [
    'a range of ports that is narrowed',
    { before: flow('lan', '5000-6000'), after: flow('lan', '5000-5100'), sockets: fromPve2 },
    'stop',
  ],
  ['a port that was closed already', { before: flow('lan', '80'), sockets: fromPve2 }, 'nothing'],
  [
    'a firewall that was stopped, and is loaded again',
    { before: firewallServiceFile(), after: flow('lan', '80'), isStopped: true, sockets: fromPve2 },
    'stop',
  ],
  ['an accepted outage', { sockets: fromPve2, request: { acceptOutage: ['ports@pve1'] } }, 'warning'],
  [
    'an outage that is accepted for another host',
    { sockets: fromPve2, request: { acceptOutage: ['ports@pve2'] } },
    'stop',
  ],
  [
    "the deployer's SSH connection",
    {
      after: firewallServiceFile('', 'management: [203.0.113.5]\n'),
      sockets: { pve1: ['tcp ESTAB 192.0.2.11:22 192.0.2.101:40000'] },
      records: [['client', '192.0.2.101 40000 192.0.2.11 22']],
    },
    'nothing',
  ],
  [
    "another host's SSH connection",
    {
      after: firewallServiceFile('', 'management: [203.0.113.5]\n'),
      sockets: { pve1: ['tcp ESTAB 192.0.2.11:22 192.0.2.101:40000'] },
      records: [['client', '203.0.113.5 40000 192.0.2.11 22']],
    },
    'stop',
  ],
  ['a missing ss', { records: [commandOutputRecord('sockets', '', 127)] }, 'stop'],
  ['empty output of ss', { records: [commandOutputRecord('sockets', '')] }, 'stop'],
  ['a truncated line of ss', { sockets: { pve1: ['tcp ESTAB 192.0.2.11:5432 192.0.'] } }, 'stop'],
  ['an unknown state', { sockets: { pve1: ['tcp ESTB 192.0.2.11:5432 192.0.2.12:40000'] } }, 'stop'],
  ['a missing ip', { records: [commandOutputRecord('addresses', '', 127)] }, 'stop'],
  [
    'a missing ss with an accepted outage',
    {
      records: [commandOutputRecord('sockets', '', 127)],
      request: { acceptOutage: ['ports@pve1', 'ports@pve2', 'ports@pve3'] },
    },
    'warning',
  ],
]
for (const [title, given, expected] of cases) {
  test(`the verdict of the closed-port check for ${title} is "${expected}"`, async () => {
    const found = await check(given)
    assert.is(verdict(found), expected, JSON.stringify(found))
  })
}

test('a suggested flow names a client address that the lab does not list, and gets a name that is not in use', async () => {
  const { blockers, snippets } = await check({
    after: firewallServiceFile('tcp-5432: { from: [nodes], to: [nodes], tcp: [5432] }'),
    sockets: { pve1: ['tcp LISTEN [::]:5432 [::]:*', 'tcp ESTAB [fe80::11]%ens2:5432 [fe80::12]:40000'] },
    addresses: { pve1: ['ens2 fe80::11/64'], pve2: ['ens2 fe80::12/64'] },
  })
  assert.match(blockers[0]?.what ?? '', 'pve1 closes TCP 5432, in use by pve2 (fe80::12)')
  const lines = ['  tcp-5432-2: { from: ["fe80::12"], to: [pve1], tcp: [5432] }']
  assert.equal(snippets, [{ file: 'services/firewall.yaml', position: 'under "flows:"', lines }])
})

test('nodes with ceph.conf need all ports of Ceph in its networks, whether or not a connection exists now', async () => {
  const addresses = { pve1: ['ens2 10.9.0.1/24'], pve2: ['ens2 10.9.0.2/24'], pve3: ['ens2 10.9.0.3/24'] }
  const records = [commandOutputRecord('ceph', '\tpublic_network = 192.0.2.11/24\n\tcluster_network = 10.9.0.1/24\n')]
  const { snippets } = await check({ addresses, records })
  const entry =
    'ceph: { from: [10.9.0.1, 10.9.0.2, 10.9.0.3, pve1, pve2, pve3], to: [pve1, pve2, pve3], tcp: [3300, 6789, 6800-7568] }'
  assert.equal(snippets[0]?.lines, ['flows:', `  ${entry}`])
  assert.is(verdict(await check({ addresses, records, after: firewallServiceFile(entry) })), 'nothing')
})

test('services/ceph.yaml opens the ports, and removing it cannot close them while a daemon listens', async () => {
  const records = [commandOutputRecord('ceph', '\tpublic_network = 192.0.2.11/24\n')]
  const ceph = { ...firewallServiceFile(), 'services/ceph.yaml': 'network: lan\nmonitors: [pve1]\nosds: [pve1]\n' }
  const sockets = { pve1: ['tcp LISTEN 192.0.2.11:3300 *:*'] }
  const after = { ...ceph, ...firewallServiceFile('db: { from: [pve1], to: [pve2], tcp: [5432] }') }
  const starting = { records, before: firewallServiceFile(), isStopped: true, after }
  assert.is(verdict(await check({ ...starting, sockets })), 'nothing')
  assert.is(verdict(await check({ ...starting, sockets: { pve2: ['tcp LISTEN *:6800 *:*'] } })), 'stop')
  const { blockers } = await check({ records, sockets, before: ceph })
  assert.match(blockers[0]?.fix ?? '', 'services/ceph.yaml')
  assert.is(verdict(await check({ records, before: ceph })), 'nothing')
})

test('a first firewall may close a port that a service stops using in the same run', async () => {
  const proxy = (port: number): TrafficLabFiles => ({
    'services/haproxy.yaml': `hosts: [pve1]\nfrontends: { web: { listen: [{ network: lan, port: ${port} }], backend: app } }\nbackends: { app: { network: lan, port: 80, servers: { app: {} } } }\n`,
  })
  const given = { before: proxy(5432), after: { ...proxy(5433), ...firewallServiceFile() }, sockets: fromPve2 }
  assert.is(verdict(await check(given)), 'warning')
  assert.is(
    verdict(await check({ ...given, request: { checkout: fakeCheckout(renderTrafficLab(given.before)) } })),
    'warning',
  )
  assert.is(verdict(await check({ ...given, before: proxy(5431) })), 'stop')
})

test('no host is queried without a firewall step, and sockets are not queried if the firewall only opens ports', async () => {
  const asked: string[] = []
  await check({ before: firewallServiceFile(), asked })
  await check({ after: {}, before: firewallServiceFile(), asked })
  assert.equal(asked, [])
  await check({ before: flow('pve2'), after: flow('anywhere', '5000-6000'), asked })
  assert.equal(asked, ['probe'])
})

test("a dry run that may not run a packet filter's probe takes the deployed filter to be enforced", async () => {
  const scene = { before: firewallServiceFile(), after: flow('pve3'), sockets: fromPve2, isStopped: true }
  assert.is(verdict(await check(scene)), 'stop')

  const asked: string[] = []
  assert.equal([verdict(await check({ ...scene, asked, mayRun: () => false })), asked], ['nothing', []])
})

test.run()
