/** Who depends on a storage, read by the real script from configurations in a temporary /etc/pve. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findStorageDependants } from '../../../scripts/lib/bundle/guests/storage-dependants.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { listRunningDependants, stopDependants } from '../../../scripts/lib/proxmox/guests/dependants.ts'
import { addLiveStorageUsers } from '../../../scripts/lib/proxmox/storage-users.ts'
import { listGuestsDownWithHost } from '../../../scripts/lib/procedures/upkeep/health-gates.ts'
import {
  listDependantsToStop,
  listMigrationDependants,
} from '../../../scripts/lib/procedures/upkeep/drain-dependants.ts'
import type { DowntimeRequest } from '../../../scripts/lib/procedures/upkeep/request.ts'
import { instantClock } from '../../deployment/labs/fake-cluster.ts'
import { formatStorages, renderGuestLab, storageLabFiles } from '../../deployment/labs/guest-lab.ts'
import { withTempFolder } from '../../tools/folders.ts'

type Files = Readonly<Record<string, string>>

const lab = renderGuestLab(storageLabFiles, {
  'guests/old.yaml': 'type: vm\nvmid: 150\nnode: pve2\nos: other\naddresses: { public: 192.0.2.150 }\n',
})
const nfs = (id: string, server: string) => `nfs: ${id}\n\texport /${id}\n\tpath /mnt/pve/${id}\n\tserver ${server}\n\n`
const storages = `${nfs('share', '192.0.2.100')}${nfs('media', '192.0.2.120')}`
const local = 'rootfs: local-zfs:subvol-1-disk-0\n'
/** Every disk has been moved off the shares. */
const cluster: Files = {
  '.version': '',
  'corosync.conf': 'totem {\n  cluster_name: c\n}\nnode {\n  name: pve1\n}\nnode {\n  name: pve2\n}\n',
  'storage.cfg': storages,
  ...Object.fromEntries([100, 120].map((vmid) => [`nodes/pve1/lxc/${vmid}.conf`, local])),
  ...Object.fromEntries([110, 130, 140].map((vmid) => [`nodes/pve2/lxc/${vmid}.conf`, local])),
}

async function read(nodes: Readonly<Record<string, Files>>, changing: readonly number[] = [], target = lab) {
  return await withTempFolder(async (folder) => {
    const asked: string[] = []
    for (const [node, files] of Object.entries(nodes))
      for (const [name, text] of Object.entries(files)) {
        const path = join(folder, node, 'etc/pve', name)
        mkdirSync(dirname(path), { recursive: true })
        writeFileSync(path, text)
      }
    const query = (node: string, [program = '', ...args]: readonly string[]) => {
      asked.push(node)
      const env = { PATH: process.env['PATH'], QUORATE_ROOT: join(folder, node) }
      const { status, stdout, stderr } = spawnSync(program, args, { env, encoding: 'utf8' })
      assert.not.match(stdout, 'hunter2')
      return Promise.resolve({ exit: status ?? 1, stdout, stderr })
    }
    return { asked, live: await addLiveStorageUsers({ query }, target, () => true, changing) }
  })
}

const list = (live: LabRendering, server = 'nas') => findStorageDependants(live, [server]).map(({ name }) => name)
const listWith = async (files: Files, server?: string) =>
  list((await read({ pve1: { ...cluster, ...files } })).live, server)

test('a guest depends on what is attached to it now, whatever the lab says, and one call reads a cluster', async () => {
  const { asked, live } = await read({ pve1: cluster })
  assert.equal([list(lab), list(live), asked], [['files', 'app', 'wiki'], [], ['pve1']])
  const more = {
    'storage.cfg': `${storages}dir: below\n\tpath /mnt/pve/share/dir\n`,
    'mapping/directory.cfg':
      'docs\n\tmap node=pve1,path=/srv\n\tmap node=pve2,path=/mnt/pve/share/docs\n\nown\n\tmap node=pve2,path=/srv\n',
  }
  for (const [line, isDependant] of [
    ['scsi3: share:150/vm-150-disk-1.qcow2,size=8G', true],
    ['virtio0: cache=none,file=share:150/vm-150-disk-1.raw', true],
    ['efidisk0: share:150/vm-150-disk-0.raw', true],
    ['ide2: share:iso/tools.iso,media=cdrom', true],
    ['sata0: /mnt/pve/share/disk.img', true],
    ['scsi0: below:150/vm-150-disk-0.raw', true],
    ['virtiofs0: docs,cache=never', true],
    ['lxc.mount.entry: /mnt/pve/share srv none bind 0 0', true],
    ['mp0: //mnt/pve//share/my films/,mp=/my films', true],
    ['virtiofs0: own', false],
    ['sata0: /mnt/pve/shared/disk.img', false],
    ['unused0: share:150/vm-150-disk-0.raw', false],
    ['#scsi0: share:hunter2\ncipassword: hunter2', false],
    ['[before]\nscsi0: share:150/vm-150-disk-0.raw', false],
    ['[PENDING]\nsata1: share:150/vm-150-disk-0.raw', false],
    ['scsi0: share:150/base-150-disk-0.raw\ntemplate: 1', false],
  ] as const) {
    const found = await listWith({ ...more, 'nodes/pve2/qemu-server/150.conf': `${line}\n` })
    assert.equal(found, isDependant ? ['old'] : [], line)
  }
})

test('guests and storages that the lab does not name count, and a server starts before the guests on it', async () => {
  const files = {
    'storage.cfg': `${storages}iscsi: san\n\tportal 192.0.2.77:3260\n\nlvm: thick\n\tbase san:0.0.0.scsi-1\n`,
    'nodes/pve2/lxc/900.conf': 'net0: name=eth0,ip=192.0.2.77/24\nrootfs: share:900/vm-900-disk-0.raw\n',
    'nodes/pve2/lxc/140.conf': 'rootfs: thick:vm-140-disk-0\n',
  }
  assert.equal([await listWith(files), await listWith(files, '900')], [['900', 'blog'], ['blog']])
})

