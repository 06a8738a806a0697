/**
 * One scenario on three real nodes, from "quorate init" to a failover and an update. Each test continues where the
 * previous one ended.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { runProcess } from '../../scripts/lib/rehearsal/run-process.ts'
import { initOptions } from '../docs/first-day.ts'
import { samplePackageScript } from '../rehearsal/machines/inside/sample-package.ts'
import { bootLab, type ProxmoxNodes } from './harness/nodes.ts'
import { installerSourcesScript } from './harness/package-servers.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { manualExample, createLabUser, type LabUser } from './harness/user.ts'
import { webServerService } from './harness/web-server.ts'

const test = sequentialSuite('three nodes')
let user: LabUser
let nodes: ProxmoxNodes

const cloudImage = 'local:import/debian-13-genericcloud-amd64.qcow2'
const wiki = `${manualExample('start/rented-servers.md', 'lab/guests/wiki.yaml')}survives: { node: 15m }\nbackup: daily\n`
const app = (memory: string, address: string) =>
  `type: vm\nvmid: 120\nnode: pve3\nmemory: ${memory}\naddresses: { services: ${address} }\ncreate: { storage: images, disk: 4GiB, image: "${cloudImage}" }\n`
const proxmox = `version: 9
repository: no-subscription
datacenter: { bandwidth: 100 }
storage:
  tank: { zfspool: rpool/data, content: [rootdir] }
  images: { dir: /var/lib/images, content: [images] }
  dump: { dir: /mnt/rehearsal, shared: true, content: [backup] }
backups: { storage: dump }
`
const haproxy = `hosts: [nodes]
frontends:
  web:
    listen: [{ network: public, port: 80 }]
    backend: wiki
backends:
  wiki:
    network: services
    port: 3000
    servers: { wiki: {} }
`
const addresses: Readonly<Record<string, string>> = { pve1: '198.51.100.11', pve2: '203.0.113.12', pve3: '192.0.2.13' }

/** Sends the request from outside the cluster, as a visitor would. */
async function assertServed(node: string) {
  const retry = ['--retry', '30', '--retry-delay', '2', '--retry-all-errors', '--max-time', '5']
  const { stdout, stderr } = await runProcess([
    'curl',
    '--noproxy',
    '*',
    '-fsS',
    ...retry,
    `http://${addresses[node]}/`,
  ])
  assert.is(stdout, 'hello from wiki\n', stderr)
}

const nodeOfWiki = (asked: string) => nodes.sh(asked, 'ls /etc/pve/nodes/*/lxc/110.conf | cut -d/ -f5')
/** Waits for the VM, which needs minutes to boot under emulation. */
const inApp = (address: string, command: string) =>
  nodes.until(
    'pve3',
    `ssh -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null ${address} ${command}`,
    300,
  )

test('three fresh nodes become a cluster', async () => {
  user = await createLabUser(initOptions('Rented'))
  await user.quorate('check')
  nodes = await bootLab(user.lab)
  for (const node of nodes.names) await nodes.sh(node, installerSourcesScript)
  await user.quorate('trust', 4)
  await user.trust(nodes)
  user.commit()
  await user.quorate('deploy', 4)
  await user.deploy('--adopt')
  await user.quorate('status')
  for (const node of nodes.names)
    assert.match(await nodes.sh(node, 'pvecm status'), /Total votes: +3\n[^]*Flags: +Quorate/)
})

test('upkeep explains the 401 of the paid repositories', async () => {
  const output = (await user.quorate('upkeep', 4)).output.replaceAll(/\s+/g, ' ')
  assert.match(output, /pve-enterprise\.sources.* returns 401.* repository: no-subscription/)
})

test('one deployment creates a container with replication, HA and backups, and a VM', async () => {
  const web = webServerService('wiki', '10.1.0.20')
  user.commit({
    'guests/wiki.yaml': wiki,
    'guests/app.yaml': app('768MiB', '10.1.0.21'),
    'services/proxmox.yaml': proxmox,
    'services/haproxy.yaml': haproxy,
    'services/custom.yaml': `${readFileSync(join(user.lab, 'services/custom.yaml'), 'utf8')}${web.service}`,
    ...web.files,
  })
  const jobsWhenHaGotIt = nodes.run(
    'pve2',
    'until grep -qs "^ct: 110" /etc/pve/ha/resources.cfg; do sleep 0.1; done; grep -c "^local: 110-" /etc/pve/replication.cfg',
  )
  await user.deploy('--accept-outage watchdog --adopt')
  assert.is((await jobsWhenHaGotIt).stdout, '2\n')
  await assertServed('pve2')
  await nodes.until('pve1', 'ha-manager status | grep "ct:110 (pve1, started)"', 120)
  assert.match(await nodes.sh('pve1', 'pvesh get /cluster/backup --output-format json'), '"vmid":"110,120"')
  // The network has an MTU of 1400, which ifupdown2 in the container would reset.
  assert.is(await nodes.sh('pve1', 'pct exec 110 -- cat /sys/class/net/eth0/mtu'), '1400')
  assert.is(await inApp('10.1.0.21', 'hostname'), 'app')
  assert.match(await nodes.sh('pve3', 'qm config 120'), /^scsi0: .*size=4G/m)
})

