/**
 * One node that was built by hand is imported, and its owner keeps using Proxmox VE's own API beside the lab. No command
 * needs --override, --adopt or an --accept option.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { parseDocument } from 'yaml'
import { sampleArchiveScript } from '../rehearsal/machines/inside/sample-package.ts'
import { assertIdle } from './harness/lost-lab.ts'
import { bootNodes, templateVolume, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('a month beside the web interface')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const read = (path: string) => readFileSync(join(user.lab, path), 'utf8')
const container = (vmid: number, name: string, more: string) =>
  `pvesh create /nodes/pve1/lxc --vmid ${vmid} --ostemplate ${templateVolume} --hostname ${name} --rootfs local-zfs:1 --features nesting=1 --net0 name=eth0,bridge=vmbr0,ip=192.0.2.${vmid}/24,gw=192.0.2.1${more}`
const vm = (vmid: number, name: string, more: string) => `qm create ${vmid} --name ${name} --memory 64 --net0 ${more}`
const buildByHand = [
  'pvesm set local --content backup,images,iso,vztmpl; pvesm add dir safe --path /mnt/rehearsal --content backup --shared 1 --prune-backups keep-last=3',
  'mkdir -p /srv/media "/srv/my books" /var/lib/vz/template/iso; echo read >"/srv/my books/a"; truncate -s 1M /var/lib/vz/template/iso/drivers.iso',
  container(100, 'dns', ' --onboot 1 --startup order=1,up=1 --tags "core;dns" --start 1'),
  container(
    101,
    'wiki.example.com',
    ',ip6=auto --description "# Wiki\n\nOwner: me" --mp0 local-zfs:1,mp=/data,backup=1 --start 1',
  ),
  container(102, 'docs', ' --cores 1 --mp0 "/srv/my books/,mp=/my books" --onboot 1 --start 1'),
  container(103, 'media', ',firewall=1 --unprivileged 0 --mp0 /srv/media,mp=/media,ro=1 --swap 0'),
  container(104, 'vpn', ',hwaddr=02:00:00:00:00:04 --dev0 /dev/net/tun --protection 1'),
  vm(110, 'haos-16.3', 'virtio,bridge=vmbr0 --scsi0 local:1,discard=on,ssd=1 --start 1'),
  vm(111, 'haos-16.8', 'virtio,bridge=vmbr0,link_down=1 --scsi0 local:1'),
  vm(
    112,
    'Windows',
    'e1000,bridge=vmbr0,firewall=1 --ostype win11 --machine q35 --sata0 local:1,cache=writeback --ide0 local:iso/drivers.iso,media=cdrom',
  ),
  vm(
    113,
    'router',
    '"virtio,bridge=vmbr0,trunks=10;20,queues=2" --net1 virtio,bridge=vmbr0,tag=30 --virtio0 local:1 --startup order=0,down=90',
  ),
  vm(114, 'nas', 'virtio,bridge=vmbr0,mtu=1 --scsi0 local:1 --scsi1 local:2,backup=0 --balloon 0'),
  vm(
    115,
    'cloud',
    'virtio,bridge=vmbr0 --scsi0 local:1 --ide2 local:cloudinit --ipconfig0 ip=192.0.2.115/24,gw=192.0.2.1 --ciuser admin --cipassword example',
  ),
  vm(116, 'desk', 'virtio,bridge=vmbr0 --scsi0 local:0.5 --vga qxl --usb0 spice --args "-no-reboot"'),
  vm(
    117,
    'talos',
    'virtio,bridge=vmbr0,tag=20 --scsihw virtio-scsi-single --scsi0 local:1,format=qcow2,iothread=1 --cpu x86-64-v2 --tags k8s',
  ),
  vm(118, 'netboot', 'vmxnet3,bridge=vmbr0,rate=12.5 --boot order=net0'),
  vm(119, 'zigbee', 'virtio,bridge=vmbr0 --scsi0 local:1 --usb0 host=10c4:ea60 --agent 1,fstrim_cloned_disks=1'),
  vm(900, 'base', 'virtio,bridge=vmbr0 --template 1'),
  'pveum user add admin@example.com@pve --comment Owner; pveum pool add core; pveum pool modify core --vms 100,101,102,900',
  'pveum acl modify /vms/102 --users admin@example.com@pve --roles PVEVMUser',
  'pvesh create /cluster/backup --id nightly --schedule 21:00 --storage safe --vmid 100,101,102 --mode stop --compress zstd',
]

/** Each of these changes when its guest restarts. */
const readPids = async () =>
  (await sh('for id in 100 101 102; do lxc-info -n $id -pH; done; cat /run/qemu-server/110.pid')).split('\n')
