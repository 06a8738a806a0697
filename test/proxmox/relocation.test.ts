/** Moving guests to another node and renaming them in the lab, on two real nodes. */
import * as assert from 'uvu/assert'
import { formPair, readHostKey } from './harness/cluster-by-hand.ts'
import { assertIdle } from './harness/lost-lab.ts'
import { bootLab, lanLab, templateVolume, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'
import { webServerService } from './harness/web-server.ts'

const test = sequentialSuite('relocation')
let user: LabUser
let nodes: ProxmoxNodes

const container = (node: string) =>
  `type: lxc\nvmid: 110\nnode: ${node}\naddresses: { lan: 192.0.2.110 }\ncreate: { storage: local-zfs, disk: 2GiB }\n`
const vm = (node: string) =>
  `type: vm\nvmid: 120\nnode: ${node}\naddresses: { lan: 192.0.2.120 }\ncreate: { image: "local:import/unused.qcow2" }\n`
const nodeOf = (vmid: number) => nodes.sh('pve1', `ls /etc/pve/nodes/*/*/${vmid}.conf | cut -d/ -f5`)
const assertServed = async () =>
  assert.is(await nodes.until('pve1', 'curl -sS 192.0.2.110:3000', 30), 'hello from wiki')

test('a container migrates with a restart, and a VM migrates live', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(2), 'services/proxmox.yaml': 'version: 9\ndatacenter: { bandwidth: 200 }\n' })
  nodes = await bootLab(user.lab)
  await formPair(nodes)
  await user.trust(nodes)
  await nodes.sh(
    'pve1',
    'qm create 120 --name app --memory 64 --kvm 0 --net0 virtio,bridge=vmbr0; qm set 120 --ipconfig0 ip=192.0.2.120/24; qm start 120',
  )
  const { service, files } = webServerService('wiki', '192.0.2.110')
  user.commit({
    'services/custom.yaml': service,
    ...files,
    'guests/wiki.yaml': container('pve1'),
    'guests/app.yaml': vm('pve1'),
  })
  await user.deploy('--adopt')
  user.commit({ 'guests/wiki.yaml': container('pve2'), 'guests/app.yaml': vm('pve2') })
  assert.match((await user.quorate('deploy')).output, 'May move and restart wiki (about 1 min). May move app.')
  assert.is(await nodeOf(110), 'pve1')
  assert.match((await user.deploy()).output, /wiki +applied +migrated/)
  assert.equal(
    [await nodeOf(110), await nodeOf(120), await nodes.sh('pve2', 'qm status 120')],
    ['pve2', 'pve2', 'status: running'],
  )
  await assertServed()
})

test('a guest that was migrated by hand stays there, and migrating one with a bind mount is refused', async () => {
  await nodes.sh('pve2', 'qm migrate 120 pve1 --online; pct set 110 --mp0 /srv,mp=/mnt; pct reboot 110')
  user.commit({ 'guests/wiki.yaml': container('pve1') })
  const { output } = await user.quorate('deploy --apply', 4)
  assert.match(
    output.replaceAll(/\s+/g, ' '),
    'wiki cannot migrate to pve1: it uses devices or directories of pve2 (mp0)',
  )
  user.commit({ 'guests/wiki.yaml': container('pve2') })
  await user.deploy('--at HEAD')
  assert.equal([await nodeOf(110), await nodeOf(120)], ['pve2', 'pve1'])
})

test('a renamed container keeps running, with its files', async () => {
  const before = await nodes.sh('pve2', 'lxc-info --name 110 --pid')
  const { service } = webServerService('docs', '192.0.2.110')
  const files = Object.entries(webServerService('wiki', '192.0.2.110').files).flatMap(([path, text]) => [
    [path, null] as const,
    [path.replace('wiki', 'docs'), text] as const,
  ])
  user.commit({
    'guests/wiki.yaml': null,
    'guests/docs.yaml': container('pve2'),
    'services/custom.yaml': service,
    ...Object.fromEntries(files),
  })
  await user.deploy()
  assert.match(await nodes.sh('pve2', 'pct config 110'), /^hostname: docs$/m)
  assert.is(await nodes.sh('pve2', 'lxc-info --name 110 --pid'), before)
  assert.not.match((await user.quorate('status')).output, 'wiki')
  await assertServed()
})

