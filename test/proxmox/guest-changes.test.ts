/** The guest changes listed in docs/guides/guests.md, on one real node. Those that need a cluster or a VM are in cluster.test.ts. */
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { bootLab, lanLab, templateVolume, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'
import { webServerService } from './harness/web-server.ts'

const test = sequentialSuite('guest changes')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const config = (vmid = 110) => sh(`cat /etc/pve/lxc/${vmid}.conf`)
/** It changes when the container restarts. */
const initPid = () => sh('lxc-info --name 110 --pid')

const guest = (keys: object, create: object = {}) =>
  JSON.stringify({ type: 'lxc', node: 'pve1', ...keys, create: { storage: 'local-zfs', ...create } })
let wiki: { keys: object; create: object } = { keys: { vmid: 110, addresses: { lan: '192.0.2.110' } }, create: {} }
function changeWiki(keys: object, create: object = {}) {
  wiki = { keys: { ...wiki.keys, ...keys }, create: { ...wiki.create, ...create } }
  user.commit({ 'guests/wiki.yaml': guest(wiki.keys, wiki.create) })
}

/** Asserts that the deployment fails with this message and leaves the container unchanged, then restores the lab. */
async function assertRefused(keys: object, create: object, message: RegExp) {
  const [before, configBefore] = [wiki, await config()]
  changeWiki(keys, create)
  // Without --at, the previous failed deployment would block this one.
  const { exit, output } = await user.quorate('deploy --apply --at HEAD', null)
  assert.is.not(exit, 0)
  assert.match(output.replaceAll(/\s+/g, ' '), message)
  assert.is(await config(), configBefore)
  wiki = before
  changeWiki({})
}

const webFiles = (host: string, address: string, command?: string) => {
  const { service, files } = webServerService(host, address, command)
  return { 'services/custom.yaml': service, ...files }
}

test('a killed run is continued by the next one, and the guest is created once', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  user.commit(webFiles('wiki', '192.0.2.110'))
  changeWiki({})
  const creating = nodes.until('pve1', 'test -e /etc/pve/lxc/110.conf', 120)
  await user.quorate('deploy --apply', null, creating)
  while ((await user.quorate('deploy --apply', null)).exit === 5) await sleep(15_000)
  await user.deploy()
  assert.is(await sh('grep -c :vzcreate:110: /var/log/pve/tasks/index'), '1')
  assert.is(await sh('curl -sS 192.0.2.110:3000'), 'hello from wiki')
})

test('cores, memory, tags and a larger disk are applied without a restart', async () => {
  const before = await initPid()
  changeWiki({ memory: '1GiB', tags: ['web'] }, { cores: 1, disk: '9GiB', mounts: { '/data': { disk: '1GiB' } } })
  await user.deploy()
  const lines = [/^cores: 1$/m, /^memory: 1024$/m, /^tags: web$/m, /^rootfs: .*size=9G/m, /^mp0: .*mp=\/data/m]
  for (const line of lines) assert.match(await config(), line)
  assert.not.match(await config(), '[pve:pending]')
  assert.is(await initPid(), before)
})

test('a new address is applied without a restart and before the service that binds it; a VLAN NIC is kept', async () => {
  const before = await initPid()
  const nic = 'net1: name=eth1,bridge=vmbr0,hwaddr=BC:24:11:00:00:01,ip=10.20.0.5/24,tag=20,type=veth'
  // Avoids "pct set", which needs VLAN support in the kernel.
  await sh(`echo ${nic} >>/etc/pve/lxc/110.conf`)
  user.commit(webFiles('wiki', '192.0.2.111'))
  changeWiki({ addresses: { lan: '192.0.2.111' } })
  await user.deploy()
  assert.is(await sh('curl -sS 192.0.2.111:3000'), 'hello from wiki')
  assert.match(await config(), nic)
  assert.is(await initPid(), before)
  await sh('grep -v ^net1: /etc/pve/lxc/110.conf >/tmp/110.conf; cat /tmp/110.conf >/etc/pve/lxc/110.conf')
})

