/** A port forward, a WireGuard peer and alerts for a real container on one real node. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { prepareReceivers } from '../renderers/notify/receivers.ts'
import { generateDeviceKeys } from '../renderers/wireguard-peers/device-keys.ts'
import { local } from '../rehearsal/machines/inside/operator.ts'
import { bootLab, createScratchFolder, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('a published guest')
const deployer = '198.18.0.2'
const keys = generateDeviceKeys()
let user: LabUser
let nodes: ProxmoxNodes
let folder: string
let receivers: ReturnType<typeof prepareReceivers>

const sh = (script: string) => nodes.sh('pve1', script)
const readGreeting = (socket: string) => local(`socat -u tcp:${socket},connect-timeout=10,readbytes=3 - | cat`)

async function expectAlerts(...titles: readonly string[]): Promise<void> {
  await sh('for unit in health health notify notify; do systemctl start quorate-$unit.service; done')
  assert.equal(
    receivers.readTitles(465),
    titles.map((title) => `[bed] ${title}`),
  )
  writeFileSync(join(folder, 'received'), '')
}

test('one deployment creates the container and its port forward, which accepts 60 connections in a row', async () => {
  user = await createLabUser(null)
  folder = await createScratchFolder('receivers')
  receivers = prepareReceivers(folder, deployer)
  writeLab(user.lab, lanLab(1))
  nodes = await bootLab(user.lab)
  await local(receivers.start)
  await user.trust(nodes)
  const email = `{ to: [admin@example.com], from: lab@example.com, server: '${deployer}:465', caFile: ca.pem }`
  user.commit({
    'lab.yaml': `${lanLab(1)['lab.yaml']}notify: { admin: { email: ${email} } }\n`,
    'files/ca.pem': receivers.certificate,
    'guests/wiki.yaml':
      'type: lxc\nvmid: 110\nnode: pve1\nbackup: daily\naddresses: { lan: 192.0.2.110 }\ncreate: { storage: local-zfs }\n',
    'services/proxmox.yaml':
      'version: 9\nstorage: { safe: { dir: /mnt/safe, shared: true, content: [backup] } }\nbackups: { storage: safe }\n',
    'services/firewall.yaml': 'forwards:\n  git: { hosts: [nodes], tcp: [2222], guest: wiki, port: 22 }\n',
    'services/wireguard.yaml': `peers: { laptop: { publicKey: ${keys.publicKey}, reach: [wiki] } }\n`,
  })
  await sh('mkdir -p /mnt/safe; mount -t tmpfs tmpfs /mnt/safe')
  await user.deploy()
  for (let attempt = 0; attempt < 60; attempt += 1) assert.is(await readGreeting('192.0.2.11:2222'), 'SSH')
  await user.quorate('drift')
})

test('a late backup and its recovery each send one message', async () => {
  await expectAlerts()
  const old = `/mnt/safe/dump/vzdump-lxc-110-$(date -d '40 hours ago' +%Y_%m_%d-%H_%M_%S).tar`
  await sh(`mkdir -p /mnt/safe/dump; touch ${old}`)
  await expectAlerts('the newest backup of wiki is 40 h old')
  await sh('vzdump 110 --storage safe --mode stop')
  await expectAlerts('Resolved: the newest backup of wiki is 40 h old')
})

test("the node finds a rollback in the container's journal", async () => {
  const generation = '/var/lib/quorate/generations/000009-s0001'
  await sh(`pct exec 110 -- sh -c 'mkdir ${generation}; echo reverting by timer >${generation}/journal'`)
  await expectAlerts('wiki rolled back a deployment step by itself')
  await sh(`pct exec 110 -- rm -r ${generation}`)
})

test('a peer reaches the container and not the node, also after the forward is removed', async () => {
  user.commit({ 'services/firewall.yaml': null })
  await user.deploy()
  assert.is(await readGreeting('192.0.2.11:2222'), '')
  writeFileSync(join(folder, 'key'), keys.privateKey, { mode: 0o600 })
  writeFileSync(join(folder, 'identity'), nodes.twin.privateKey, { mode: 0o600 })
  await user.quorate(`peer laptop --identity ${folder}/identity --private-key ${folder}/key --out ${folder}/profiles`)
  // wireguard-go keeps its socket in /run, which this namespace shares with the machine.
  await local(`sed '/^DNS/d; s|^AllowedIPs.*|&, 10.213.0.1/32|' ${folder}/profiles/pve1.conf |
    unshare -m sh -ec 'mount -t tmpfs tmpfs /run; cat >/run/pve1.conf; wg-quick up /run/pve1.conf' >${folder}/log 2>&1`)
  assert.match(await local('ip route get 192.0.2.110'), 'dev pve1')
  assert.is(await readGreeting('192.0.2.110:22'), 'SSH')
  assert.is(await readGreeting('10.213.0.1:22'), '')
})

test.after(() => nodes.twin.close())
test.run()