test("after a failed run, a revert restores a container's node and name", async () => {
  await nodes.sh('pve2', 'pct set 110 --delete mp0; pct reboot 110')
  await assertServed()
  const { service } = webServerService('blog', '192.0.2.110')
  const failing = `late: { title: A mistake, layer: access, hosts: [pve1], files: [/etc/late], probe: [{ title: fails, run: ['false'], withinSeconds: 0 }] }\n`
  user.shell('git mv lab/files/docs lab/files/blog')
  user.commit({
    'guests/docs.yaml': null,
    'guests/blog.yaml': container('pve1'),
    'services/custom.yaml': service + failing,
    'files/pve1/etc/late': 'late\n',
  })
  await user.quorate('deploy --apply', 3)
  assert.match(await nodes.sh('pve1', 'pct config 110'), /^hostname: blog$/m)
  user.shell('git revert --no-edit HEAD')
  await user.deploy()
  assert.match(await nodes.sh('pve2', 'pct config 110'), /^hostname: docs$/m)
  assert.is(await nodes.sh('pve1', 'ls /etc/pve/quorate/relocations'), '')
  await assertServed()
})

test('renaming a stopped VM without managed files is refused, and a revert deploys', async () => {
  await nodes.sh('pve1', 'qm stop 120')
  // The VM has no operating system, so any key will do.
  user.shell(`echo '192.0.2.120 ${await readHostKey(nodes, 'pve1')}' >>lab/known_hosts`)
  user.commit({ 'guests/app.yaml': null, 'guests/shop.yaml': vm('pve2') })
  const { output } = await user.quorate('deploy --apply', 4)
  assert.match(output.replaceAll(/\s+/g, ' '), 'start shop ("qm start 120" on pve1)')
  user.shell('git revert --no-edit HEAD')
  await user.deploy()
  assert.match(await nodes.sh('pve1', 'qm config 120'), /^name: app$/m)
  assert.is(await nodes.sh('pve1', 'qm status 120'), 'status: stopped')
})

test('a postponed restart is reported until it is done, although the guest was migrated by hand', async () => {
  // A new container, because pve1 still reads the configuration of those that the lab once had there.
  const mail = (features: string) => ({
    'guests/mail.yaml': `type: lxc\nvmid: 111\nnode: pve2\nos: other\naddresses: { lan: 192.0.2.111 }
create: { storage: local-zfs, disk: 2GiB, template: "${templateVolume}", restart: false, features: [${features}] }\n`,
  })
  const assertReported = async () => {
    for (const command of ['deploy --apply', 'deploy --apply', 'drift', 'status']) {
      const output = (await user.quorate(command, null)).output.replaceAll(/\s+/g, ' ')
      assert.match(output, /container 111 is running on pve1, so changes to features .*: pct reboot 111/, command)
    }
  }
  const followAdvice = async () => {
    await nodes.until('pve1', 'pct exec 111 -- systemctl is-active multi-user.target', 60)
    await nodes.sh('pve1', 'pct reboot 111')
    assert.not.match((await user.quorate('status', null)).output, 'pct reboot')
    await assertIdle(user)
    return await nodes.sh('pve1', 'pct config 111 --current | grep ^features:')
  }
  user.commit(mail('nesting'))
  await user.deploy()
  await nodes.until('pve2', 'pct exec 111 -- systemctl is-active multi-user.target', 60)
  await nodes.sh('pve2', 'pct migrate 111 pve1 --restart')

  user.commit(mail('keyctl, nesting'))
  await assertReported()
  assert.is(await followAdvice(), 'features: keyctl=1,nesting=1')

  user.shell('git revert --no-edit HEAD')
  await assertReported()
  await nodes.twin.powerOff('pve2')
  await nodes.twin.powerOn('pve2')
  await nodes.until('pve2', 'pvecm status | grep "Total votes: *2"', 120)
  await nodes.until('pve1', 'curl -sS 192.0.2.110:3000', 120)
  await assertReported()
  assert.is(await followAdvice(), 'features: nesting=1')
})

test('a node is not drained while it cannot confirm the status of a guest', async () => {
  // With pvestatd paused, the cluster's list still has the VM as stopped, so quorate must ask qm.
  await nodes.sh('pve1', 'systemctl kill -s STOP pvestatd; qm start 120; chmod -x /usr/sbin/qm')
  const { output } = await user.quorate('maintenance start pve1 --apply', 4)
  assert.match(output.replaceAll(/\s+/g, ' '), /pve1 cannot tell whether a guest is running.*"qm status 120"/)
  await nodes.sh('pve1', 'chmod +x /usr/sbin/qm; systemctl kill -s CONT pvestatd')
  assert.is(await nodes.sh('pve1', 'qm status 120; pct status 111'), 'status: running\nstatus: running')
  await assertIdle(user)
  await user.quorate('maintenance start pve1')
})

test.after(() => nodes.twin.close())

test.run()