test("a memory limit below the container's current use is refused", async () => {
  await sh(`pct exec 110 -- systemd-run --unit hog perl -e 'push @all, "x" x 2e8; sleep 600'`)
  await nodes.until('pve1', 'pct status 110 --verbose | grep -E "^mem: [0-9]{9}"', 60)
  await assertRefused({ memory: '128MiB' }, {}, /container 110 uses \d+ MiB, but its new memory limit would be 128 MiB/)
  await sh('pct exec 110 -- systemctl stop hog')
})

test('a smaller disk, another VMID and another type are refused', async () => {
  await assertRefused({}, { disk: '4GiB' }, /cannot shrink/)
  await assertRefused({ vmid: 120 }, {}, /cannot be changed to container 120/)
  const vm = { image: 'local:import/debian-13-genericcloud-amd64.qcow2', mounts: undefined }
  await assertRefused({ type: 'vm' }, vm, /cannot be changed to VM 110/)
})

test('a change that Proxmox VE cannot apply fails with its error, and does not stay pending', async () => {
  // A file is in the way of this mount point.
  changeWiki({}, { mounts: { '/data': { disk: '1GiB' }, '/srv/index.html': { disk: '1GiB' } } })
  const { output } = await user.quorate('deploy --apply --at HEAD', 3)
  assert.match(output, 'unable to hotplug mp1')
  assert.not.match(output, /someone else|another process/)
  assert.not.match(await config(), /^\[pve:pending\]|^mp1:/m)
})

test('excluding a disk from backups restarts nothing, and the reboot command is printed only if it stays pending', async () => {
  const before = await initPid()
  changeWiki({}, { mounts: { '/data': { disk: '1GiB', backup: false } } })
  const outputs = [await user.deploy('--at HEAD'), await user.quorate('status', null)]
  // Recent versions of Proxmox VE 9 apply this option at once.
  const [active = '', pending] = (await config()).split('[pve:pending]')
  assert.match(pending ?? active, /^mp0: (?!.*backup=1)/m)
  for (const { output } of outputs) assert.is(output.includes('pct reboot 110'), pending !== undefined)
  assert.is(await initPid(), before)
})

test('changing the features restarts the container', async () => {
  const before = await initPid()
  changeWiki({}, { features: ['keyctl', 'nesting'] })
  await user.deploy()
  assert.is.not(await initPid(), before)
  assert.match(await config(), /^features: keyctl=1,nesting=1$/m)
  assert.not.match(await config(), '[pve:pending]')
  assert.is(await sh('curl -sS 192.0.2.111:3000'), 'hello from wiki')
})

test('a setting or disk that is removed from the lab stays on the guest, but tags are removed', async () => {
  changeWiki({ tags: undefined }, { cores: undefined, mounts: undefined })
  await user.deploy()
  assert.match(await config(), /^cores: 1$[^]*^mp0: .*mp=\/data/m)
  assert.not.match(await config(), /^tags: web/m)
})

test('a destroyed guest is not created again, and the printed command restores it', async () => {
  await sh('pct stop 110; vzdump 110 --storage local --compress zstd; pct destroy 110')
  const { output } = await user.quorate('deploy --apply', 4)
  const [, command] = /"quorate (restore \w+)"/.exec(output.replaceAll(/\s+/g, ' ')) ?? []
  assert.is(await sh('ls /etc/pve/lxc'), '')
  // An earlier step excluded this disk from backups.
  assert.match((await user.quorate(`${command} --apply`, 4)).output, 'the disk at /data is not in the backup')
  assert.is(await sh('pct status 110'), 'status: stopped')
  await user.quorate(`${command} --apply --accept-incomplete wiki`)
  assert.is(await nodes.until('pve1', 'curl -sS 192.0.2.111:3000', 60), 'hello from wiki')
  await user.deploy()
})

