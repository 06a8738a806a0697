/**
 * Defaults, sub-options, ID maps and a disk of the node, on one real node that is deployed as a sudo user. The disk is a
 * loop device. The VMs have empty disks, so they only run their firmware.
 */
import * as assert from 'uvu/assert'
import { assertIdle } from './harness/lost-lab.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { assertReimportChangesNothing } from './harness/reimport.ts'
import { restartVmScript } from './harness/restart-vm.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('guest options')
let user: LabUser
let nodes: ProxmoxNodes
let loop = ''

const sh = (script: string) => nodes.sh('pve1', script)
const disk = '/dev/disk/by-id/ata-TEST_1'
const unit = String.raw`srv-media\x2dlibrary.mount`
const defaults = `lxc: { create: { storage: local-zfs, disk: 1GiB } }
vm: { os: other, memory: 64MiB, create: { storage: local, restart: false, iso: local:iso/a.iso } }
`
const notes = `  options:
    description: |2
        indented
      # Café ☕: 100%${'  '}

      \tmemory: 1
      [snap]
      --force
`
const storedNotes = '#  indented\n## Caf%C3%A9 %E2%98%95%3A 100%25  \n#\n#%09memory%3A 1\n#[snap]\n#--force'
const media = `type: lxc
vmid: 110
node: pve1
addresses: { lan: { address: 192.0.2.110, options: { ip6: auto, name: lan0 } } }
create:
  swap: 0MiB
  features: [nesting, 'mount=nfs;cifs']
  startDelay: 1
  shutdownTimeout: 90
  idmap: [u 1000 1000 1, g 42 2042 1]
  diskOptions: { mountoptions: noatime }
  mounts: { /srv/.data: { disk: 1GiB, storage: bulk, options: { mountoptions: nodev } } }
  bindMounts: { /media: { source: /srv/media-library, options: { idmap: 'u:33:3000:1' } } }
  devices: { /dev/net/tun: {} }
${notes}`
const settings = lanLab(1)['lab.yaml']!.replace('network: lan', 'network: lan, user: deploy')
const nas = `type: vm
vmid: 120
node: pve1
addresses: { lan: { address: 192.0.2.120, bridge: vmbr1, options: { model: e1000, firewall: false } } }
create:
  disk: 1GiB
  boot: false
  diskOptions: { iothread: true, ssd: true }
  disks: { virtio1: { disk: 1GiB, options: { cache: writeback } } }
  cdroms: { ide0: local:iso/b.iso }
  nodeDisks: { scsi2: { device: ${disk}, options: { serial: ONE } } }
${notes}`
const mountUnit = (options: string) => ({
  [`files/nodes/etc/systemd/system/${unit}`]: `[Mount]\nWhat=/srv/share\nWhere=/srv/media-library\nOptions=${options}\n[Install]\nWantedBy=local-fs.target\n`,
})
/** Closes the tray as soon as it opens, once. The firmware does that too, but only every few seconds. */
const closeTray = `import json, pathlib, socket
connection = socket.socket(socket.AF_UNIX)
connection.connect("/run/tray.qmp")
connection.sendall(b'{"execute": "qmp_capabilities"}')
has_closed = False
for line in connection.makefile():
    message = json.loads(line)
    if "return" in message:
        pathlib.Path("/run/tray.ready").touch()
        if has_closed:
            break
    elif message.get("data", {}).get("tray-open"):
        connection.sendall(b'{"execute": "blockdev-close-tray", "arguments": {"id": "ide0"}}')
        has_closed = True
`
const connectHardware = () => sh(`mkdir -p /dev/disk/by-id; ln -s ${loop} ${disk}; ip link add vmbr1 up type bridge`)

async function assertConfig(vmid: number, ...lines: readonly RegExp[]) {
  const text = await sh(`${vmid === 110 ? 'pct' : 'qm'} config ${vmid}`)
  for (const line of lines) assert.ok(line.test(text), `${line} is not in:\n${text}`)
}

async function assertNotes(expected = storedNotes) {
  for (const vmid of [110, 120]) assert.is(await sh(`grep '^#' /etc/pve/local/*/${vmid}.conf`), expected)
}

async function assertOwners() {
  const owners = await nodes.until('pve1', 'pct exec 110 -- stat -c %u:%g:%a /media/film /usr/bin/chage', 120)
  assert.is(owners, '33:0:644\n0:42:2755')
}

