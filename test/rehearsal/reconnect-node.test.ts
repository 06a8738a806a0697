/** Tests a node's network links in real network namespaces when the node is powered off and on again. */
import { spawnSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  nodeNetnsSetupIpCommands,
  nodeNetnsTeardownIpCommands,
  attachTestClientIpCommands,
  detachTestClientIpCommands,
  simulatedWanNetnsName,
  simulatedWanSetupIpCommands,
  testClientNetnsName,
  createNetnsCommands,
} from '../../scripts/lib/rehearsal/machines/network-commands.ts'
import { buildRehearsalNetworkTopology } from '../../scripts/lib/rehearsal/machines/topology.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'

/** Runs sh in temporary mount, network and PID namespaces. */
const runInNamespaces = (script: string) =>
  spawnSync('unshare', ['-nmp', '--fork', '--kill-child', '/bin/sh', '-euc', script], { encoding: 'utf8' })
const { status, stderr } = runInNamespaces('mount -t tmpfs tmpfs /run && ip link set lo up')
const title = "a node and its test client can be reconnected while a process is still in the node's old namespace"

if (status !== 0) test.skip(`${title} (no namespaces here: ${stderr.trim()})`, () => {})
else
  test(title, async () => {
    const { nodes, testClients } = buildRehearsalNetworkTopology([await loadTestLab('example')])
    const [visitor] = testClients
    const node = nodes.find(({ name }) => name === visitor?.node)
    if (visitor === undefined || node === undefined) throw new Error('no node has a test client')
    const segments = node.nics.map(({ segment }) => `-n ${simulatedWanNetnsName} link add s${segment} type bridge`)
    const on = [
      ...nodeNetnsSetupIpCommands(node),
      `-n ${node.name} link add ${visitor.bridge} type bridge`,
      ...attachTestClientIpCommands({ ...visitor, gateways: [] }, 0),
    ]
    const ip = (lines: readonly string[]) => lines.map((line) => `ip ${line}`)
    const script = [
      'mount -t tmpfs tmpfs /run',
      ...ip([
        `netns add ${simulatedWanNetnsName}`,
        ...segments,
        ...createNetnsCommands(testClientNetnsName(visitor.network)),
        ...on,
      ]),
      // Starts a process that reports once it is inside the namespace, and then keeps running.
      `ip netns exec ${node.name} sh -c 'echo in; exec sleep 60' >/run/held & until [ -s /run/held ]; do sleep 0.05; done`,
      ...ip([...detachTestClientIpCommands(visitor), ...nodeNetnsTeardownIpCommands(node), ...on]),
    ]
    const { status: ended, stderr: said } = runInNamespaces(script.join('\n'))
    assert.is(said, '')
    assert.is(ended, 0)
  })

const macTitle = 'a node and its gateway have the same MAC addresses after the node is powered off and on'

if (status !== 0) test.skip(`${macTitle} (no namespaces here: ${stderr.trim()})`, () => {})
else
  test(macTitle, async () => {
    const topology = buildRehearsalNetworkTopology([await loadTestLab('example')])
    const [node] = topology.nodes
    const nic = node?.nics[0]
    if (node === undefined || nic === undefined) throw new Error('no node has a NIC')

    const show = [`-n ${node.name} link show ${nic.port}`, `-n ${simulatedWanNetnsName} link show s${nic.segment}`]
    const on = [...nodeNetnsSetupIpCommands(node), ...show]
    const commands = [...simulatedWanSetupIpCommands(topology), ...on, ...nodeNetnsTeardownIpCommands(node), ...on]
    const { stdout } = runInNamespaces(['mount -t tmpfs tmpfs /run', ...commands].join('\nip '))

    const addresses = stdout.match(/(?<=link\/ether )\S+/g) ?? []
    assert.is(addresses.length, 4)
    assert.equal(addresses.slice(2), addresses.slice(0, 2))
  })

test.run()
