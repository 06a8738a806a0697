/** A program for `runTwinProgram`. Adds ZeroTier to the demo lab, whose router is on pve1, and connects two users. */
import * as assert from 'uvu/assert'
import { local, startOperatedTwin } from './operator.ts'
import { waitUntil } from './wait-until.ts'
import { startPrivateZerotierNetwork } from './zerotier-network.ts'

const { sh, deploy, quorate, twin, folder, nodes, pass } = await startOperatedTwin()
const [subnet, address] = ['10.147.17.0/24', '10.147.17.1']
const routes = [{ target: subnet }, { target: '10.0.1.0/24', via: address }]
const network = await startPrivateZerotierNetwork(`${folder}/zerotier`, routes)
const [anna, ben] = [await network.addDevice('anna', 1), await network.addDevice('ben', 2)]
await network.authorize(anna, '10.147.17.101')
await network.authorize(ben, '10.147.17.102')

const targets = ['10.0.1.54/22', '10.0.1.54/53', '10.0.1.53/53', '10.0.1.12/22', '10.0.1.1/22', `${address}/22`]

/** Without --norc, bash reads ~/.bashrc, because Node.js gives it a socket as its input. */
async function findReachable(user: string): Promise<string> {
  const connect = (target: string) =>
    local(`ip netns exec ${user} timeout 4 bash --norc -c ': </dev/tcp/${target}' && echo ${target} || :`)
  return (await Promise.all(targets.map(connect))).filter((target) => target !== '').join()
}

/** Waits until only `owner` has the address and both users have their service. Nothing else may be open. */
async function assertAccess(owner: string, running: readonly string[] = nodes): Promise<void> {
  for (const node of running)
    await waitUntil(async () => ((await sh(node, `ip -o address show to ${address}`)) !== '') === (node === owner))

  for (const [user, allowed] of Object.entries({ anna: '10.0.1.54/22', ben: '10.0.1.54/53' })) {
    let reached = ''
    await waitUntil(async () => (reached = await findReachable(user)))
    assert.is(reached, allowed, `${user} through ${owner}`)
  }
}

// The machines cannot reach any mirror.
for (const node of nodes) {
  await local(`cp -r ${network.archive} ${twin.machine(node).root}/srv/`)
  await sh(node, 'rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*')
}

const source = '/etc/apt/sources.list.d/zerotier.list'
const item = `source: { hosts: [nodes], layer: monitoring, files: [${source}] }`
const rule = (user: string, port: number) => ({ users: [user], network: 'services', hosts: ['dns2'], tcp: [port] })
const service = {
  id: network.id,
  subnets: [subnet],
  hosts: ['nodes'],
  router: { network: 'services', address },
  users: { anna: [anna], ben: [ben] },
  access: { ssh: rule('anna', 22), names: rule('ben', 53) },
}
const readRouter = () => sh('pve1', 'systemctl show -p InvocationID keepalived; ip -o address show to 10.0.1.1')
const routerBefore = await readRouter()
await deploy([
  ['lab.yaml', '\nplatform: ', '\npackages: install\nplatform: '],
  ['services/custom.yaml', '\nforwarding:', `\n${item}\nforwarding:`],
  [`files/nodes${source}`, null, 'deb [trusted=yes] copy:/srv/archive ./\n'],
  ['services/zerotier.yaml', null, JSON.stringify(service)],
])

const listWaiting = async () => (await quorate('status')).out.match(/(?<=ZeroTier\s+member\s+)\w{10}/g) ?? []
const members = [...new Set(await listWaiting())]
assert.is(members.length, 3)
for (const [index, member] of members.entries()) await network.authorize(member, `10.147.17.${11 + index}`)
await waitUntil(async () => (await listWaiting()).length === 0)
await assertAccess('pve1')

await sh('pve1', 'systemctl stop zerotier-one; sleep 5')
assert.match((await quorate('status')).out, /ZeroTier\s+does\s+not\s+respond/)
assert.is(await readRouter(), routerBefore)
await sh('pve1', 'systemctl restart zerotier-one')
await assertAccess('pve1')

await twin.powerOff('pve1')
await assertAccess('pve2', ['pve2', 'pve3'])
await twin.powerOn('pve1')
await assertAccess('pve1')
await pass()
