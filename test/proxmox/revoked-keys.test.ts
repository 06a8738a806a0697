/** Revoked SSH keys, tried against the sshd of two real nodes and of two containers. Each test continues the last. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('revoked SSH keys')
let user: LabUser
let nodes: ProxmoxNodes
const publicKeys = new Map<string, string>()

/** wiki is among the hosts of sshd. shop only has the keys of its node. */
const addresses = { pve1: '192.0.2.11', pve2: '192.0.2.12', wiki: '192.0.2.110', shop: '192.0.2.120' }
const everywhere = Object.keys(addresses)

const container = (vmid: number) =>
  `type: lxc\nvmid: ${vmid}\nnode: pve1\naddresses: { lan: 192.0.2.${vmid} }\ncreate: { storage: local-zfs }\n`
const publicKey = (name: string) => publicKeys.get(name)!
const commitKeys = (...root: readonly unknown[]) =>
  user.commit({ 'services/sshd.yaml': JSON.stringify({ hosts: ['nodes', 'wiki'], keys: { root } }) })

/** The private keys are on pve2. Only a refusal of the key counts as no login. */
async function listHostsAccepting(name: string): Promise<readonly string[]> {
  const options = ['BatchMode=yes', 'IdentitiesOnly=yes', 'StrictHostKeyChecking=no', 'UserKnownHostsFile=/dev/null']
  const ssh = `ssh -n -F none -o ConnectionAttempts=10 -i /root/${name} ${options.map((option) => `-o ${option}`).join(' ')}`
  const accepting: string[] = []
  for (const [host, address] of Object.entries(addresses)) {
    const { stdout, stderr } = await nodes.run('pve2', `${ssh} root@${address} echo in`)
    if (stdout.trim() === 'in') accepting.push(host)
    else assert.match(stderr, 'Permission denied')
  }
  return accepting
}

test('the keys that ssh-copy-id has put on a node work on the cluster and in its new containers', async () => {
  user = await createLabUser(null)
  const services = { 'services/proxmox.yaml': 'version: 9\n', 'services/corosync.yaml': 'cluster: bed\nlinks: [lan]\n' }
  writeLab(user.lab, { ...lanLab(2), ...services })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  user.commit()
  await user.quorate('deploy --apply')

  for (const name of ['owner', 'lost', 'friend']) {
    const generate = `ssh-keygen -q -t ed25519 -N '' -C ${name} -f /root/${name}; cat /root/${name}.pub`
    publicKeys.set(name, await nodes.sh('pve2', generate))
  }
  const copies = [...publicKeys.values()].join('\n')
  await nodes.sh('pve1', `echo '${copies}' >>/root/.ssh/authorized_keys`)
  writeLab(user.lab, { 'guests/wiki.yaml': container(110), 'guests/shop.yaml': container(120) })
  commitKeys(publicKey('lost'), publicKey('friend'))
  await user.quorate('deploy --apply')
  for (const name of ['owner', 'lost', 'friend']) assert.equal(await listHostsAccepting(name), everywhere, name)
})

async function assertRevoked(): Promise<void> {
  assert.equal(await listHostsAccepting('lost'), [])
  assert.equal(await listHostsAccepting('friend'), ['pve2', 'shop'])
  assert.equal(await listHostsAccepting('owner'), everywhere)
}

test('a revoked key is rejected everywhere, and a limited one by the hosts that lose it', async () => {
  await nodes.sh('pve2', `printf 'no-pty %s\\r\\n' '${publicKey('lost')}' >>/root/.ssh/authorized_keys2`)
  commitKeys({ key: publicKey('friend'), hosts: ['pve2'] })
  await user.deploy()

  await assertRevoked()
  assert.match(await nodes.sh('pve1', 'cat /var/lib/quorate/adopted/revoked-ssh-keys'), publicKey('lost'))
  await nodes.sh('pve1', 'test -L /root/.ssh/authorized_keys')
  await nodes.sh('pve1', `ssh -n -o BatchMode=yes -o StrictHostKeyChecking=no ${addresses.pve2} true`)
})

test('that holds after a reboot of the node and its containers', async () => {
  await nodes.twin.powerOff('pve1')
  await nodes.twin.powerOn('pve1')
  for (const vmid of [110, 120]) await nodes.until('pve1', `pct exec ${vmid} -- systemctl is-active ssh`, 300)
  await assertRevoked()
})

test('a revert makes the keys work again', async () => {
  user.shell('git revert --no-edit HEAD')
  await user.deploy()
  for (const name of ['lost', 'friend']) assert.equal(await listHostsAccepting(name), everywhere, name)
})

test.after(() => nodes.twin.close())
test.run()
