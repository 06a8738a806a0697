/**
 * Changes the hardware of a container and a VM on simulated hosts. No change destroys, detaches or replaces a guest, a
 * disk or anything that was added by hand.
 */
import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as fc from 'fast-check'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { normalizeGuestConfig } from '../../../renderers/shared/guests/view.ts'
import { openHostSession } from '../../../scripts/lib/hosts/session.ts'
import { mergeSshRoutes } from '../../../scripts/lib/ssh/routes.ts'
import { inspectFilesOnHost } from '../../../scripts/lib/hosts/state/inspect.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { hardwareConfigPaths, renderHardwareLab, type HardwareLab } from '../../deployment/labs/guest-lab.ts'

const test = suite('hardware of guests')
let bench: TestBench

type GuestName = keyof typeof hardwareConfigPaths
const names = ['wiki', 'shop'] as const
const onNode = (path: string) => join(bench.lab.folder('pve1'), path)
const config = (name: GuestName) => readFileSync(onNode(hardwareConfigPaths[name]), 'utf8')
const startId = (name: GuestName) => readFileSync(onNode(`run/guests/${name === 'wiki' ? 110 : 111}`), 'utf8')
const plannedSteps = () => bench.events.flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.flat() : []))

const handMade = {
  wiki: ['dev1: /dev/by-hand,gid=5', 'mp1: /by/hand,mp=/hand'],
  shop: ['hostpci1: 09:00.0,x-vga=on', 'sata1: /dev/disk/by-id/by-hand,size=9G', 'usb2: host=0x1A2B:0x0001'],
}

/** Gives the node the devices, mappings and folders that the guests ask for. */
function addNodeDevices(): void {
  const write = (path: string, text: string) => {
    mkdirSync(dirname(onNode(path)), { recursive: true })
    writeFileSync(onNode(path), text)
  }
  for (const group of [1, 2, 3]) {
    const device = `sys/bus/pci/devices/0000:0${group}:00.1`
    write(`${device}/class`, '0x030000\n')
    symlinkSync(`../iommu_groups/${group}`, onNode(`${device}/iommu_group`))
  }
  for (const folder of ['tank/media', 'tank/a', 'tank/b', 'mnt/share']) write(`${folder}/file`, '')
  write('dev/dri/by-path/pci-0000:00:02.0-render', '')
  write('etc/pve/mapping/pci.cfg', 'gpu\n\tmap node=pve1,path=0000:03:00.1\n')
  write('etc/pve/mapping/usb.cfg', 'stick\n\tmap node=pve1,id=1234:0001\n')
}

/** Each volume's random content, and the slot that it is attached to. */
function listVolumes(): readonly string[] {
  const files = readdirSync(onNode('run/volumes')).map((name) => readFileSync(onNode(`run/volumes/${name}`), 'utf8'))
  return [...files, ...names.flatMap((name) => config(name).match(/^\w+: [\w-]+:vm-[^,\n]+/gm) ?? [])]
}

/** Deploys, and checks what holds for every change. */
async function deploy(lab: HardwareLab, postponeRestarts = false) {
  const [volumes, starts] = [listVolumes(), names.map(startId)]
  bench.events.length = 0
  const outcome = await bench.deploy(renderHardwareLab({ spicePorts: 1, ...lab }), { postponeRestarts })
  const after = listVolumes()
  assert.equal(
    volumes.filter((volume) => !after.includes(volume)),
    [],
  )
  assert.not(bench.events.some(({ kind }) => kind === 'guest'))
  for (const name of names) for (const line of handMade[name]) assert.match(config(name), `${line}\n`)
  assert.match(config('shop'), /^usb0: spice$/m)
  const restarted = names.filter((name, index) => startId(name) !== starts[index])
  const announced = plannedSteps().flatMap((step) => step.restarts ?? [])
  assert.equal(
    restarted.filter((name) => !announced.includes(name)),
    [],
  )
  return { ...outcome, restarted, announced }
}

async function assertApplied(lab: HardwareLab, restarts?: readonly GuestName[]) {
  const { exit, failure, restarted, announced } = await deploy(lab)
  assert.is(exit, 0, JSON.stringify([lab, failure]))
  if (restarts !== undefined) assert.equal([restarted, announced.length], [restarts, restarts.length])
  for (const name of names) assert.not.match(config(name), /pending\]/i, JSON.stringify(lab))
}

const first = {
  wiki: {
    privileged: true,
    bindMounts: { '/media': { source: '/tank/media' } },
    devices: { '/dev/dri/by-path/pci-0000:00:02.0-render': { gid: 104 } },
    options: { description: '--force {keys}: 100% \\n café', tty: 1 },
  },
  shop: {
    cpu: 'host',
    firmware: 'uefi',
    disks: { scsi1: { disk: '2GiB' } },
    usb: [{ id: '10c4:ea60' }],
    options: { balloon: 0, 'allow-ksm': false, keyboard: '-de' },
  },
}