test('a VMID is refused if another guest uses it or has left a backup under it', async () => {
  await sh(`pct create 130 ${templateVolume} --hostname other --rootfs local-zfs:1 --unprivileged 1`)
  user.commit({ 'guests/blog.yaml': guest({ vmid: 130, addresses: { lan: '192.0.2.130' } }) })
  assert.match((await user.quorate('deploy --apply', 4)).output, '"other"')
  await sh('vzdump 130 --storage local --compress zstd; pct destroy 130')
  assert.match((await user.quorate('deploy --apply', 4)).output, 'local:backup/vzdump-lxc-130-')
  assert.is(await sh('ls /etc/pve/lxc'), '110.conf')
})

test("if creating fails, the run stops with Proxmox VE's error and says that the guest does not exist", async () => {
  await sh('echo damaged >/var/lib/vz/template/cache/damaged.tar.zst')
  const create = { template: 'local:vztmpl/damaged.tar.zst' }
  user.commit({ 'guests/blog.yaml': guest({ vmid: 132, addresses: { lan: '192.0.2.132' } }, create) })
  const { output } = await user.quorate('deploy --apply --at HEAD', 4)
  assert.match(output.replaceAll(/\s+/g, ' '), /unable to create CT 132.*container 132 does not exist/)
})

test('the dry run refuses a missing folder, a symbolic link and a clone that is too small, and its advice works', async () => {
  await sh(`pvesm add dir disks --path /var/lib/disks --content rootdir
    pct create 900 ${templateVolume} --rootfs disks:2 --unprivileged 1 --features nesting=1; pct template 900`)
  const commitClone = (disk: string, source: string) => {
    const create = { clone: 900, storage: 'disks', disk, bindMounts: { '/media': { source } } }
    user.commit({ 'guests/blog.yaml': guest({ vmid: 133, addresses: { lan: '192.0.2.133' } }, create) })
  }
  const dryRun = async () => (await user.quorate('deploy', 4)).output.replaceAll(/\s+/g, ' ')
  commitClone('1GiB', '/srv/my films')
  const output = await dryRun()
  assert.match(output, /template 900 has 2GiB.*write disk: 2GiB/)
  const [mkdir = ''] = /mkdir -p '.*?'/.exec(output) ?? []
  await sh(`! test -e '/srv/my films'; ${mkdir}; echo film >'/srv/my films/title'; ln -s /srv /pool`)
  commitClone('2GiB', '/pool/my films')
  assert.match(await dryRun(), /symbolic link.*write source: "\/srv\/my films"/)
  commitClone('2GiB', '/srv/my films')
  await user.deploy('--at HEAD')
  assert.is(await sh('pct exec 133 -- cat /media/title'), 'film')
  assert.match(await sh("pct set 133 --mp1 '/pool/my films,mp=/link' 2>&1 || true"), 'symlink encountered')
  await sh('pct set 133 --revert mp1')
})

test('a guest that is removed from the lab keeps running with its services, and status lists it', async () => {
  const gone = Object.keys(webFiles('wiki', '')).map((path) => [path, null])
  user.commit({ ...Object.fromEntries(gone), 'guests/wiki.yaml': null, 'guests/blog.yaml': null })
  await user.deploy('--at HEAD')
  assert.is(await sh('pct status 110'), 'status: running')
  assert.is(await sh('curl -sS 192.0.2.111:3000'), 'hello from wiki')
  assert.match((await user.quorate('status', null)).output, /\bwiki\b/)
})

test('a new guest is stopped if all its steps are rolled back, and the next run starts it', async () => {
  const blog = guest({ vmid: 131, addresses: { lan: '192.0.2.131' } })
  user.commit({ 'guests/blog.yaml': blog, ...webFiles('blog', '192.0.2.131', '/usr/bin/false') })
  const { output } = await user.quorate('deploy --apply', 3)
  assert.not.match(output, /blog +stopped, because[^]*still waiting for blog/)
  assert.match(output, /blog +stopped, because/)
  assert.is(await sh('pct status 131'), 'status: stopped')
  user.commit(webFiles('blog', '192.0.2.131'))
  await user.deploy()
  assert.is(await sh('curl -sS 192.0.2.131:3000'), 'hello from blog')
  assert.is(await sh('grep -c :vzcreate:131: /var/log/pve/tasks/index'), '1')
})

test.after(() => nodes.twin.close())
test.run()
