/** Guests from a URL, a template and an ISO, on one real node. Only the last VM boots a system. */
import { existsSync } from 'node:fs'
import * as assert from 'uvu/assert'
import { bootLab, lanLab, templateVolume, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { assertReimportChangesNothing } from './harness/reimport.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('guest sources')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const config = async (vmid: number) => `${await sh(`cat /etc/pve/nodes/pve1/*/${vmid}.conf`)}\n`
const listDownloads = () => sh("find /var/lib/vz -name 'quorate-*'")

function commitGuest(name: string, vmid: number, keys: object, create: object) {
  const guest = { type: 'vm', vmid, node: 'pve1', addresses: { lan: `192.0.2.${vmid}` }, ...keys }
  user.commit({ [`guests/${name}.yaml`]: JSON.stringify({ ...guest, create: { storage: 'disks', ...create } }) })
}

/** These VMs have no system to shut down, so changes that need a restart stay pending. */
const commitOtherVm = (name: string, vmid: number, create: object, tags: readonly string[] = ['old']) =>
  commitGuest(name, vmid, { os: 'other', memory: '128MiB', tags }, { restart: false, ...create })

const served = async (file: string) => ({
  url: `http://127.0.0.1:8099/${file}`,
  sha256: await sh(`sha256sum </srv/files/${file} | cut -c 1-64`),
})

test('a wrong checksum stops the run, and leaves no file and no VM', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  // The boot sector halts the processor, because the firmware would otherwise keep a core busy.
  await sh(`pvesm add dir disks --path /var/lib/disks --content images,rootdir
    mkdir /srv/files; cd /srv/files
    { printf '\\372\\364'; head -c 508 /dev/zero; printf '\\125\\252'; } >halt; truncate -s 2K halt
    qemu-img convert -f raw -O qcow2 halt tiny.img; qemu-img resize -q tiny.img 16M
    qemu-io -c 'write -P 0x51 1M 64k' tiny.img; xz -k tiny.img
    genisoimage -quiet -o installer.iso -b halt -no-emul-boot halt
    systemd-run -q --unit files python3 -m http.server --bind 127.0.0.1 --directory /srv/files 8099`)
  await nodes.until('pve1', 'curl -fsI http://127.0.0.1:8099/tiny.img', 30)
  commitOtherVm('talos', 120, { disk: '1GiB', image: { ...(await served('tiny.img.xz')), sha256: 'a'.repeat(64) } })
  const { output } = await user.quorate('deploy --apply', 4)
  assert.match(output.replaceAll(/\s+/g, ' '), /wrong checksum.*VM 120 does not exist/)
  assert.is(await listDownloads(), '')
})

test('VMs are created from a compressed image, from an ISO and from a template', async () => {
  await sh(`qm create 900 --name base --memory 64 --cores 2 --scsi0 disks:0,import-from=/srv/files/tiny.img \
      --net0 virtio,bridge=vmbr7 --net1 virtio,bridge=vmbr0 --ipconfig1 ip=192.0.2.9/24; qm template 900`)
  commitOtherVm('talos', 120, { disk: '1GiB', image: await served('tiny.img.xz') })
  commitOtherVm('windows', 121, { disk: '1GiB', iso: await served('installer.iso') })
  // The balloon is more than the template's memory.
  commitOtherVm('copy', 122, { disk: '1GiB', clone: 900, options: { balloon: 96 } })
  await user.deploy('--at HEAD')
  const [talos, windows, copy] = [await config(120), await config(121), await config(122)]
  assert.match(talos, /^ide2: disks:120\/vm-120-cloudinit/m)
  assert.not.match(talos, /sshkeys|ciuser/)
  assert.match(windows, /^boot: order=scsi0;ide2\n[^]*^ide2: local:iso\/quorate-\w+\.iso,media=cdrom/m)
  assert.not.match(windows, /cloudinit|vga|serial0/)
  assert.match(copy, /^cores: 2\nipconfig0: ip=192\.0\.2\.122\/24\nmemory: 128\n[^]*^name: copy\nnet0: .*vmbr0\n/m)
  assert.match(copy, /^balloon: 96$/m)
  assert.not.match(copy, /net1|ipconfig1|base-900|template/)
  for (const vmid of [120, 122])
    await sh(`qemu-io -r -U -c 'read -P 0x51 1M 64k' /var/lib/disks/images/${vmid}/vm-${vmid}-disk-0.*`)
  assert.is(await sh('qm list | grep -c running'), '3')
})