test('a guest goes down with the node of a storage server that the lab does not name', async () => {
  const files = {
    'storage.cfg': nfs('spare', '192.0.2.77'),
    'nodes/pve1/lxc/900.conf': 'net0: name=eth0,ip=192.0.2.77/24\n',
    'nodes/pve2/lxc/140.conf': 'rootfs: spare:140/a.raw\n',
  }
  const { live } = await read({ pve1: { ...cluster, ...files } })
  assert.equal(listGuestsDownWithHost(live, { nas: 'pve1', blog: 'pve2' }, 'pve1'), ['nas', 'blog'])
})

test('a node serves a storage also at an address that quorate does not connect to', async () => {
  const target = renderGuestLab(storageLabFiles, {
    'networks.yaml':
      'public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\nsan: { carrier: physical, subnets: [10.9.0.0/24] }\n',
    'nodes/pve2.yaml':
      'id: 2\naddresses: { public: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 }, san: { port: eno2, address: 10.9.0.2 } }\n',
    'services/proxmox.yaml': formatStorages('10.9.0.2'),
  })
  const files = { 'storage.cfg': nfs('share', '10.9.0.2'), 'nodes/pve2/lxc/140.conf': 'rootfs: share:140/a.raw\n' }
  assert.equal(list((await read({ pve1: { ...cluster, ...files } }, [], target)).live, 'pve2'), ['blog'])
})

test('the lab speaks for a guest that no node has, and for the disks that the run may add', async () => {
  const withoutWiki = Object.fromEntries(Object.entries(cluster).filter(([path]) => !path.includes('110')))
  assert.equal(list((await read({ pve1: withoutWiki })).live), ['wiki'])
  assert.equal(list((await read({ pve1: cluster }, [120])).live), ['files'])
})

test('another member answers for a node without /etc/pve, but nothing is assumed if none does', async () => {
  assert.equal(list((await read({ pve2: cluster })).live), [])
  assert.match(await read({}).then(() => 'no error', String), "reading the guests' configuration")
})

test('a dependant on another standalone node is stopped there, although its VMID is taken twice', async () => {
  const { live } = await read({
    pve1: {
      '.version': '',
      'storage.cfg': storages,
      'nodes/pve1/lxc/100.conf': local,
      'nodes/pve1/lxc/120.conf': local,
    },
    pve2: {
      '.version': '',
      'storage.cfg': storages,
      'nodes/pve2/lxc/110.conf': local,
      'nodes/pve2/lxc/100.conf': 'rootfs: share:100/a.raw\n',
    },
  })
  const calls: string[] = []
  const reply = (stdout: string) => Promise.resolve({ exit: 0, stdout, stderr: '' })
  const commands = {
    query: (node: string, [program]: readonly string[]) =>
      reply(
        program === 'pct'
          ? `status: ${calls.length === 0 ? 'running' : 'stopped'}`
          : JSON.stringify([{ vmid: 100, type: 'lxc', node, status: 'running' }]),
      ),
    run: (node: string, args: readonly string[]) => reply(String(calls.push(`${node}: ${args.join(' ')}`))),
  }
  const tools = { commands, clock: instantClock(2000), reportProgress: () => {} }
  const dependants = await listRunningDependants(tools, 'pve1', live, ['nas'])
  assert.equal(dependants, [{ name: '100@pve2', vmid: 100, storages: ['share'], isHa: false, node: 'pve2' }])
  await stopDependants(tools, 'pve1', dependants)
  assert.equal(calls, ['pve2: pvesh create /nodes/pve2/stopall --force-stop 0 --vms 100'])
})

test('the guests of a lab without services/proxmox.yaml keep their names', async () => {
  const guest = (vmid: number, node: string) =>
    `type: lxc\nvmid: ${vmid}\nnode: ${node}\naddresses: { public: 192.0.2.${vmid} }\n`
  const target = renderGuestLab({
    'services/proxmox.yaml': null,
    'guests/nas.yaml': guest(100, 'pve1'),
    'guests/wiki.yaml': guest(110, 'pve2'),
  })
  const { live } = await read(
    { pve1: { ...cluster, 'nodes/pve2/lxc/110.conf': 'rootfs: share:110/a.raw\n' } },
    [],
    target,
  )
  assert.equal(
    [list(live), listMigrationDependants({ target: live }, { type: 'lxc', vmid: 100 })],
    [['wiki'], ['wiki']],
  )
})

test('a guest is not taken for the storage server that has its VMID on another standalone node', async () => {
  const standalone = { '.version': '', 'storage.cfg': storages }
  const { live } = await read({
    pve1: { ...standalone, 'nodes/pve1/lxc/100.conf': local, 'nodes/pve1/lxc/120.conf': 'rootfs: share:120/a.raw\n' },
    pve2: { ...standalone, 'nodes/pve2/lxc/100.conf': local },
  })
  const guests = JSON.stringify([{ vmid: 120, type: 'lxc', node: 'pve1', status: 'running' }])
  const query = (_node: string, [program]: readonly string[]) =>
    Promise.resolve({ exit: 0, stdout: program === 'pct' ? 'status: running' : guests, stderr: '' })
  const request = { lab: live, target: live, without: [], commands: { query }, clock: instantClock(2000) }
  const listStopped = async (node: string) =>
    (await listDependantsToStop(request as unknown as DowntimeRequest, node, [100], [])).map(({ name }) => name)
  assert.equal([await listStopped('pve1'), await listStopped('pve2')], [['files'], []])
})

test.run()
