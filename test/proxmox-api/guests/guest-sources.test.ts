/** Clones, installers, vendor files and guests that must exist, on simulated hosts. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { substituteGuestSources } from '../../../scripts/lib/rehearsal/adapt-rendering.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const labWith = (type: 'lxc' | 'vm', create: object, keys: object = {}) =>
  renderGuestLab({
    'services/hosts.yaml': 'network: public\nhosts: [guests]\n',
    'guests/wiki.yaml': JSON.stringify({
      type,
      vmid: 110,
      node: 'pve1',
      work: 'wiki',
      addresses: { public: '192.0.2.110' },
      ...keys,
      create,
    }),
  })

interface Files {
  readonly at: (path: string, node?: string) => string
  readonly read: (path: string, node?: string) => string
  readonly write: (path: string, text: string) => void
}

const onHosts = (lab: LabRendering, run: (bench: TestBench, files: Files) => Promise<void>) =>
  useAndClose(startTestBench(lab, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }), (bench) => {
    const at = (path: string, node = 'pve1') => join(bench.lab.folder(node), path)
    const write = (path: string, text: string) => {
      mkdirSync(dirname(at(path)), { recursive: true })
      writeFileSync(at(path), text)
    }
    return run(bench, { at, read: (path, node) => readFileSync(at(path, node), 'utf8'), write })
  })

const vm = 'etc/pve/nodes/pve1/qemu-server/110.conf'
const image = 'local:import/debian.qcow2'
const vmTemplate = `cicustom: user=local:snippets/u.yaml,vendor=local:snippets/v.yaml
cores: 4
ipconfig1: ip=192.0.2.9/24
net0: virtio=BC:24:11:00:00:01,bridge=vmbr7
net1: virtio=BC:24:11:00:00:02,bridge=vmbr0
scsi0: local-lvm:base-9000-disk-0,size=4G
`

test('a clone needs a template, gets the settings of the lab, and continues after a failure', () => {
  const lab = (disk: string) => labWith('vm', { clone: 9000, disk }, { memory: '1GiB' })
  return onHosts(lab('6GiB'), async (bench, { at, read, write }) => {
    const assertStops = async (disk: string, message: string) =>
      assertFailure((await bench.deploy(lab(disk))).failure, 'guest-create-failed', [message])
    await assertStops('6GiB', 'no node has a template with that VMID')
    write('etc/pve/nodes/pve1/qemu-server/9000.conf', vmTemplate)
    await assertStops('6GiB', 'it is not a template')
    assert.not(existsSync(at('etc/pve/quorate/guests/110')))
    write('etc/pve/nodes/pve1/qemu-server/9000.conf', `${vmTemplate}template: 1\n`)
    write('etc/pve/quorate/guests/110', 'making wiki\n')
    write(vm, 'lock: clone\n')
    assertFailure((await bench.deploy(lab('6GiB'))).failure, 'guest-half-created', ['wiki'])
    rmSync(at(vm))
    const { failure } = await bench.deploy(lab('2GiB'), { apply: false })
    assertFailure(failure, 'guest-create-failed', ['would have 2GiB', 'template 9000 has 4GiB'])
    assert.match(failure?.next ?? '', 'disk: 4GiB')
    write('run/sim/fails-to-resize', 'no space left')
    await assertStops('6GiB', 'no space left')
    rmSync(at('run/sim/fails-to-resize'))
    const disk = read('run/volumes/local-lvm.vm-110-disk-0')
    await expectSuccess(bench.deploy(lab('6GiB')))
    const config = read(vm)
    for (const line of ['name: wiki', 'cores: 4', 'memory: 1024', 'ciuser: root', 'ipconfig0: ip=192.0.2.110/24'])
      assert.match(config, `${line}\n`)
    assert.match(config, 'cicustom: vendor=local:snippets/v.yaml\n')
    assert.match(config, 'scsi0: local-lvm:vm-110-disk-0,size=6G\n')
    assert.is(config.match(/cloudinit/g)?.length, 1)
    assert.not.match(config, /net1|ipconfig1|vmbr7|template/)
    assert.is(read('run/volumes/local-lvm.vm-110-disk-0'), disk)
    assert.equal((await bench.deploy(lab('6GiB'))).steps, [])
  })
})

test('a container is cloned from another node only to a shared storage, and gets the keys of its node', () => {
  const lab = (storage: string) => labWith('lxc', { clone: 9000, storage })
  return onHosts(lab('nas'), async (bench, { read, write }) => {
    write('etc/pve/storage.cfg', 'nfs: nas\n\tcontent rootdir\n')
    write('etc/pve/nodes/pve2/lxc/9000.conf', 'rootfs: nas:base-9000-disk-0,size=4G\ntemplate: 1\nunprivileged: 1\n')
    const refused = await bench.deploy(lab('local-lvm'))
    assertFailure(refused.failure, 'guest-create-failed', ['only between shared storages', '"local-lvm" is not'])
    assert.is(refused.failure?.now, 'nothing was changed on any host')
    await expectSuccess(bench.deploy(lab('nas')))
    assert.match(read('etc/pve/nodes/pve1/lxc/110.conf'), /^net0: .*ip=192\.0\.2\.110\/24/m)
    assert.match(read('root/.ssh/authorized_keys', 'wiki'), read('root/.ssh/authorized_keys').trim())
  })
})

test('a guest with existing: true is never created, except as a substitute in a rehearsal', () => {
  const lab = labWith('vm', { existing: true })
  return onHosts(lab, async (bench, { at }) => {
    assertFailure((await bench.deploy(lab)).failure, 'guest-missing', ['"existing: true"', 'VM 110'])
    assert.not(existsSync(at(vm)))
    await expectSuccess(bench.deploy(substituteGuestSources(lab)))
  })
})

test('a managed VM with an ISO is started, and the run then stops because no system is installed', () => {
  const lab = labWith('vm', { iso: 'local:iso/debian.iso' })
  return onHosts(lab, async (bench, { at, read }) => {
    assertFailure((await bench.deploy(lab)).failure, 'guest-not-installed', ['empty disk'])
    assert.match(read(vm), 'boot: order=scsi0;ide2\n')
    assert.ok(existsSync(at('run/guests/110')))
  })
})

const cloudInit = { packages: ['htop'] }
const vendorFile = 'var/lib/vz/snippets/quorate-110-vendor.yaml'

test('a VM with cloud-init data is created only once every node has its vendor file', () => {
  const lab = labWith('vm', { image, cloudInit })
  return onHosts(lab, async (bench, { at, read, write }) => {
    assertFailure((await bench.deploy(lab, { without: ['pve2'] })).failure, 'node-excluded', ['pve2'])
    write('etc/pve/storage.cfg', 'dir: local\n\tcontent iso,import\n')
    const { failure } = await bench.deploy(lab)
    assertFailure(failure, 'guest-create-failed', ['content type snippets'])
    assert.match(failure?.next ?? '', 'pvesm set local --content iso,import,snippets')
    assert.not(existsSync(at(vm)))
    write('etc/pve/storage.cfg', 'dir: local\n\tcontent import,snippets\n')
    await expectSuccess(bench.deploy(lab))
    assert.match(read(vm), 'cicustom: vendor=local:snippets/quorate-110-vendor.yaml\n')
    assert.match(read(vendorFile, 'pve2'), /^#cloud-config\n[^]*htop/)
    rmSync(at(vendorFile, 'pve2'))
    await expectSuccess(bench.deploy(labWith('vm', { image, cloudInit }, { tags: ['web'] })))
    assert.is(read(vendorFile, 'pve2'), read(vendorFile))
  })
})

test('a download needs a suitable storage, and a new source or cloud-init data leaves the VM as it is', () => {
  const download = (digit: string) => ({ url: 'http://127.0.0.1:9/a.img', sha256: digit.repeat(64) })
  const lab = labWith('vm', { image: download('a') })
  return onHosts(lab, async (bench, { at, read, write }) => {
    write('etc/pve/storage.cfg', 'dir: local\n\tcontent iso\n')
    assertFailure((await bench.deploy(lab)).failure, 'guest-create-failed', ['content type import'])
    write('etc/pve/storage.cfg', 'dir: local\n\tcontent import,snippets\n')
    await expectSuccess(bench.deploy(lab))
    const before = [read(vm), read('run/volumes/local-lvm.vm-110-disk-0'), read('run/guests/110')]
    for (const create of [{ image: download('b'), cloudInit }, { clone: 9000 }, { existing: true }])
      await expectSuccess(bench.deploy(labWith('vm', create)))
    assert.equal([read(vm), read('run/volumes/local-lvm.vm-110-disk-0'), read('run/guests/110')], before)
    assert.not(existsSync(at(vendorFile)))
  })
})

test.run()
