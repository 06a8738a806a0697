/** Guests that move to a node with another storage, on simulated hosts. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { guestLabFiles, renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { planEdit } from '../../review/everyday-lab.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const request = { relocatesGuests: true, adopt: true }
const content = ['images', 'rootdir']
const storage = {
  thin: { lvmthin: 'pve/thin', content, nodes: ['pve1'] },
  bulk: { lvmthin: 'big/bulk', content, nodes: ['pve1'] },
  files: { dir: '/srv/files', content, nodes: ['pve2'] },
  media: { dir: '/srv/media', content, nodes: ['pve2'] },
  tank: { zfspool: 'tank', content, nodes: ['pve2'] },
}

function listLabFiles(type: 'lxc' | 'vm', node: string, create: object): Readonly<Record<string, string>> {
  const source = type === 'vm' ? { image: 'local:import/debian.qcow2' } : {}
  const guest = { type, vmid: 110, node, addresses: { public: '192.0.2.110' }, create: { ...source, ...create } }
  return {
    ...guestLabFiles,
    'guests/wiki.yaml': JSON.stringify(guest),
    'services/hosts.yaml': 'network: public\nhosts: [nodes]\n',
    'services/corosync.yaml': 'cluster: guests\nlinks: [public]\n',
    'services/proxmox.yaml': JSON.stringify({ version: 9, watch: false, storage }),
  }
}

const renderLab = (...guest: Parameters<typeof listLabFiles>): LabRendering =>
  renderGuestLab(listLabFiles(...guest), { 'services/hosts.yaml': null })

function withDeployed(lab: LabRendering, use: (bench: TestBench) => Promise<void>): Promise<void> {
  const options = { proxmox: 'clustered', uncreatedGuests: ['wiki'] } as const
  return useAndClose(startTestBench(lab, 30, renderers, options), async (bench) => {
    await expectSuccess(bench.deploy(lab, request))
    for (const node of ['pve1', 'pve2']) writeFileSync(hostFilePath(bench, node, 'run/sim/bridges'), 'vmbr0\n')
    await use(bench)
  })
}

const configPath = (bench: TestBench, node: string, folder: string) =>
  hostFilePath(bench, node, `etc/pve/nodes/${node}/${folder}/110.conf`)
const readConfig = (...where: Parameters<typeof configPath>) => readFileSync(configPath(...where), 'utf8')
const stopGuest = (bench: TestBench, node: string) => rmSync(hostFilePath(bench, node, 'run/guests/110'))

/** The content of each volume on the node. */
function readVolumes(bench: TestBench, node: string): readonly string[] {
  const folder = hostFilePath(bench, node, 'run/volumes')
  return readdirSync(folder)
    .map((name) => readFileSync(`${folder}/${name}`, 'utf8'))
    .toSorted()
}

async function deployUntilIdle(bench: TestBench, lab: LabRendering): Promise<void> {
  await expectSuccess(bench.deploy(lab, request))
  const again = await expectSuccess(bench.deploy(lab, request))
  assert.equal([again.steps, again.operations], [[], undefined])
}

test('the plan says where the disks go, and does not promise a move that is refused', () => {
  const describe = (type: 'lxc' | 'vm', from: string, to: string) => {
    const { effects } = planEdit(
      listLabFiles(type, 'pve1', { storage: from }),
      listLabFiles(type, 'pve2', { storage: to }),
    )
    return effects.map(({ action, detail }) => `${action}: ${detail}`).join('\n')
  }

  assert.match(
    describe('vm', 'thin', 'tank'),
    /^Moves: .* on thin are copied to tank\. That needs the VM to be running\.$/,
  )
  assert.match(describe('lxc', 'thin', 'files'), /^Moves and restarts: .* on thin are copied to files\.$/)
  assert.match(
    describe('lxc', 'thin', 'tank'),
    /^Cannot move: .* from thin \(lvmthin\) to tank .* move its disks by hand/,
  )
  assert.match(describe('lxc', 'local-lvm', 'files'), /If pve2 lacks local-lvm.* stay on local-lvm\.$/)
})

test('a container moves to another storage with its data, running or stopped, and a revert moves it back', () => {
  const mounts = (name: string) => ({ '/srv': { disk: '2GiB', storage: name } })
  const before = renderLab('lxc', 'pve1', { storage: 'thin', mounts: mounts('bulk') })
  return withDeployed(before, async (bench) => {
    const data = readVolumes(bench, 'pve1')

    await deployUntilIdle(bench, renderLab('lxc', 'pve2', { storage: 'files', mounts: mounts('media') }))
    assert.match(readConfig(bench, 'pve2', 'lxc'), /^mp0: media:[^]*^rootfs: files:/m)
    assert.equal(readVolumes(bench, 'pve2'), data)

    stopGuest(bench, 'pve2')
    await deployUntilIdle(bench, before)
    assert.match(readConfig(bench, 'pve1', 'lxc'), /^mp0: bulk:[^]*^rootfs: thin:/m)
    assert.equal(readVolumes(bench, 'pve1'), data)
  })
})

