/** A node that is in use becomes a repository with the manual's commands, and then gets the manual's first container. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { readSection, typeSteps } from '../docs/first-day.ts'
import { importPage, listYamlBlocks, readPage } from '../docs/manual.ts'
import { assertExampleGuestWorks, bootHomeLan, createWorkstation } from './harness/first-day.ts'
import { templateVolume, type ProxmoxNodes } from './harness/nodes.ts'
import { printGuestState } from './harness/reimport.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('first day with an imported node')
let user: LabUser
let nodes: ProxmoxNodes

/** The guests have the LAN's gateway, none, and another one. */
const byHand = `
pvesm add dir files --path /srv/files --content images
pct create 100 ${templateVolume} --hostname media --rootfs local-zfs:1 --unprivileged 1 --features nesting=1 \
  --net0 name=eth0,bridge=vmbr0,ip=192.168.1.50/24,gw=192.168.1.1
pct create 101 ${templateVolume} --hostname printer --rootfs local-zfs:1 --unprivileged 1 --features nesting=1 \
  --net0 name=eth0,bridge=vmbr0,ip=192.168.1.51/24
qm create 102 --name cloud --memory 128 --ide2 files:cloudinit --scsi0 files:0.5 --net0 virtio,bridge=vmbr0 \
  --ipconfig0 ip=192.168.1.52/24,gw=192.168.1.2
`

const readLabFile = (path: string) => readFileSync(join(user.lab, path), 'utf8')
const readNodeState = () => nodes.sh('pve1', `cat /etc/network/interfaces /etc/pve/storage.cfg\n${printGuestState}`)

test('the import and its first deployment change nothing', async () => {
  nodes = await bootHomeLan({ pve1: 11 })
  await nodes.sh('pve1', byHand)
  const before = await readNodeState()
  const [, options] = /^quorate init \S+ (--import --server \S+)/m.exec(readPage(importPage)) ?? []
  assert.ok(options, `${importPage} has no init command`)
  user = await createLabUser(options, nodes)
  assert.match(readLabFile('networks.yaml'), /^lan:\n(?: .*\n)* {2}gateway: 192\.168\.1\.1$/m)
  for (const name of ['media', 'printer', 'cloud']) assert.match(readLabFile(`guests/${name}.yaml`), /^create:/m)
  assert.match((await user.quorate('deploy')).output, 'nothing to do')
  await typeSteps(readSection(importPage, 'Deploy the imported lab'), createWorkstation(user, nodes))
  assert.is(await readNodeState(), before)
})

test("the example that init wrote passes check, and the README's container runs", async () => {
  const example = readLabFile('guests/wiki.yaml').replace(/^# title[^]*/m, (text) => text.replaceAll(/^# /gm, ''))
  assert.match(example, /^vmid: 110\nnode: pve1\naddresses:\n {2}lan: 192\.168\.1\.20$/m)
  user.commit({ 'guests/wiki.yaml': example })
  await user.quorate('check')
  user.commit({ 'guests/wiki.yaml': listYamlBlocks('README.md')[0]! })
  await user.quorate('deploy --apply')
  await assertExampleGuestWorks(user, nodes)
})

test.after(() => nodes.twin.close())
test.run()
