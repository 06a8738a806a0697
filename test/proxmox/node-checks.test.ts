/** A dry run compares the lab with the node's host name and NICs, and runs none of the lab's new commands. */
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { customItemFiles } from '../deployment/labs/custom-items.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('what a dry run asks a node')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const formatNode = (port = 'nic0') => lanLab(1)['nodes/pve1.yaml']!.replace('nic0', port)
const formatGuest = (node: string) =>
  `type: lxc\nvmid: 140\nnode: ${node}\naddresses: { lan: 192.0.2.140 }\ncreate: { storage: local-zfs }\n`

async function plan(exit: number): Promise<DeployOutcome> {
  return JSON.parse((await user.quorate('deploy --adopt --json', exit)).stdout) as DeployOutcome
}

test('a node that the lab calls by another name is deployed with a warning', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)

  user.commit({ 'nodes/pve1.yaml': null, 'nodes/cellar.yaml': formatNode() })
  assert.match((await user.deploy()).output, 'cellar has the host name "pve1"')
  assert.is.not((await nodes.run('pve1', 'pvesh get /nodes/cellar/storage')).exit, 0)
})

test('its first guest is refused, and is created after the advice has been followed', async () => {
  user.commit({ 'guests/notes.yaml': formatGuest('cellar') })
  const { failure } = await plan(4)
  assertFailure(failure, 'node-identity-mismatch', ['"pve1"', 'notes'])

  await user.quorate(`${/"quorate (release .*?)"/.exec(failure!.next)?.[1]} --identity ../identity`)
  user.commit({ 'nodes/cellar.yaml': null, 'nodes/pve1.yaml': formatNode(), 'guests/notes.yaml': formatGuest('pve1') })
  await user.deploy()
  assert.match(await sh('pct status 140'), 'running')
})

test('a port, a VLAN parent and a bond member that the node lacks are refused', async () => {
  for (const port of ['eno1', 'eno1.20', 'bond0, bond: { ports: [nic0, eno1] }']) {
    user.commit({ 'nodes/pve1.yaml': formatNode(port), 'services/interfaces.yaml': 'hosts: [nodes]\n' })
    const { failure } = await plan(4)
    assertFailure(failure, 'nic-missing', ['eno1', 'nic0 (in vmbr0)'])
    assert.not.match(failure!.what, 'veth140')
  }
  await user.quorate('deploy --adopt --apply', 4)
})

test('an alternative name warns, and the listed name deploys with a port that a hook creates', async () => {
  await sh('ip link property add dev nic0 altname enp7s0')
  user.commit({ 'nodes/pve1.yaml': formatNode('enp7s0') })
  assert.match(String((await plan(0)).warnings), 'write nic0 instead')

  const pve1 = { near: ['pre-up ip link add near type veth peer name far || true'], vmbr4: ['bridge-ports near'] }
  const service = JSON.stringify({ hosts: ['nodes'], options: { pve1 } })
  user.commit({ 'nodes/pve1.yaml': formatNode(), 'services/interfaces.yaml': service })
  await user.deploy('--adopt')
  assert.match(await sh('ip -o link show dev near'), 'master vmbr4')
})

test("a new or changed probe runs in no dry run, and the dry run's digest passes --reviewed", async () => {
  await sh('mkdir /root/probed')
  for (const name of ['first', 'second']) {
    const probe = [{ title: 'it can write', run: ['touch', `/root/probed/${name}`] }]
    const files = { '/etc/spool.conf': `${name}\n` }
    user.commit(customItemFiles({ spool: { hosts: ['pve1'], layer: 'monitoring', minimum: 0, files, probe } }))

    const { rollout } = await plan(0)
    for (const command of ['status', 'drift', 'maintenance start pve1']) await user.quorate(command, null)
    assert.not.match(await sh('ls /root/probed'), name)

    await user.quorate(`deploy --apply --reviewed ${rollout}`)
    assert.match(await sh('ls /root/probed'), name)
  }
})

test.after(() => nodes.twin.close())
test.run()
