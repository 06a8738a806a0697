/**
 * The manual's rented lab, from newly installed servers through reboots, a power cut, a lost node and a replaced one.
 * The user types only commands from the manual. Everything else here observes, or acts as the provider or the package
 * server.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { firstDaySteps, initOptions, typeSteps } from '../docs/first-day.ts'
import { firstDayTasks, readPage, rentedPage } from '../docs/manual.ts'
import { samplePackageScript } from '../rehearsal/machines/inside/sample-package.ts'
import { extraPackages } from './harness/extra-packages.ts'
import { createWorkstation, readFingerprint } from './harness/first-day.ts'
import { bootLab, type ProxmoxNodes } from './harness/nodes.ts'
import {
  assertFileIsServed,
  assertLabIsHealthy,
  assertNothingToDo,
  assertUnitsRun,
  connectPackageServers,
  followReboot,
  forward,
  haproxy,
  note,
  proxmox,
  servers,
  waitForWiki,
} from './harness/rented-lab.ts'
import { printProgress, sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'
import { webServerService } from './harness/web-server.ts'
import { takeWatchdogExpiries } from './harness/watchdog.ts'

const test = sequentialSuite('life cycle of a lab')
let user: LabUser
let nodes: ProxmoxNodes

const readLabFile = (path: string): string => readFileSync(join(user.lab, path), 'utf8')

test('the three new servers have no packages beyond those of a Proxmox VE installation', async () => {
  user = await createLabUser(`${initOptions('Rented')} --storage local-zfs`)
  nodes = await bootLab(user.lab, { preinstall: false })
  for (const node of nodes.names) {
    const installed = (await nodes.sh(node, "dpkg-query -W -f '${Package}\\n'")).split('\n')
    const unexpected = extraPackages.filter((name) => installed.includes(name))
    assert.equal(unexpected, [], `purge ${unexpected.join(', ')} from QUORATE_PVE_ROOT`)
    // The package server offers one update, which asks for a reboot.
    await nodes.sh(node, `${samplePackageScript()}; dpkg --install sample.deb`)
    await nodes.sh(node, samplePackageScript({ version: '2.0', after: 'touch /run/reboot-required' }))
    await connectPackageServers(nodes, node)
  }
})

test('the commands of docs/start/rented-servers.md form the cluster', async () => {
  const steps = firstDaySteps('Rented').filter(({ task }) => task !== firstDayTasks.container)
  await typeSteps(steps, createWorkstation(user, nodes))
  for (const node of nodes.names)
    assert.match(await nodes.sh(node, 'pvecm status'), /Total votes: +3\n[^]*Flags: +Quorate/)
  await assertNothingToDo(user)
})

test("the manual's container serves a file that was written in it", async () => {
  const [wiki] = /^# lab\/guests\/wiki\.yaml\ntype:[^`]+/m.exec(readPage(rentedPage)) ?? []
  assert.ok(wiki, `${rentedPage} has no lab/guests/wiki.yaml`)
  const web = webServerService('wiki', '10.1.0.20')
  user.commit({
    'guests/wiki.yaml': wiki,
    'services/proxmox.yaml': proxmox,
    'services/haproxy.yaml': haproxy,
    'services/firewall.yaml': `${readLabFile('services/firewall.yaml')}${forward}`,
    'services/custom.yaml': `${readLabFile('services/custom.yaml')}${web.service}`,
    ...web.files,
  })
  await user.quorate('deploy --apply --accept-outage watchdog')
  await nodes.sh('pve1', `echo 'echo ${note} >/srv/note' | pct enter 110`)
  // The guest cannot reach Debian's mirrors here, and upkeep refuses a source that it cannot read.
  await nodes.sh('pve1', "echo 'rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*' | pct enter 110")
  await assertLabIsHealthy(user, nodes)
  // This fails while the first replication holds the guest's lock.
  await nodes.until('pve1', 'pvesr schedule-now 110-0; pvesr schedule-now 110-1', 300)
  printProgress('waiting for the replicas')
  for (const node of ['pve2', 'pve3']) await nodes.until(node, 'cat /rpool/data/subvol-110-disk-0/srv/note', 300)
})

test('one commit moves the HA container to another node', async () => {
  user.commit({ 'guests/wiki.yaml': readLabFile('guests/wiki.yaml').replace(/^node: pve1\b/m, 'node: pve2') })
  assert.match((await user.quorate('deploy')).output, 'wiki: migrate from pve1 to pve2, with a restart')
  await user.quorate('deploy --apply')
  assert.is(await waitForWiki(nodes), 'pve2')
  await assertLabIsHealthy(user, nodes)
})

for (const { name: node } of servers.toReversed())
  test(`upkeep reboots ${node}`, async () => {
    const readBootId = (): Promise<string> => nodes.sh(node, 'cat /proc/sys/kernel/random/boot_id')
    const before = await readBootId()
    const booted = followReboot(nodes, node)
    await user.quorate(`upkeep --apply --only ${node}`)
    assert.is.not(await readBootId(), before)
    await booted
    await assertLabIsHealthy(user, nodes)
  })

test('all three nodes lose power, and the lab comes back by itself', async () => {
  await Promise.all(nodes.names.map((node) => nodes.twin.powerOff(node)))
  await Promise.all(nodes.names.map((node) => nodes.twin.powerOn(node)))
  printProgress('the nodes have booted')
  await assertLabIsHealthy(user, nodes)
})

let lostNode: string

test("the guest's node is lost, and the other two serve the file", async () => {
  lostNode = await waitForWiki(nodes)
  await nodes.twin.powerOff(lostNode)
  printProgress(`${lostNode} is off; waiting for HA`)
  await assertFileIsServed(nodes)
  await assertUnitsRun(nodes)
})

test('the lost node comes back', async () => {
  await nodes.twin.powerOn(lostNode)
  await assertLabIsHealthy(user, nodes)
  await user.quorate('status')
})

test('a node is lost for good and replaced, and its container is restored', async () => {
  user.commit({
    'guests/blog.yaml':
      'type: lxc\nvmid: 120\nnode: pve3\naddresses: { services: 10.1.0.21 }\ncreate: { disk: 1GiB }\nbackup: daily\n',
  })
  await user.quorate('deploy --apply')
  await nodes.sh(
    'pve3',
    `echo 'echo ${note} >/srv/note' | pct enter 120; vzdump 120 --storage safe --mode stop --compress zstd`,
  )
  await nodes.reinstall(['pve3'])
  await nodes.sh('pve3', samplePackageScript())
  await connectPackageServers(nodes, 'pve3')
  // The new server is installed before corosync has noticed the loss.
  await nodes.until('pve1', 'pvecm status | grep "Total votes: *2"', 120)
  await user.quorate(`trust pve3=${await readFingerprint(nodes, 'pve3')} --replace pve3`)
  user.commit()
  const { stdout } = await user.quorate('replace pve3 --adopt --off-for-good --apply')
  await user.quorate(/next, run: quorate (restore blog --apply)\n$/.exec(stdout)?.[1] ?? 'no command')
  assert.is(await nodes.sh('pve3', 'pct exec 120 -- cat /srv/note'), note)
  await assertLabIsHealthy(user, nodes)
})

test('no watchdog has expired', () => {
  assert.equal(takeWatchdogExpiries(nodes), [])
  return Promise.resolve()
})

test.after(() => nodes.twin.close())
test.run()