test('a mount unit with an escaped name is deployed, and a broken version of it is rolled back', async () => {
  user = await createLabUser(null)
  const files = lanLab(1)
  const onChange = ['enable', 'restart'].map((action) => ({ unit, do: action }))
  const service = {
    title: 'Media',
    hosts: ['nodes'],
    layer: 'monitoring',
    files: [`/etc/systemd/system/${unit}`],
    onChange,
  }
  writeLab(user.lab, {
    ...files,
    'lab.yaml': settings,
    'services/proxmox.yaml': 'version: 9\nstorage: { bulk: { zfspool: rpool/bulk, content: [rootdir] } }\n',
    'services/custom.yaml': JSON.stringify({ media: service }),
    'guest-defaults.yaml': defaults,
    ...mountUnit('bind'),
  })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await sh(
    'zfs create rpool/bulk; mkdir -p /mnt/rehearsal/share; ln -s /mnt/rehearsal/share /srv/share; install -m 644 -o 3000 -g 100000 /dev/null /srv/share/film',
  )
  user.commit()
  await user.deploy()
  user.commit(mountUnit('nonsense'))
  await user.quorate('deploy --apply', 3)
  assert.is(await sh('ls /srv/media-library'), 'film')
  user.commit(mountUnit('bind'))
})

test('a container is created with its ID maps, features and mounts', async () => {
  user.commit({ 'guests/media.yaml': media })
  await user.deploy()
  await assertConfig(
    110,
    /^mp0: bulk:.*nodev/m,
    /^rootfs: .*noatime/m,
    /^startup: up=1,down=90$/m,
    /name=lan0.*ip6=auto/,
    /mount=nfs;cifs/,
    /^swap: 0$/m,
  )
  assert.match(await sh('cat /etc/subuid /etc/subgid'), /root:100000:65536\nroot:1000:1\n[^]*root:2042:1$/)
  await assertOwners()
})

test("a node's disk is passed to a VM only after it is unmounted, and a clone keeps its NIC", async () => {
  await sh(`pvesm set local --content backup,images,iso,vztmpl; mkdir -p /var/lib/vz/template/iso; cd /var/lib/vz/template/iso; truncate -s 1M a.iso b.iso
    qm create 900 --net0 vmxnet3,bridge=vmbr0,queues=2 --sata0 local:0.01 --template 1`)
  loop = await sh(
    'truncate -s 16M /mnt/rehearsal/disk; mkfs.ext4 -q /mnt/rehearsal/disk; losetup --show -f /mnt/rehearsal/disk',
  )
  await connectHardware()
  await sh(`mkdir /mnt/used; mount ${loop} /mnt/used`)
  const clone = (keys: string) =>
    `type: vm\nvmid: 121\nnode: pve1\naddresses: { lan: 192.0.2.121 }\ncreate: { clone: 900, boot: false, disk: 1GiB${keys} }\n`
  user.commit({ 'guests/nas.yaml': nas, 'guests/win.yaml': clone('') })
  assert.match((await user.quorate('deploy --apply', 4)).output, /loop\d+ is mounted/)
  await sh('umount /mnt/used')
  assert.match((await user.quorate('deploy --apply', null)).output, 'bootDisk: sata0')
  user.commit({ 'guests/win.yaml': clone(', bootDisk: sata0') })
  await user.deploy()
  await sh('qm stop 121')
  await assertConfig(
    120,
    /^scsi0: .*discard=on,iothread=1.*ssd=1/m,
    /^virtio1: .*cache=writeback,discard=on/m,
    /^ide0: local:iso\/b.iso,media=cdrom/m,
    /^scsi2: \/dev\/disk.*backup=0,replicate=0,serial=ONE/m,
    /^net0: e1000=.*bridge=vmbr1,firewall=0/m,
  )
  await assertConfig(121, /^net0: vmxnet3=.*queues=2/m, /cloudinit/)
  await assertNotes()
})

test('the dry run stops a value that is out of range, and a rollback restores the notes', async () => {
  const accepted = `${settings}acceptWarnings: [{ rule: option-rejected, subject: nas, reason: A test }]\n`
  user.commit({ 'lab.yaml': accepted, 'guests/nas.yaml': `${nas}    shares: 50001\n` })
  assert.match((await user.quorate('deploy', 4)).output, 'Proxmox VE rejects 50001')
  // Only Proxmox VE knows that this key does not exist.
  user.commit({
    'lab.yaml': settings,
    'guests/media.yaml': media.replace('--force', 'changed'),
    'guests/nas.yaml': `${nas.replace('--force', 'changed')}    bogus: 1\n`,
  })
  await user.quorate('deploy --apply', 3)
  await assertNotes()
})

