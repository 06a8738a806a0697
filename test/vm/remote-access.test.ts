/**
 * A port forward, a peer and the alerts' timer after a real boot, with the kernel's WireGuard. The guest and the laptop
 * are network namespaces in the VM.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { sequentialSuite } from '../proxmox/harness/sequential-suite.ts'
import { generateDeviceKeys } from '../renderers/wireguard-peers/device-keys.ts'
import { assertSuccess } from './deployed-lab.ts'
import { execute } from './harness/execute.ts'
import { nics } from './harness/machine.ts'
import { createNetwork } from './harness/network.ts'
import { gatewayAddress, Server, serverAddress, serverName } from './server.ts'
import { Workstation } from './workstation.ts'

const test = sequentialSuite('remote access to a VM')
const keys = generateDeviceKeys()
let folder: string
let server: Server
let profile: string

const files = {
  // Under emulation, installing the health programs can take all of the default rollback timer.
  'lab.yaml': `name: my-lab\nplatform: debian\ndebian: 13\ntimeoutFactor: 3\nmanagement: { network: public }
notify: { hook: { webhook: { url: 'http://${gatewayAddress}/' } } }\n`,
  'networks.yaml':
    'public: { carrier: physical }\nlan: { carrier: physical, bridge: vmbr1, subnets: [10.10.0.0/24] }\n',
  [`nodes/${serverName}.yaml`]: `id: 1
addresses:
  public: { port: ${nics.connected}, address: ${serverAddress}/24, gateway: ${gatewayAddress} }
  lan: { port: ${nics.unplugged}, address: 10.10.0.2 }\n`,
  'guests/wiki.yaml': `type: vm\nos: other\nvmid: 110\nnode: ${serverName}\naddresses: { lan: 10.10.0.5 }\n`,
  'services/interfaces.yaml': 'hosts: [nodes]\n',
  'services/firewall.yaml': 'forwards: { git: { hosts: [nodes], tcp: [2222], guest: wiki, port: 22 } }\n',
  'services/wireguard.yaml': `peers: { laptop: { publicKey: ${keys.publicKey}, reach: [wiki] } }\n`,
}

const createGuest = `ip netns add guest; ip link add veth110i0 type veth peer name eth0 netns guest
ip link set veth110i0 master vmbr1 up; ip -n guest address add 10.10.0.5/24 dev eth0; ip -n guest link set eth0 up
ip netns exec guest /usr/sbin/sshd -o PidFile=none`

const readProfile = (key: string) => new RegExp(`^${key} = (.*)`, 'm').exec(profile)?.[1]
const greet = (address: string, port = 22) =>
  `timeout 30 bash --norc -c 'head -c 3 </dev/tcp/${address}/${port}' || printf none`

async function assertAccess(): Promise<void> {
  await server.console(createGuest)
  await server.console(`ip netns add laptop; ip link add laptop type wireguard; echo ${keys.privateKey} >/run/key
wg set laptop private-key /run/key peer ${readProfile('PublicKey')} endpoint ${readProfile('Endpoint')} allowed-ips 10.0.0.0/8
ip link set laptop netns laptop up; ip -n laptop address add ${readProfile('Address')} dev laptop; ip -n laptop route add 10.0.0.0/8 dev laptop`)
  assert.is(await execute(server.network.inside(['sh', '-c', greet(serverAddress, 2222)])), 'SSH')
  assert.is(await server.console(`ip netns exec laptop ${greet('10.10.0.5')}; echo`), 'SSH')
  assert.is(await server.console(`ip netns exec laptop ${greet('10.10.0.2')}; echo`), 'none')
  await server.console('systemctl is-active quorate-notify.timer && systemctl start quorate-notify.service', 240)
}

test('the forward and the peer work after the deployment', async () => {
  folder = await mkdtemp(join(tmpdir(), 'quorate-vm-'))
  server = new Server(folder, await createNetwork(`${gatewayAddress}/24`))
  const workstation = new Workstation(folder, server.network)
  await server.install('/srv', { files: {}, folders: {}, units: [] })
  await server.boot()
  await workstation.init('--node', `${serverName}=${serverAddress}/24`, '--platform=debian', `--port=${nics.connected}`)
  const fingerprint = await server.console('ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub | cut -d" " -f2')
  assertSuccess(await workstation.quorate('trust', `${serverName}=${fingerprint}`))
  await workstation.commit('Publish the wiki', files)
  assertSuccess(await workstation.quorate('deploy', '--apply', '--adopt', '--identity', server.identity))
  profile = (await workstation.quorate('peer', 'laptop', '--identity', server.identity)).output
  await assertAccess()
})

test('the forward and the peer work again after a power cut', async () => {
  await server.cutPower()
  await server.boot()
  await assertAccess()
  assert.not.match(
    await server.console('journalctl -b -p warning --no-pager; systemctl --failed --no-pager'),
    /quorate-|ordering cycle/,
  )
})

test.after(async () => {
  await server.cutPower()
  server.network.close()
  await rm(folder, { recursive: true })
})
test.run()
