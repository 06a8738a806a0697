/**
 * The hardware of docs/guides/guest-recipes.md, on one real node. The image needs Debian's swtpm and swtpm-tools, and OVMF in
 * /usr/share/pve-edk2-firmware. The VM's disk is empty, so it only runs its firmware.
 */
import * as assert from 'uvu/assert'
import { quoteShellWord } from '../../renderers/shared/quote-shell-word.ts'
import { bootLab, lanLab, templateVolume, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { assertReimportChangesNothing } from './harness/reimport.ts'
import { restartVmScript } from './harness/restart-vm.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('guest hardware')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const config = (vmid: number) => sh(`cat /etc/pve/nodes/pve1/*/${vmid}.conf`)
/** It changes when the container restarts. */
const initPid = (vmid = 110) => sh(`lxc-info --name ${vmid} --pid`)

let media: object = {
  storage: 'local-zfs',
  bindMounts: { '/media': { source: '/srv/media', readOnly: true } },
  devices: { '/dev/net/tun': { gid: 44 } },
  options: { description: '--force {keys}: 100% café', nameserver: '192.0.2.1,192.0.2.2' },
}
let desk: object = {
  image: 'local:import/empty.qcow2',
  storage: 'local',
  disk: '1GiB',
  machine: 'q35',
  firmware: 'uefi',
  tpm: true,
  disks: { scsi1: { disk: '1GiB' } },
  options: { balloon: 0, ostype: 'win11', tablet: 'no' },
  // Without an operating system, the VM ignores a request to shut down.
  restart: false,
}

function changeContainer(create: object) {
  media = { ...media, ...create }
  const guest = { type: 'lxc', vmid: 110, node: 'pve1', addresses: { lan: '192.0.2.110' }, create: media }
  user.commit({ 'guests/media.yaml': JSON.stringify(guest) })
}

function changeVm(create: object) {
  desk = { ...desk, ...create }
  const guest = { type: 'vm', vmid: 120, node: 'pve1', os: 'other', memory: '256MiB' }
  user.commit({ 'guests/desk.yaml': JSON.stringify({ ...guest, addresses: { lan: '192.0.2.120' }, create: desk }) })
}

async function assertConfig(vmid: number, ...lines: readonly RegExp[]) {
  const text = await config(vmid)
  for (const line of lines) assert.ok(line.test(text), `${line} is not in:\n${text}`)
}

test('a UEFI VM is created with a TPM and a second disk', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  await sh('pvesm set local --content backup,images,import,iso,vztmpl')
  await sh('mkdir -p /var/lib/vz/import; qemu-img create -f qcow2 /var/lib/vz/import/empty.qcow2 16M')
  changeVm({})
  await user.deploy()
  await assertConfig(
    120,
    /^bios: ovmf$/m,
    /^efidisk0: .*efitype=4m/m,
    /^tpmstate0: .*version=v2.0/m,
    /^scsi1: .*size=1G/m,
  )
  // Proxmox VE pins the machine version for Windows.
  await assertConfig(120, /^machine: pc-q35-\d/m, /^tablet: 0$/m)
  assert.match(await sh('tr "\\0" " " <"/proc/$(cat /run/qemu-server/120.pid)/cmdline"'), /OVMF_CODE.*tpm-tis/)
})

test('disks are added and grown at once, and the CPU type waits for the restart', async () => {
  const volumes = async () => (await config(120)).match(/^(?:efidisk0|scsi0|scsi1|tpmstate0): [^,]+/gm)
  const before = await volumes()
  changeVm({ cpu: 'qemu64', disks: { scsi1: { disk: '2GiB', backup: false }, sata1: { disk: '1GiB' } } })
  assert.match((await user.deploy()).output, 'qm reboot 120')
  await assertConfig(120, /^scsi1: .*backup=0,discard=on,size=2G/m, /\[PENDING\]\ncpu: qemu64\nsata1: .*size=1G/)
  await sh(restartVmScript(120))
  assert.not.match(await config(120), '[PENDING]')
  assert.equal(await volumes(), before)
  // The firmware would keep a core busy.
  await sh('qm stop 120')
})

test('a container is created with a bind mount, a device and other options', async () => {
  await sh('mkdir -m 755 /srv/media /srv/music; echo film >/srv/media/title; echo song >/srv/music/title')
  changeContainer({})
  await user.deploy()
  assert.is(await sh('pct exec 110 -- sh -c "cat /media/title; stat -c %g /dev/net/tun"'), 'film\n44')
  await assertConfig(
    110,
    /^#--force \{keys\}%3A 100%25 caf%C3%A9$/m,
    /^nameserver: 192.0.2.1 192.0.2.2$/m,
    /^mp0: .*ro=1/m,
  )
})

test('a bind mount is added at once, beside a hand-made device', async () => {
  await sh('pct set 110 --dev1 /dev/fuse')
  const before = await initPid()
  const bindMounts = { '/media': { source: '/srv/media', readOnly: true }, '/music': { source: '/srv/music' } }
  changeContainer({ bindMounts })
  await user.deploy()
  assert.is(await sh('pct exec 110 -- cat /music/title'), 'song')
  assert.is(await initPid(), before)
})

test('a bind mount whose folder is missing is refused', async () => {
  const before = await config(110)
  changeContainer({ bindMounts: { '/media': { source: '/srv/missing' } }, devices: undefined })
  assert.match((await user.quorate('deploy --apply', 4)).output, 'has no folder /srv/missing')
  assert.is(await config(110), before)
  assert.is(await sh('pct exec 110 -- cat /media/title'), 'film')
})