test('each of these VMs can be changed, and a new image does not recreate its VM', async () => {
  const files = await listDownloads()
  commitOtherVm('talos', 120, { disk: '2GiB', image: await served('tiny.img') }, ['new'])
  commitOtherVm('windows', 121, { disk: '2GiB', iso: await served('installer.iso') }, ['new'])
  commitOtherVm('copy', 122, { disk: '2GiB', clone: 900 }, ['new'])
  await user.deploy()
  for (const vmid of [120, 121, 122])
    assert.match(
      await config(vmid),
      new RegExp(`^scsi0: .*-disk-0\\.\\w+,${vmid === 122 ? '' : 'discard=on,'}size=2G\n[^]*^tags: new$`, 'm'),
    )
  assert.is(await listDownloads(), files)
  assert.is(await sh('grep -c :qmcreate:120: /var/log/pve/tasks/index'), '1')
  await sh('for id in 120 121 122; do qm stop $id; done')
})

test('the VMs are imported into a new lab without the template, and a deployment changes nothing', async () => {
  const { guests } = await assertReimportChangesNothing(nodes, ['copy', 'talos', 'windows'])
  assert.equal(Object.keys(guests).toSorted(), ['copy', 'talos', 'windows'])
})

test('a cloned container gets its own address and host keys, and quorate logs in', async () => {
  await sh(`pct create 901 ${templateVolume} --rootfs disks:2 --unprivileged 1 --features nesting=1 \
    --net0 name=eth0,bridge=vmbr0,ip=192.0.2.9/24`)
  const readKey = 'cat /var/lib/lxc/901/rootfs/etc/ssh/ssh_host_ed25519_key.pub'
  const templateKey = await sh(`pct mount 901 >&2; ${readKey}; pct unmount 901; pct template 901 >&2`)
  commitGuest('wiki', 130, { type: 'lxc', memory: '256MiB' }, { clone: 901 })
  await user.deploy()
  assert.match(await config(130), /^hostname: wiki\nmemory: 256\n(?:meta: .*\n)?net0: .*ip=192\.0\.2\.130\/24/m)
  const key = await sh('ssh-keyscan -t ed25519 192.0.2.130 | grep -o "AAAA.*"')
  assert.not.match(templateKey, key)
})

const cloudImage = 'import/debian-13-genericcloud-amd64.qcow2'
const testWithImage = (name: string, run: () => Promise<void>) =>
  existsSync(`${process.env['QUORATE_PVE_ROOT']}/var/lib/vz/${cloudImage}`)
    ? test(name, run)
    : test.skip(`${name} (the node image lacks ${cloudImage})`, run)

testWithImage('a managed VM runs its vendor data at its first boot, which needs no internet access', async () => {
  await sh(`qm create 902 --name debian --memory 1024 --scsihw virtio-scsi-single \
      --scsi0 disks:0,import-from=local:${cloudImage} >/dev/null; qm template 902
    pvesm set local --content iso,vztmpl,backup,import,snippets`)
  commitGuest('apps', 131, {}, { clone: 902, cloudInit: { runcmd: ['echo from the lab >/etc/vendor-ran'] } })
  const { output } = await user.deploy()
  assert.match(output, 'has no guest agent yet')
  const inVm = 'cat /etc/vendor-ran; hostname; systemctl show --value -p SubState quorate-guest-agent'
  const answer = await sh(`ssh -o StrictHostKeyChecking=accept-new -o BatchMode=yes 192.0.2.131 '${inVm}'`)
  assert.is(answer, 'from the lab\napps\nauto-restart')
})

test.after(async () => {
  await nodes.run('pve1', 'pct stop 130')
  await nodes.twin.close()
})
test.run()