test.after(() => bench.close())

test('new guests have their hardware, and option values stay text', async () => {
  const target = renderHardwareLab({ spicePorts: 1, ...first })
  bench = await startTestBench(target, 20, renderers, { proxmox: 'clustered', uncreatedGuests: [...names] })
  addNodeDevices()
  const { exit, failure } = await bench.deploy(target)
  assert.is(exit, 0, JSON.stringify(failure))
  for (const name of names) appendFileSync(onNode(hardwareConfigPaths[name]), `${handMade[name].join('\n')}\n`)
  assert.match(config('wiki'), '#--force {keys}%3A 100%25 \\n caf%C3%A9\n')
  for (const line of [/^unprivileged: 0$/m, /^mp0: \/tank\/media,mp=\/media$/m, /^dev0: .*:02.0-render,gid=104$/m])
    assert.match(config('wiki'), line)
  for (const line of [
    /^bios: ovmf$/m,
    /^efidisk0: /m,
    /^scsi1: .*size=2G$/m,
    /^usb1: host=10c4:ea60$/m,
    /^keyboard: -de$/m,
  ])
    assert.match(config('shop'), line)
})

test('if a disk cannot grow, the rollback restores its backup flag', async () => {
  const before = config('shop')
  writeFileSync(onNode('run/sim/fails-to-resize'), 'no space left')
  const { exit } = await deploy({
    ...first,
    shop: { ...first.shop, disks: { scsi1: { disk: '3GiB', backup: false } } },
  })
  rmSync(onNode('run/sim/fails-to-resize'))
  assert.equal([exit, /^scsi1.*/m.exec(config('shop'))?.[0]], [3, /^scsi1.*/m.exec(before)?.[0]])
})

test('import reads the same lines as the host script', async () => {
  const routes = mergeSshRoutes(renderHardwareLab(first), {})
  const session = openHostSession(bench.connect, routes, 'asking', bench.lab.clock)
  try {
    const { texts } = await inspectFilesOnHost('pve1', session, [], Object.values(hardwareConfigPaths))
    for (const name of names)
      assert.equal(
        normalizeGuestConfig(config(name)).split('\n').toSorted(),
        texts[hardwareConfigPaths[name]]?.split('\n').toSorted(),
      )
  } finally {
    session.close()
  }
})

const second = {
  wiki: { ...first.wiki, bindMounts: { ...first.wiki.bindMounts, '/share': { source: '/mnt/share', shared: true } } },
  shop: { ...first.shop, disks: { scsi1: { disk: '3GiB', backup: false }, virtio1: { disk: '1GiB' } } },
}

test('a new bind mount, a new disk and a larger disk apply at once', async () => {
  await assertApplied(second, [])
  assert.match(config('wiki'), /^mp2: \/mnt\/share,shared=1,mp=\/share,replicate=0$/m)
  assert.match(config('shop'), /^scsi1: .*size=3G,backup=0$/m)
})

test('a rollback restores a removed device with the properties that were set by hand', async () => {
  const path = onNode(hardwareConfigPaths.wiki)
  writeFileSync(path, config('wiki').replace('mp=/media', 'mp=/media,mountoptions=noatime'))
  const before = config('wiki').split('\n').toSorted()
  writeFileSync(onNode('run/sim/fails-to-start'), '^tty: 3')
  const { exit, failure } = await deploy({
    ...second,
    wiki: { privileged: true, options: { description: 'new', tty: 3 } },
  })
  rmSync(onNode('run/sim/fails-to-start'))
  assert.is(exit, 3, JSON.stringify(failure))
  assert.equal(config('wiki').split('\n').toSorted(), before)
})

test('a rollback restores the machine type and the notes, and keeps the new TPM', async () => {
  const notes = '#Notes%3A caf%C3%A9\n#\n#--force\n'
  writeFileSync(onNode(hardwareConfigPaths.shop), notes + config('shop'))
  writeFileSync(onNode('run/sim/fails-to-start'), '^machine: q35')
  const { exit, failure } = await deploy({
    ...second,
    shop: { ...second.shop, machine: 'q35', tpm: true, options: { description: 'new' } },
  })
  rmSync(onNode('run/sim/fails-to-start'))
  assert.is(exit, 3, JSON.stringify(failure))
  assert.ok(config('shop').startsWith(notes))
  assert.not.match(config('shop'), /^machine/m)
  assert.match(config('shop'), /^tpmstate0: .*version=v2.0/m)
})