let pids: readonly string[]

async function assertRestarted(...expected: readonly string[]) {
  const now = await readPids()
  assert.equal(
    ['dns', 'wiki', 'docs', 'haos-16'].filter((_, index) => now[index] !== pids[index]),
    expected,
  )
  pids = now
}

test('fifteen guests are imported into a repository from init, and nothing changes', async () => {
  nodes = await bootNodes(1)
  for (const command of buildByHand) await sh(command)
  pids = await readPids()
  user = await createLabUser('--node pve1=192.0.2.11/24 --shape lan --port nic0')
  await user.trust(nodes)
  await user.quorate('import pve1=192.0.2.11 --known-hosts lab/known_hosts --out ../found')
  user.shell('rm -r lab; mv ../found lab; [ "$(ls lab/guests | wc -l)" = 15 ]')
  assert.match(read('lab.yaml'), 'name: my-lab')
  assert.match(read('guests/docs.yaml'), '/my books:\n      source: /srv/my books\n')
  user.commit()
  assert.match((await user.deploy()).output, ' 0 steps confirmed')
  assert.is(await sh('grep ^vzdump /etc/pve/jobs.cfg'), 'vzdump: nightly')
  assert.is((await user.quorate('pull')).output.trim(), 'nothing to pull')
  await assertRestarted()
})

test('a commit on main restarts one container, as its plan says', async () => {
  user.commit({ 'guests/wiki.yaml': read('guests/wiki.yaml').replace('[nesting]', '[nesting, keyctl]') })
  assert.match((await user.quorate('plan')).output, /wiki (?:will )?reboot/)
  await user.deploy()
  await assertRestarted('wiki')
  assert.is(
    await sh(
      'cat /var/log/pve/tasks/index /var/log/pve/tasks/active | grep -o "UPID[^ ]*reboot[^ ]*" | sort -u | wc -l',
    ),
    '1',
  )
})

test('changes and a new guest that were made through the API are pulled into the lab', async () => {
  await sh(`pvesh set /nodes/pve1/lxc/100/config --memory 1024 --delete onboot; pvesh set /nodes/pve1/qemu/110/config --memory 128
    pvesh set /access/users/admin@example.com@pve --comment Admin; pvesh set /storage/local --content images,iso,snippets,vztmpl
    ${container(105, 'blog', ' --pool core')}; pvesh set /access/acl --path /vms/105 --users admin@example.com@pve --roles PVEVMAdmin`)
  // pvestatd reports a new guest within ten seconds.
  await nodes.until(
    'pve1',
    'pvesh get /cluster/resources --type vm --output-format json | grep "lxc/105[^}]*stopped"',
    120,
  )
  assert.match((await user.quorate('drift', 1)).output, 'dns: memory is 1GiB, the lab says 512MiB')
  assert.match(
    (await user.quorate('status')).output,
    /haos-16 +running.*pending: memory[^]*blog +stopped.*not in the lab/,
  )
  assert.match((await user.quorate('pull --apply')).output, /new permissions:\n.*PVEVMAdmin on \/vms\/105/)
  user.commit()
  assert.not.match((await user.quorate('plan')).output, 'is created')
  await user.deploy()
  await user.quorate('drift')
  await assertRestarted()
})

const readNotes = () => sh("sed -n 's/^#//p' /etc/pve/lxc/101.conf")

