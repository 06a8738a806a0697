/** A program for `runTwinProgram`. Each node keeps opening connections to its neighbours while the firewall is deployed. */
import { spawn } from 'node:child_process'
import * as assert from 'uvu/assert'
import type { LabEdit } from '../../edited-lab.ts'
import { local, startOperatedTwin } from './operator.ts'
import { waitUntil } from './wait-until.ts'

const { sh, deploy, context, pass } = await startOperatedTwin()
const ids = [1, 2, 3]
const neighbours = (id: number) => ids.filter((other) => other !== id)
const linkOptions = (id: number, peer: number, index: number) => [
  ...(index === 0 ? [] : [`address 10.15.0.${id}/24`]),
  `post-up ip route replace 10.15.0.${peer}/32 dev to${peer}`,
  `post-up ip route replace 10.16.0.${peer}/32 dev to${peer} src 10.16.0.${id}`,
]
const options = Object.fromEntries(
  ids.map((id) => [
    `n${id}`,
    Object.fromEntries(neighbours(id).map((peer, index) => [`to${peer}`, linkOptions(id, peer, index)])),
  ]),
)
const mesh: readonly LabEdit[] = [
  [
    'networks.yaml',
    'public:',
    'mesh: { carrier: physical, subnets: [10.15.0.0/24] }\nfabric: { carrier: physical, subnets: [10.16.0.0/24] }\npublic:',
  ],
  ...ids.map((id): LabEdit => [
    `nodes/n${id}.yaml`,
    'addresses:',
    `addresses:\n  mesh: { port: to${neighbours(id)[0]}, address: 10.15.0.${id} }\n  fabric: { port: lo, address: 10.16.0.${id}/32 }`,
  ]),
]
const interfaces: LabEdit = ['services/interfaces.yaml', null, JSON.stringify({ hosts: ['nodes'], options })]
const firewall: LabEdit = [
  'services/firewall.yaml',
  null,
  'hosts: [nodes]\ndocker: false\nflows: { storage: { from: [mesh, fabric], to: [nodes], tcp: [3300] } }\n',
]

for (const [a, b] of [
  [1, 2],
  [1, 3],
  [2, 3],
])
  await local(`ip -n n${a} link add to${b} type veth peer name to${a} netns n${b}`)
await deploy([...mesh, interfaces])

const inNode = (id: number, ...argv: readonly string[]) => spawn('ip', ['netns', 'exec', `n${id}`, ...argv])
const canConnect = (ip: string) =>
  local(`ip netns exec n3 socat -u /dev/null tcp:${ip}:3300,connect-timeout=5`).then(
    () => true,
    () => false,
  )
for (const id of ids) {
  inNode(id, 'socat', '-u', 'tcp-listen:3300,fork,backlog=64', '/dev/null')
  await waitUntil(() => canConnect(`198.51.100.2${id}`))
}
const clients = ids.map((id) => {
  const targets = neighbours(id)
    .map((peer) => `10.15.0.${peer} 10.16.0.${peer}`)
    .join(' ')
  const client = { rounds: 0, errors: '' }
  const child = inNode(
    id,
    'bash',
    '-c',
    `while sleep 0.3; do for ip in ${targets}; do : <"/dev/tcp/$ip/3300"; done; echo; done`,
  )
  child.stdout.on('data', () => (client.rounds += 1))
  child.stderr.on('data', (chunk: Buffer) => (client.errors += chunk.toString()))
  return client
})

context.reportStage('if the lab does not show the second link, the routes do, and the firewall is refused')
await deploy([...mesh, firewall], [], 4)
assert.not.match(await sh('n1', 'nft list tables'), 'quorate_filter')

context.reportStage('otherwise no connection fails')
await deploy([...mesh, interfaces, firewall])
for (const client of clients) client.rounds = 0
await waitUntil(() => Promise.resolve(clients.every(({ rounds }) => rounds > 3)))
assert.equal(
  clients.map(({ errors }) => errors),
  ['', '', ''],
)
assert.not(await canConnect('198.51.100.21'), 'the port is closed outside the mesh')
await pass()