test('a device that is added again before the restart keeps its slot', async () => {
  const before = config('wiki')
  assert.is((await deploy({ ...second, wiki: { privileged: true, options: first.wiki.options } }, true)).exit, 0)
  assert.match(config('wiki'), '[pve:pending]\ndelete: dev0,mp0,mp2\n')
  await assertApplied(second, [])
  assert.is(config('wiki'), before)
})

test('disk options can be rolled back and removed, and a disk that leaves the lab keeps its options', async () => {
  const lab = (diskOptions: object, disks?: object) => ({
    ...second,
    shop: { ...second.shop, diskOptions, disks: { scsi1: second.shop.disks.scsi1, ...disks } },
  })
  const disks = { virtio1: { disk: '2GiB', options: { cache: 'none' } } }
  await assertApplied(lab({ ssd: true }, disks), ['shop'])
  const before = config('shop')
  writeFileSync(onNode('run/sim/fails-to-start'), 'discard=ignore')
  assert.is((await deploy(lab({ discard: false }, disks))).exit, 3)
  rmSync(onNode('run/sim/fails-to-start'))
  assert.is(config('shop'), before)
  await assertApplied(lab({ ssd: true, mbps: 10 }), [])
  await assertApplied(lab({ mbps: 10 }), ['shop'])
  assert.match(
    config('shop'),
    /^scsi0: [^,]*,discard=on,size=8G,mbps=10\n[^]*^virtio1: [^,]*,discard=on,size=2G,cache=none$/m,
  )
})

const optional = <Model extends Record<string, fc.Arbitrary<unknown>>>(model: Model) =>
  fc.record(model, { requiredKeys: [], noNullPrototype: true })
const some = <Model extends Record<string, fc.Arbitrary<unknown>>>(model: Model) =>
  optional(model).filter((entries) => Object.keys(entries).length > 0)
const disk = fc.record({ disk: fc.constant('4GiB'), backup: fc.boolean() })
const bind = fc.record({ source: fc.constantFrom('/tank/a', '/tank/b'), readOnly: fc.boolean() })
const device = optional({ uid: fc.nat(1), mode: fc.constantFrom('0660', '0666'), readOnly: fc.boolean() })
const labs = fc.record({
  wiki: optional({
    privileged: fc.boolean(),
    bindMounts: some({ '/media': bind, '/share': bind, '/a:b': bind }),
    devices: some({ '/dev/fuse': device, '/dev/net/tun': device }),
    options: some({ tty: fc.nat(2), cpulimit: fc.nat(2), description: fc.constantFrom('a,b', '-c') }),
  }),
  shop: optional({
    cpu: fc.constantFrom('host', 'kvm64'),
    machine: fc.constantFrom('pc', 'q35', 'pc-q35-9.0'),
    firmware: fc.constantFrom('bios', 'uefi'),
    tpm: fc.boolean(),
    bootDisk: fc.constantFrom('scsi0', 'scsi0', 'sata0'),
    disks: some({ scsi1: disk, scsi2: disk, sata2: disk }),
    pci: fc.subarray([{ address: '01:00', romBar: false }, { mapping: 'gpu' }], { minLength: 1 }),
    usb: fc.subarray([{ id: '10c4:ea60' }, { port: '1-2.3', usb3: true }, { mapping: 'stick' }], { minLength: 1 }),
    options: some({ balloon: fc.constantFrom(0, 512), sockets: fc.constantFrom(1, 2), tablet: fc.boolean() }),
  }),
})

test('any change is applied as planned or refused, and no guest or disk is lost', async () => {
  let applied = 0
  for (const lab of await fc.sample(labs, { seed: Number(process.env['QUORATE_SEED'] ?? 55), numRuns: 5 })) {
    const { exit, failure } = await deploy(lab)
    if (exit !== 0) {
      assert.match(failure?.what ?? '', /cannot shrink|already has/, JSON.stringify([lab, failure]))
      continue
    }
    applied += 1
    for (const name of names) assert.not.match(config(name), /pending\]/i, JSON.stringify(lab))
    await assertApplied(lab, [])
    assert.equal(plannedSteps(), [], JSON.stringify(lab))
  }
  assert.ok(applied >= 3, `only ${applied} changes were applied`)
})

test('devices that are removed from the lab are removed from the guests, and disks stay', async () => {
  await assertApplied({ wiki: first.wiki, shop: { pci: [{ address: '02:00.1' }] } })
  await assertApplied({}, ['wiki', 'shop'])
  for (const name of names) assert.equal(config(name).match(/^(?:mp|dev|hostpci|sata1|usb[1-9]).*/gm), handMade[name])
  assert.match(config('shop'), /^efidisk0: [^]*^scsi1: [^]*^tpmstate0: /m)
})

test.run()
