import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Lab } from '../../renderers/renderer.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import {
  attachGuestToBridgeIpCommands,
  netemLatencyAndLossCommands,
  nodeNetnsSetupIpCommands,
  nodeNetnsTeardownIpCommands,
  simulatedWanSetupIpCommands,
} from '../../scripts/lib/rehearsal/machines/network-commands.ts'
import { buildRehearsalNetworkTopology } from '../../scripts/lib/rehearsal/machines/topology.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'

test("servers in different subnets each get a segment with their provider's gateways", async () => {
  const { segments, nodes } = buildRehearsalNetworkTopology([await loadTestLab('example')])
  assert.equal(
    segments.map(({ gateways }) => gateways),
    [
      ['198.51.100.1/24', '2001:db8:1::1/64'],
      ['203.0.113.1/24', '2001:db8:2::1/64'],
      ['192.0.2.1/24', '2001:db8:3::1/64'],
    ],
  )
  assert.equal(
    nodes.map(({ nics }) => nics.map(({ port, segment, bridge }) => [port, segment, bridge])),
    [[['eno1', 0, 'vmbr0']], [['eno1', 1, 'vmbr0']], [['eno1', 2, 'vmbr0']]],
  )
})

test('a lab that uses a subnet reserved for rehearsals is refused', async () => {
  const lab = await loadTestLab('example')
  const host = lab.hosts['pve2']!
  const addresses = [{ ip: '198.18.4.12', prefix: 24, family: 4 as const }]
  const attachment = { ...host.addresses['public']!, addresses, gateways: [] }
  const taken = { ...host, addresses: { ...host.addresses, public: attachment } }
  try {
    buildRehearsalNetworkTopology([{ ...lab, hosts: { ...lab.hosts, pve2: taken } }])
    assert.unreachable()
  } catch (error) {
    assert.instance(error, FailureError)
    assert.match((error as FailureError).failure.what, 'the lab uses 198.18.4.0/24')
  }
})

test('servers in one subnet share a segment', async () => {
  const lab = await loadTestLab('example')
  const host = lab.hosts['pve2']
  const attachment = host?.addresses['public']
  if (host === undefined || attachment === undefined) throw new Error('pve2 has no public address')
  const moved = {
    ...attachment,
    addresses: [{ ip: '198.51.100.12', prefix: 24, family: 4 as const }],
    gateways: ['198.51.100.1'],
  }
  const together: Lab = {
    ...lab,
    hosts: { ...lab.hosts, pve2: { ...host, addresses: { ...host.addresses, public: moved } } },
  }
  assert.equal(
    buildRehearsalNetworkTopology([together]).nodes.map(({ nics }) => nics[0]?.segment),
    [0, 0, 1],
  )
})

test('a host that is in only one revision is connected too, and a changed address gets both gateways', async () => {
  const lab = await loadTestLab('example')
  const { pve3, ...others } = lab.hosts
  if (pve3 === undefined) throw new Error('there is no pve3')
  assert.equal(
    buildRehearsalNetworkTopology([{ ...lab, hosts: others }, lab]).nodes.map(({ name }) => name),
    ['pve1', 'pve2', 'pve3'],
  )
  const attachment = pve3.addresses['public']
  if (attachment === undefined) throw new Error('pve3 has no public address')
  const moved = {
    ...attachment,
    addresses: [{ ip: '100.64.0.13', prefix: 24, family: 4 as const }],
    gateways: ['100.64.0.1'],
  }
  const after: Lab = {
    ...lab,
    hosts: { ...lab.hosts, pve3: { ...pve3, addresses: { ...pve3.addresses, public: moved } } },
  }
  const { segments, nodes } = buildRehearsalNetworkTopology([lab, after])
  assert.equal(segments[2]?.gateways, ['192.0.2.1/24', '2001:db8:3::1/64', '100.64.0.1/24'])
  assert.is(nodes[2]?.nics[0]?.addresses[0]?.ip, '192.0.2.13', 'the fresh machine has the old address')
})