test('notes, a new bind mount and disks that grew by 1.5 GiB are pulled, once the disks are rounded up as pull says', async () => {
  const wiki = parseDocument(read('guests/wiki.yaml'))
  wiki.setIn(['create', 'options', 'description'], '# Wiki\n\nOwner: me')
  user.commit({ 'guests/wiki.yaml': wiki.toString() })
  await user.deploy()
  await sh(`pvesh set /nodes/pve1/lxc/101/config --description "# Wiki\n\n  - 100% up\nOwner: you\n"
    pct set 103 --mp1 "/srv/my books/,mp=/more books/"; pct resize 102 rootfs +1536M; qm disk resize 114 scsi1 +1536M`)
  assert.match((await user.quorate('drift', 1)).output, /wiki: description has changed[^]*run: quorate pull/)
  const { output } = await user.quorate('pull --apply')
  assert.match(read('guests/wiki.yaml'), 'description: |-\n      # Wiki\n\n        - 100% up\n      Owner: you\n')
  assert.match(read('guests/media.yaml'), '/more books: { source: /srv/my books }')
  assert.match(read('guests/docs.yaml'), 'disk: 1GiB')
  const commands = output.match(/(?<=only whole GiB.* on pve1, run: ).*/g) ?? []
  assert.equal(commands, ['pct resize 102 rootfs 3G', 'qm disk resize 114 scsi1 4G'])
  for (const command of commands) await sh(command)
  await user.quorate('pull --apply')
  assert.match(read('guests/docs.yaml') + read('guests/nas.yaml'), /disk: 3GiB[^]*disk: 4GiB/)
  user.commit()
  await user.deploy()
  await assertIdle(user)
  await assertRestarted()
})

test('notes that are changed in the lab reach the guest, and a revert brings the old ones back', async () => {
  const [file, notes] = [read('guests/wiki.yaml'), await readNotes()]
  user.commit({ 'guests/wiki.yaml': file.replace('Owner: you', 'Owner: Zoë\n      "Last" line') })
  await user.deploy()
  assert.is(await readNotes(), notes.replace('you', 'Zo%C3%AB\n"Last" line'))
  user.commit({ 'guests/wiki.yaml': file })
  await user.deploy()
  assert.is(await readNotes(), notes)
  await assertRestarted()
})

test('a snapshot is not drift', async () => {
  await sh('qm snapshot 117 before')
  await assertIdle(user)
})

test('a destroyed container is drift, and is restored', async () => {
  await sh(
    "echo 'echo kept >/root/note' | pct enter 102; pct stop 102; vzdump 102 --storage safe --bwlimit 0; pct destroy 102 --purge",
  )
  assert.match((await user.quorate('drift', 1)).output, 'docs  no longer exists')
  assert.match((await user.quorate('pull', 1)).output, 'nothing to pull')
  await user.quorate('restore docs --apply')
  assert.is(await sh('pct exec 102 -- cat /root/note'), 'kept')
  assert.match(await sh('cat /etc/pve/jobs.cfg /etc/pve/user.cfg'), /vmid .*102[^]*\/vms\/102/)
  await assertRestarted('docs')
})

test('a guest that is removed from the lab stays in its backup job and pool, and is not pulled again', async () => {
  user.commit({
    'guests/wiki.yaml': null,
    'services/proxmox.yaml': read('services/proxmox.yaml').replace(' wiki,', ''),
  })
  await user.deploy()
  assert.match(await sh('cat /etc/pve/jobs.cfg /etc/pve/user.cfg'), /vmid .*101[^]*pool:core.*101/)
  assert.match((await user.quorate('pull')).output, 'nothing to pull')
})

test('upkeep installs an update without restarting guests, and there is no drift after a power cut', async () => {
  await sh(`${sampleArchiveScript()}; dpkg --install sample.deb`)
  await sh(sampleArchiveScript({ version: '2.0' }))
  await user.quorate('upkeep --apply')
  assert.match(await sh("dpkg-query -W '*sample*'"), '2.0')
  await assertRestarted()
  await nodes.twin.powerOff('pve1')
  await nodes.twin.powerOn('pve1')
  await nodes.until('pve1', 'pct exec 102 -- cat /root/note "/my books/a"', 120)
  await assertIdle(user)
})

test.after(() => nodes.twin.close())
test.run()