test('a running VM moves from LVM to ZFS and back, and keeps a cloud-init drive if its migration fails', () => {
  const [before, after] = [renderLab('vm', 'pve1', { storage: 'thin' }), renderLab('vm', 'pve2', { storage: 'tank' })]
  return withDeployed(before, async (bench) => {
    const data = readVolumes(bench, 'pve1')
    const fault = hostFilePath(bench, 'pve1', 'run/sim/fails-to-migrate')
    writeFileSync(fault, 'migration aborted\n')
    assert.match((await bench.deploy(after, request)).failure?.what ?? '', 'migration aborted')
    assert.match(readConfig(bench, 'pve1', 'qemu-server'), 'thin:vm-110-cloudinit')
    rmSync(fault)

    await deployUntilIdle(bench, after)
    assert.match(readConfig(bench, 'pve2', 'qemu-server'), /tank:vm-110-cloudinit[^]*^scsi0: tank:/m)

    await deployUntilIdle(bench, before)
    assert.not.match(readConfig(bench, 'pve1', 'qemu-server'), /tank:|\[PENDING\]/)
    assert.equal(readVolumes(bench, 'pve1'), data)
  })
})

test('the run after a killed one gives the VM its cloud-init drive again, with the same commit or a revert', () => {
  const [before, after] = [renderLab('vm', 'pve1', { storage: 'thin' }), renderLab('vm', 'pve2', { storage: 'tank' })]
  return withDeployed(before, async (bench) => {
    for (const [lab, node] of [
      [before, 'pve1'],
      [after, 'pve2'],
    ] as const) {
      const [, slot = ''] = /^(\w+): thin:vm-110-cloudinit/m.exec(readConfig(bench, 'pve1', 'qemu-server')) ?? []
      const ejected = readConfig(bench, 'pve1', 'qemu-server').replace('thin:vm-110-cloudinit', 'none')
      writeFileSync(configPath(bench, 'pve1', 'qemu-server'), ejected)
      mkdirSync(hostFilePath(bench, 'pve1', 'etc/pve/quorate/relocations'), { recursive: true })
      writeFileSync(hostFilePath(bench, 'pve1', 'etc/pve/quorate/relocations/110'), `move - ${slot}\n`)

      await deployUntilIdle(bench, lab)
      assert.match(readConfig(bench, node, 'qemu-server'), 'vm-110-cloudinit')
    }
  })
})

test('a move that Proxmox VE cannot make is refused before the guest is touched', async () => {
  const assertBlocked = async (bench: TestBench, lab: LabRendering, words: readonly string[]) => {
    assertFailure((await bench.deploy(lab, request)).failure, 'guest-migration-blocked', words)
    assert.not(existsSync(hostFilePath(bench, 'pve1', 'run/sim/tasks')))
  }
  const mounts = (name?: string) => ({ '/srv': { disk: '2GiB', storage: name } })

  await withDeployed(renderLab('lxc', 'pve1', { storage: 'thin', mounts: mounts() }), async (bench) => {
    await assertBlocked(bench, renderLab('lxc', 'pve2', { storage: 'tank', mounts: mounts() }), ['lvmthin', 'zfspool'])
    await assertBlocked(bench, renderLab('lxc', 'pve2', { storage: 'files', mounts: mounts('media') }), ['only one'])

    mkdirSync(hostFilePath(bench, 'pve1', 'etc/pve/ha'), { recursive: true })
    writeFileSync(hostFilePath(bench, 'pve1', 'etc/pve/ha/resources.cfg'), 'ct: 110\n\tstate started\n')
    await assertBlocked(bench, renderLab('lxc', 'pve2', { storage: 'files', mounts: mounts() }), ['HA cannot'])
  })

  await withDeployed(renderLab('vm', 'pve1', { storage: 'thin' }), async (bench) => {
    stopGuest(bench, 'pve1')
    await assertBlocked(bench, renderLab('vm', 'pve2', { storage: 'tank' }), ['only while it is running'])
    await deployUntilIdle(bench, renderLab('vm', 'pve2', { storage: 'files' }))
    assert.match(readConfig(bench, 'pve2', 'qemu-server'), /^scsi0: files:/m)
  })
})

test('a container that must not restart keeps its disks, and the command to move it names the storage', () =>
  withDeployed(renderLab('lxc', 'pve1', { storage: 'thin', mounts: { '/srv': { disk: '2GiB' } } }), async (bench) => {
    const held = { ...request, postponeRestarts: true, apply: false }
    const lab = (name?: string) =>
      renderLab('lxc', 'pve2', { storage: 'files', mounts: { '/srv': { disk: '2GiB', storage: name } } })

    assert.match((await bench.deploy(lab(), held)).warnings?.join() ?? '', '--target-storage thin:files')
    assertFailure((await bench.deploy(lab('files'), held)).failure, 'hardware-conflict')
  }))

test.run()
