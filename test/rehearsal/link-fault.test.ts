/**
 * Cuts and restores the link between two nodes in real network namespaces, and checks that other nodes are unaffected.
 */
import { spawnSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { injectNetworkLinkFault } from '../../scripts/lib/rehearsal/inject-fault.ts'
import {
  cutOrRestoreNodeLinkCommands,
  nodeNetnsSetupIpCommands,
  simulatedWanNetnsName,
  simulatedWanSetupIpCommands,
  type TwinLinkState,
} from '../../scripts/lib/rehearsal/machines/network-commands.ts'
import { buildRehearsalNetworkTopology, type TwinNode } from '../../scripts/lib/rehearsal/machines/topology.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'

/** Runs sh in temporary mount, network and PID namespaces. */
const runInNamespaces = (script: string) =>
  spawnSync('unshare', ['-nmp', '--fork', '--kill-child', '/bin/sh', '-euc', script], { encoding: 'utf8' })
const { status, stderr } = runInNamespaces('mount -t tmpfs tmpfs /run && ip link set lo up')

/** Returns the ping results for each pair of three nodes, after each state change of the link between the first two. */
async function pingAfterEachChange(): Promise<readonly string[]> {
  const wiring = buildRehearsalNetworkTopology([await loadTestLab('example')])
  const [one, other, third] = wiring.nodes as readonly [TwinNode, TwinNode, TwinNode]
  const ip = (lines: readonly string[]) => lines.map((line) => `ip ${line}`)
  const up = wiring.nodes.flatMap(({ name, nics }) =>
    nics.flatMap(({ port, addresses, gateways }) => [
      ...addresses.map((a) => `-n ${name} addr add ${a.ip}/${a.prefix} dev ${port}${a.family === 6 ? ' nodad' : ''}`),
      `-n ${name} link set ${port} up`,
      ...gateways.map((gateway) => `-n ${name} route add default via ${gateway} dev ${port}`),
    ]),
  )
  const address = ({ nics }: TwinNode, family: number) =>
    nics.flatMap(({ addresses }) => addresses).find((a) => a.family === family)?.ip
  const ping = (from: TwinNode, to: TwinNode, family: number) => {
    const there = address(to, family)
    return there === undefined ? [] : [`ip netns exec ${from.name} ping -c1 -W1 ${there} 2>&1 | tr '\\n' ' '; echo`]
  }
  const asked = [4, 6].flatMap((family) => [...ping(one, other, family), ...ping(one, third, family)])
  const changeLinkState = (from: TwinLinkState, to: TwinLinkState) => [
    ...ip(cutOrRestoreNodeLinkCommands(one, other, from, to)),
    ...asked,
  ]
  const script = [
    'mount -t tmpfs tmpfs /run',
    ...ip([...simulatedWanSetupIpCommands(wiring), ...wiring.nodes.flatMap(nodeNetnsSetupIpCommands), ...up]),
    `ip netns exec ${simulatedWanNetnsName} sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1`,
    'sleep 0.2',
    ...changeLinkState('up', 'silent'),
    ...changeLinkState('silent', 'up'),
    ...changeLinkState('up', 'refused'),
    ...changeLinkState('refused', 'up'),
  ]
  const ran = runInNamespaces(script.join('\n'))
  assert.is(ran.status, 0, ran.stderr)
  return ran.stdout.split('\n').flatMap((line) => {
    if (!line.startsWith('PING')) return []
    if (/ 1 received/.test(line)) return ['heard']
    return [/filtered|prohibited/i.test(line) ? 'refused' : 'silence']
  })
}

if (status !== 0) test.skip(`a link is cut between two nodes only (no namespaces here: ${stderr.trim()})`, () => {})
else
  test('a link is cut between two nodes only, for IPv4 and IPv6, and is restored', async () => {
    const both = (first: string) => [first, 'heard', first, 'heard']
    const [whole, silent, refused] = [both('heard'), both('silence'), both('refused')]
    assert.equal(await pingAfterEachChange(), [...silent, ...whole, ...refused, ...whole])
  })

test('a failure to cut the link is reported', async () => {
  const line = () => Promise.reject(new Error('ip: no such device'))
  await injectNetworkLinkFault({ setLinkState: line }, 'line-cut', ['a', 'b']).then(
    () => assert.unreachable(),
    (error: unknown) => assert.match(String(error), 'no such device'),
  )
})

test.run()
