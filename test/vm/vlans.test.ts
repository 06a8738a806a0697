/**
 * Tests tagged traffic on a kernel with VLANs. Network namespaces in the VM stand in for a guest and for the router
 * behind the switch, and a veth pair for the NIC and its cable.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { sequentialSuite } from '../proxmox/harness/sequential-suite.ts'
import { assertSuccess } from './deployed-lab.ts'
import { nics } from './harness/machine.ts'
import { createNetwork } from './harness/network.ts'
import { gatewayAddress, Server, serverAddress, serverName } from './server.ts'
import { Workstation } from './workstation.ts'

const test = sequentialSuite('VLANs in a VM')
let folder: string
let server: Server
let workstation: Workstation

/** The router has an address only in VLAN 20, so it receives nothing that is not tagged. */
const createRouter = `ip netns add router; ip link add trunk type veth peer name eth0 netns router
ip -n router link add link eth0 name eth0.20 type vlan id 20; ip -n router address add 10.20.0.1/24 dev eth0.20
ip -n router link set eth0 up; ip -n router link set eth0.20 up`

/** Proxmox VE connects a guest with tag=20 to vmbr1v20, and reuses that bridge if it exists. */
const createGuest = `ip netns add guest; ip link add veth110i0 type veth peer name eth0 netns guest
ip link set veth110i0 master vmbr1v20 up; ip -n guest address add 10.20.0.5/24 dev eth0; ip -n guest link set eth0 up`

const networks = `public: { carrier: physical }
lan: { carrier: physical, bridge: vmbr1, subnets: [10.10.0.0/24] }
iot: { carrier: physical, bridge: vmbr1, vlan: 20, subnets: [10.20.0.0/24] }
`

async function deploy(lanAddress: string, isVlanAware = false): Promise<void> {
  const node = `id: 1
addresses:
  public: { port: ${nics.connected}, address: ${serverAddress}/24, gateway: ${gatewayAddress} }
  lan: { port: trunk, address: ${lanAddress} }
  iot: ${isVlanAware ? '{ port: vmbr1.20, address: 10.20.0.2 }' : '10.20.0.2'}
`
  await workstation.commit(`Use ${lanAddress}`, {
    'networks.yaml': networks,
    'services/interfaces.yaml': `hosts: [nodes]\n${isVlanAware ? 'vlanAware: [vmbr1]\n' : ''}`,
    [`nodes/${serverName}.yaml`]: node,
  })
  assertSuccess(await workstation.quorate('deploy', '--apply', '--adopt', '--identity', server.identity))
}

/** The image has no ping, but a refused connection shows that packets travel both ways. */
async function assertReachable(namespace: string, address: string): Promise<void> {
  const output = await server.console(
    `ip netns exec ${namespace} timeout 10 bash --norc -c '</dev/tcp/${address}/1' 2>&1 || true`,
  )
  assert.match(output, 'Connection refused')
}

test("a node's address in a VLAN, and a guest beside it, exchange tagged traffic with the router", async () => {
  folder = await mkdtemp(join(tmpdir(), 'quorate-vm-'))
  server = new Server(folder, await createNetwork(`${gatewayAddress}/24`))
  workstation = new Workstation(folder, server.network)
  await server.install('/srv', { files: {}, folders: {}, units: [] })
  await server.boot()
  await workstation.init('--node', `${serverName}=${serverAddress}/24`, '--platform=debian', `--port=${nics.connected}`)
  const fingerprint = await server.console('ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub | cut -d" " -f2')
  assertSuccess(await workstation.quorate('trust', `${serverName}=${fingerprint}`))
  await server.console(createRouter)
  await deploy('10.10.0.2')
  await assertReachable('router', '10.20.0.2')
  await server.console(createGuest)
  await assertReachable('guest', '10.20.0.1')
})

test('the guest stays connected when the network configuration is reloaded', async () => {
  await deploy('10.10.0.3')
  await assertReachable('guest', '10.20.0.1')
})

/** Proxmox VE connects a guest with tag=20 to a VLAN-aware bridge like this (pve-common 9.2.1, Network.pm). */
const reattachGuest = `ip link set veth110i0 master vmbr1 up; bridge vlan del dev veth110i0 vid 1-4094
bridge vlan add dev veth110i0 vid 20 pvid untagged`

/** The node's address in the VLAN moves to an interface with another MAC address. */
const forgetNeighbours = 'ip -n router neigh flush all'

test('a VLAN-aware bridge passes the tagged traffic of the node and of a guest, also after a reload', async () => {
  await deploy('10.10.0.3', true)
  // The plan asks for a reboot, which removes this device. It would also remove the namespaces of this test.
  await server.console(`ip link del trunk.20; ${forgetNeighbours}`)
  await assertReachable('router', '10.20.0.2')
  await server.console(reattachGuest)
  await assertReachable('guest', '10.20.0.1')
  await deploy('10.10.0.4', true)
  await assertReachable('guest', '10.20.0.1')
})

test('reverting "vlanAware" restores the plain bridge', async () => {
  await deploy('10.10.0.4')
  assert.is(await server.console('cat /sys/class/net/vmbr1/bridge/vlan_filtering'), '0')
  await server.console(forgetNeighbours)
  await assertReachable('router', '10.20.0.2')
})

test.after(async () => {
  await server.cutPower()
  server.network.close()
  await rm(folder, { recursive: true })
})
test.run()