test('options change on running guests, and a revert removes them, but not those that were set by hand', async () => {
  await sh(`qm set 120 --scsi0 "$(qm config 120 | sed -n 's/^scsi0: //p'),serial=HAND"`)
  const larger = nas.replace('disk: 1GiB', 'disk: 2GiB')
  user.commit({
    'guests/media.yaml': media.replace('nodev', 'nodev;noexec, replicate: false').replace('[snap]', 'new'),
    'guests/nas.yaml': larger
      .replace('ssd: true', 'ssd: false, cache: none')
      .replace('[snap]', 'new')
      .replace('local:iso/b.iso', 'none')
      .replace('firewall: false', 'link_down: true'),
  })
  assert.match((await user.deploy()).output, 'pct reboot 110 --timeout 90')
  await sh(restartVmScript(120))
  await assertConfig(120, /^scsi0: .*cache=none.*size=2G,ssd=0/m, /^ide0: none/m, /bridge=vmbr1,link_down=1$/m)
  await assertConfig(110, /nodev;noexec,replicate=0/)
  await assertNotes(storedNotes.replace('[snap]', 'new'))
  user.commit({ 'guests/media.yaml': media, 'guests/nas.yaml': larger })
  await user.deploy()
  await assertConfig(
    120,
    /^scsi0: [^,]*,discard=on,iothread=1,serial=HAND,size=2G,ssd=1$/m,
    /bridge=vmbr1,firewall=0$/m,
  )
  await assertConfig(110, /mountoptions=nodev,size/)
  await assertNotes()
})

test('a CD is changed although the VM closes its tray', async () => {
  await sh(`qm set 120 --args '-qmp unix:/run/tray.qmp,server=on,wait=off'; ${restartVmScript(120)}`)
  await sh(`cat >/run/close-tray.py <<'END'\n${closeTray}END
    systemd-run --unit close-tray --remain-after-exit python3 /run/close-tray.py`)
  await nodes.until('pve1', 'test -e /run/tray.ready', 60)
  const larger = nas.replace('disk: 1GiB', 'disk: 2GiB')
  user.commit({ 'guests/nas.yaml': larger.replace('b.iso', 'a.iso') })
  await user.deploy()
  assert.match(await sh('qm config 120 --current'), /^ide0: local:iso\/a.iso/m)
  assert.match(await sh("echo 'info block' | qm monitor 120"), '/a.iso')
  assert.is(await sh('systemctl show --value -p SubState close-tray'), 'exited')

  await sh('systemctl stop close-tray; qm set 120 --delete args')
  user.commit({ 'guests/nas.yaml': larger })
  await user.deploy()
})

test('restored guests get their passed-through disk and their ID map back', async () => {
  await sh(`qm stop 120; cd "$(mktemp -d)"; truncate -s 1M drive-scsi0 drive-virtio1
    { cat /etc/pve/qemu-server/120.conf; printf '#qmdump#map:%s:drive-%s:local:raw:\\n' scsi0 scsi0 virtio1 virtio1; } >qemu-server.conf
    pct stop 110; vzdump 110 --storage local --bwlimit 0; pct destroy 110
    tar -cf "/var/lib/vz/dump/vzdump-qemu-120-$(date +%Y_%m_%d-%H_%M_%S).vma" .; qm destroy 120`)
  await user.quorate('restore nas media --apply')
  await assertConfig(120, /^scsi2: \/dev\/disk.*backup=0,replicate=0,serial=ONE/m)
  await assertOwners()
})

test('the ID map and the mounts still work after a power cut, and there is no drift', async () => {
  await nodes.twin.powerOff('pve1')
  await nodes.twin.powerOn('pve1')
  await connectHardware()
  await assertOwners()
  await assertIdle(user)
  await assertNotes()
})

test('an import finds the same settings', async () => {
  await sh('cat /home/deploy/.ssh/authorized_keys >>/root/.ssh/authorized_keys')
  const { guests } = await assertReimportChangesNothing(nodes, ['media', 'nas', 'win'])
  assert.equal(guests['media']?.create?.['idmap'], ['u 1000 1000 1', 'g 42 2042 1'])
  assert.equal(guests['nas']?.create?.['nodeDisks'], { scsi2: { device: disk, options: { serial: 'ONE' } } })
  assert.match(JSON.stringify(guests['nas']?.addresses), /"bridge":"vmbr1".*"model":"e1000"/)
})

test.after(async () => {
  if (loop !== '') await nodes.run('pve1', `losetup -d ${loop}`)
  await nodes.twin.close()
})
test.run()