test('a VM reboots for more memory and another address', async () => {
  const before = await inApp('10.1.0.21', 'cat /proc/sys/kernel/random/boot_id')
  user.commit({ 'guests/app.yaml': app('1GiB', '10.1.0.22') })
  await user.deploy()
  assert.is.not(await inApp('10.1.0.22', 'cat /proc/sys/kernel/random/boot_id'), before)
  assert.ok(Number(await inApp('10.1.0.22', 'grep MemTotal /proc/meminfo | tr -dc 0-9')) > 768 * 1024)
})

test('a guest that is removed from the lab keeps running, and status lists it', async () => {
  user.commit({ 'guests/app.yaml': null })
  await user.deploy()
  assert.is(await nodes.sh('pve3', 'qm status 120'), 'status: running')
  assert.match((await user.quorate('status', null)).output, /\bapp\b/)
  // An emulated VM would take CPU time from the nodes.
  await nodes.sh('pve3', 'qm destroy 120 || { qm stop 120; qm destroy 120; }')
})

test('restore-test restores a backup beside the guest, and removes it', async () => {
  await nodes.sh('pve1', 'vzdump 110 --storage dump --compress zstd')
  await user.quorate('restore-test wiki --apply')
  assert.is(await nodes.sh('pve1', 'ls /etc/pve/nodes/pve1/lxc'), '110.conf')
  await assertServed('pve1')
})

test('after a node is powered off, its guest runs on another node with its data', async () => {
  await nodes.sh('pve1', 'pct exec 110 -- sh -c "echo kept >/srv/note"')
  for (const job of ['110-0', '110-1']) await nodes.until('pve1', `pvesr run --id ${job}`, 180)
  await nodes.twin.powerOff('pve1')
  await nodes.until('pve2', 'ha-manager status | grep "ct:110 (pve[23], started)"', 420)
  const node = await nodeOfWiki('pve2')
  assert.is(await nodes.until(node, 'pct exec 110 -- cat /srv/note', 120), 'kept')
  await assertServed('pve3')
  await nodes.twin.powerOn('pve1')
  await nodes.until('pve1', 'pvecm status | grep "Total votes: *3"', 120)
})

test('a guest that HA has moved is managed on its new node', async () => {
  user.commit({ 'guests/wiki.yaml': wiki.replace('memory: 1GiB', 'memory: 2GiB') })
  await user.deploy()
  const node = await nodeOfWiki('pve2')
  assert.match(await nodes.sh(node, 'pct config 110'), /^memory: 2048$/m)
})

test('upkeep migrates the guest, then updates and reboots its node', async () => {
  const node = await nodeOfWiki('pve2')
  const other = nodes.names.find((name) => name !== node) ?? ''
  for (const host of nodes.names) await nodes.sh(host, `${samplePackageScript()}; apt-get update`)
  assert.match(await nodes.sh(node, 'apt-get indextargets'), '/debian/ceph-squid/dists/trixie/no-subscription/')
  await nodes.sh(node, 'apt-get install -y quorate-sample')
  await nodes.sh(node, samplePackageScript({ version: '2.0', after: 'touch /run/reboot-required' }))
  await nodes.sh(node, `pct exec 110 -- sh -c 'rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*'`)
  for (const job of ['110-0', '110-1']) await nodes.until(node, `pvesr run --id ${job}`, 180)
  const { twin } = nodes
  const whereMeanwhile = twin
    .machine(node)
    .ended()
    .then(async () => {
      const where = await nodeOfWiki(other)
      await twin.powerOff(node)
      await twin.powerOn(node)
      return where
    })
  await user.quorate(`upkeep --apply --only ${node} --power-switch-tried`)
  assert.is.not(await whereMeanwhile, node)
  assert.is(await nodes.sh(node, "dpkg-query -W -f '${Version}' quorate-sample"), '2.0')
  await assertServed(node)
  await user.quorate('drift')
})

test.after(() => nodes.twin.close())
test.run()