test('changing a bind mount and removing devices restarts the container', async () => {
  changeContainer({ bindMounts: { '/media': { source: '/srv/music' } } })
  await user.deploy('--at HEAD')
  assert.is(await sh('pct exec 110 -- cat /media/title'), 'song')
  assert.equal((await config(110)).match(/^(?:dev|mp|\[).*/gm), ['dev1: /dev/fuse', 'mp0: /srv/music,mp=/media'])
})

const odd = String.raw`/Tom & Jerry's "$1*" (100%): a\n|b`
const firstPaths = {
  bindMounts: { '/my films/': { source: '/srv/my films/' } },
  mounts: { '/my data/': { disk: '1GiB' } },
}
const laterPaths = (end: string) => ({
  bindMounts: { [`/my films${end}`]: { source: `/srv/my films${end}` }, [odd + end]: { source: `/srv${odd}${end}` } },
  mounts: { [`/my data${end}`]: { disk: '2GiB' }, [`/disk${odd}=${end}`]: { disk: '1GiB' } },
})

function changeLibrary(create: object) {
  const guest = { type: 'lxc', vmid: 111, node: 'pve1', os: 'other', addresses: { lan: '192.0.2.111' } }
  const source = { template: templateVolume, storage: 'local-zfs' }
  user.commit({ 'guests/library.yaml': JSON.stringify({ ...guest, create: { ...source, ...create } }) })
}

const runInLibrary = (...words: readonly string[]) => sh(`pct exec 111 -- ${words.map(quoteShellWord).join(' ')}`)
const readTitles = (...folders: readonly string[]) => runInLibrary('cat', ...folders.map((each) => `${each}/title`))
const listMounts = async () => (await config(111)).match(/^(?:mp|unused|\[).*/gm) ?? []

test('a container is created with paths that have a space and a trailing slash', async () => {
  for (const folder of ['/srv/my films', `/srv${odd}`].map(quoteShellWord))
    await sh(`mkdir -m 755 ${folder}; echo bound >${folder}/title`)
  changeLibrary(firstPaths)
  await user.deploy()
  await runInLibrary('cp', '/my films/title', '/my data/title')
  await assertConfig(111, /^mp0: .*,mp=\/my data,/m, /^mp1: \/srv\/my films,mp=\/my films$/m)
})

test('such paths are added and grown at once, and are mounted again after a restart', async () => {
  const before = await initPid(111)
  changeLibrary(laterPaths('/'))
  await user.deploy()
  assert.is(await initPid(111), before)
  await assertConfig(111, /^mp0: .*size=2G/m)
  await runInLibrary('cp', `${odd}/title`, `/disk${odd}=/title`)
  await sh('pct reboot 111')
  assert.is(await readTitles('/my films', '/my data', odd, `/disk${odd}=`), 'bound\nbound\nbound\nbound')
  await runInLibrary('mountpoint', `/disk${odd}=`)
})

test('another spelling, by hand or in the lab, changes nothing', async () => {
  await sh(`pct stop 111; pct set 111 --mp1 '/srv//my films/,mp=/my films/' --mp7 'local-zfs:1,mp=/by hand/'
    pct set 111 --mp0 "$(pct config 111 | sed -n 's,^mp0: \\(.*/my data\\),\\1/,p')"; pct start 111`)
  const before = [await listMounts(), await initPid(111)]
  await assertConfig(111, /^mp0: .*,mp=\/my data\/,/m)
  changeLibrary(laterPaths(''))
  await user.quorate('drift')
  assert.match((await user.quorate('deploy --apply')).output, ' 0 steps confirmed')
  const { mounts, bindMounts } = laterPaths('')
  changeLibrary({ bindMounts, mounts: { ...mounts, '/by hand': { disk: '1GiB', backup: false } } })
  await user.deploy()
  assert.equal([await listMounts(), await initPid(111)], before)
})

test('a revert removes the bind mount, and keeps the disks', async () => {
  const before = await listMounts()
  // A disk cannot shrink.
  changeLibrary({ ...firstPaths, mounts: { '/my data/': { disk: '2GiB' } } })
  await user.deploy()
  assert.equal(
    await listMounts(),
    before.filter((line) => !line.includes(`/srv${odd}`)),
  )
  assert.is(await readTitles('/my films', '/my data', `/disk${odd}=`), 'bound\nbound\nbound')
})

test('pct garbles a path outside ASCII, which is why the lab refuses one', async () => {
  const store = (locale: string) => `LC_ALL=${locale} pct set 111 --mp9 /srv/Bücher,mp=/books
    grep -ac '^mp9: /srv/Bücher' /etc/pve/lxc/111.conf || :; pct set 111 --delete mp9`
  assert.is(await sh(`mkdir /srv/Bücher; pct stop 111; ${store('C')}; ${store('C.UTF-8')}`), '0\n0')
})

test('after all guests are imported into a new lab, a deployment changes nothing', async () => {
  const { guests } = await assertReimportChangesNothing(nodes, ['desk', 'media', 'library'])
  assert.equal([guests['desk']?.create?.['firmware'], guests['desk']?.create?.['tpm']], ['uefi', true])
  assert.equal(guests['media']?.create?.['bindMounts'], { '/media': { source: '/srv/music' } })
  assert.equal(Object.keys(guests['library']?.create?.['mounts'] ?? {}).toSorted(), [
    '/by hand',
    `/disk${odd}=`,
    '/my data',
  ])
  assert.equal(guests['media']?.create?.['devices'], { '/dev/fuse': {} })
})

test.after(() => nodes.twin.close())
test.run()