test('the test client runs on a node without guests, with an unused address and the router as its gateway', async () => {
  const [visitor] = buildRehearsalNetworkTopology([await loadTestLab('example')]).testClients
  assert.is(visitor?.node, 'pve3')
  assert.equal(visitor?.fallbackNodes, ['pve1', 'pve2'])
  assert.equal(visitor?.gateways, ['10.0.1.1'])
  assert.is(visitor?.address, '10.0.1.55/24')
})

test('a VPN address is probed from the other nodes, and a public address from the runner', async () => {
  const { attachments } = buildRehearsalNetworkTopology([await loadTestLab('example')])
  const from = (id: string) => attachments.find((attachment) => attachment.id === id)?.from
  assert.equal(from('net:cluster@pve2'), ['pve3', 'pve1'])
  assert.equal(from('net:public@pve2'), [])
})

test("a lab that uses the runner's subnet is refused", async () => {
  const lab = await loadTestLab('example')
  const host = lab.hosts['pve1']
  const attachment = host?.addresses['public']
  if (host === undefined || attachment === undefined) throw new Error('pve1 has no public address')
  const clash = { ...attachment, addresses: [{ ip: '198.18.0.7', prefix: 24, family: 4 as const }] }
  const clashing: Lab = { ...lab, hosts: { ...lab.hosts, pve1: { ...host, addresses: { public: clash } } } }
  assert.throws(() => buildRehearsalNetworkTopology([clashing]), /198\.18\.0\.0\/24/)
})

test("interface names stay within the kernel's 15 characters, even for long host names", async () => {
  const { nodes, guests } = buildRehearsalNetworkTopology([await loadTestLab('example')])
  const long = { name: 'a-very-long-name-of-a-server-in-a-rack', nics: nodes[0]?.nics ?? [] }
  const lines = [
    ...nodeNetnsSetupIpCommands(long),
    ...nodeNetnsTeardownIpCommands(long),
    ...guests.flatMap((guest) =>
      guest.ports.flatMap((port) => attachGuestToBridgeIpCommands(guest.name, guest.node, port)),
    ),
  ]
  const names = lines.flatMap((line) =>
    [...line.matchAll(/(?:link (?:add|set|del)|peer name) (\S+)/g)].map(([, name = '']) => name),
  )
  assert.ok(names.length > 0)
  assert.equal(
    names.filter((name) => name.length > 15),
    [],
  )
})

test('a link gets the lab\'s latency and loss at both ends, and a link without "line:" is left alone', async () => {
  const lab = await loadTestLab('example')
  const host = lab.hosts['pve2']
  const attachment = host?.addresses['public']
  if (host === undefined || attachment === undefined) throw new Error('pve2 has no public address')
  const slow = { ...attachment, line: { latencyMs: 12.5, lossPercent: 0.5 } }
  const after: Lab = {
    ...lab,
    hosts: { ...lab.hosts, pve2: { ...host, addresses: { ...host.addresses, public: slow } } },
  }
  const [first, second] = buildRehearsalNetworkTopology([lab, after]).nodes
  if (first === undefined || second === undefined) throw new Error('there are no nodes')
  assert.equal(netemLatencyAndLossCommands(first), [])
  const plug = nodeNetnsSetupIpCommands(second).flatMap(
    (line) => /link add (\S+) .* peer name eno1 /.exec(line)?.[1] ?? [],
  )
  const end = (namespace: string, device: string) =>
    `tc -n ${namespace} qdisc add dev ${device} root netem delay 12.5ms loss 0.5%`
  assert.equal(
    netemLatencyAndLossCommands(second).map((words) => words.join(' ')),
    [end('wan.', plug[0] ?? ''), end('pve2', 'eno1')],
  )
})

test('the simulated WAN has the gateways of the runner and of the providers', async () => {
  const lines = simulatedWanSetupIpCommands(buildRehearsalNetworkTopology([await loadTestLab('example')]))
  assert.ok(lines.includes('-n wan. addr add 198.18.0.1/30 dev runner'))
  assert.ok(lines.includes('-n wan. addr add 203.0.113.1/24 dev s1'))
})

test.run()
