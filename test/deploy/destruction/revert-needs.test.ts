/** More reverts that find the lab or the guest changed, and records that must not outlast their work. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { notesFile } from '../../hosts/state/released-records.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { deploySmallLab, storagesFile } from './small-lab.ts'

const storages = { 'services/proxmox.yaml': storagesFile('safe', 'fast', 'bulk') }
const notes = (keys: object = {}) => ({ 'guests/notes.yaml': notesFile({ create: { storage: 'fast' }, ...keys }) })
const recordPath = 'etc/pve/quorate/destroyed/140'

const vm = (storage: string, keys: object = {}) => {
  const create = { image: 'local:import/a.qcow2', storage, disks: { scsi1: { disk: '2GiB', storage: 'bulk' } } }
  return { 'guests/notes.yaml': notesFile({ type: 'vm', os: 'other', create, ...keys }) }
}

test('a VM returns with a second disk that has grown, although the storage of its first is gone', () =>
  useAndClose(deploySmallLab({ ...storages, ...vm('fast') }), async (bench) => {
    bench.sh('pve1', 'qm disk resize 140 scsi1 3G')
    const readData = () => bench.readVolumes().filter((text) => text.includes('data of'))
    const data = readData()
    await bench.deployChange(vm('fast', { destroy: 'notes' }))
    await bench.deployChange({
      'guests/notes.yaml': null,
      'services/proxmox.yaml': storagesFile('safe', 'new', 'bulk'),
    })

    await bench.deployChange(vm('new'))
    const config = bench.read('pve1', 'etc/pve/nodes/pve1/qemu-server/140.conf')
    for (const disk of [/^scsi0: new:/m, /^scsi1: bulk:.*size=3G/m]) assert.match(config, disk)
    assert.ok(bench.isRunning(140) && readData().length > 0)
    assert.equal(
      readData(),
      data.filter((text) => !text.includes('cloudinit')),
    )
    await bench.assertIdle()
  }))

test('a guest returns with the folder that went with it, and a dry run shows that step', () => {
  const around = {
    'services/custom.yaml': 'share: { hosts: [pve1], files: [/srv/share/readme] }\n',
    'files/all/srv/share/readme': 'shared\n',
  }
  const keys = { create: { storage: 'fast', bindMounts: { '/share': { source: '/srv/share' } } } }

  return useAndClose(deploySmallLab({ ...storages, ...around, ...notes(keys) }), async (bench) => {
    const data = bench.readVolumes()
    const gone = { 'services/custom.yaml': null, 'files/all/srv/share/readme': null }
    await bench.deployChange({ ...gone, ...notes({ ...keys, destroy: 'notes' }) })
    bench.sh('pve1', 'rm -rf srv/share')

    const { unchecked, steps } = await bench.deployChange({ ...around, ...notes(keys) }, { apply: false })
    assert.ok(steps.length > 0 && unchecked?.some((note) => note.includes('restore of notes')))
    assert.equal(bench.readVolumes(), [])

    const { warnings = [] } = await bench.deployChange({})
    assert.equal([bench.readVolumes(), bench.isRunning(140), warnings], [data, true, []])
    await bench.assertIdle()
  })
})

test('a guest is restored after the step that adds its bridge', () => {
  const { 'networks.yaml': networks, 'nodes/pve1.yaml': node } = guestLabFiles
  const withBridge = {
    'networks.yaml': `${networks}back: { carrier: physical, subnets: [198.51.100.0/24], bridge: vmbr1 }\n`,
    'nodes/pve1.yaml': node.replace('{ public', '{ back: { port: vmbr1, address: 198.51.100.11 }, public'),
    ...notes({ addresses: { public: '192.0.2.140', back: '198.51.100.140' } }),
  }

  const interfaces = { 'services/interfaces.yaml': 'hosts: [nodes]\n' }
  return useAndClose(deploySmallLab({ ...storages, ...interfaces, ...notes() }), async (bench) => {
    await bench.deployChange(notes({ destroy: 'notes' }))
    const { operations = [] } = await bench.deployChange(withBridge)
    const kinds = operations.map(({ kind }) => kind).filter((kind) => kind.includes('restore'))
    assert.equal([kinds, bench.isRunning(140)], [['prepare-restore', 'restore-guest'], true])
  })
})

test('a record of 0.3.0 brings a guest back into its job, although it has two backups of one day', () =>
  useAndClose(deploySmallLab({ ...storages, ...notes() }), async (bench) => {
    const data = bench.readVolumes()
    bench.sh('pve1', 'for _ in 1 2; do vzdump 140 --storage safe --remove 0; done')
    await bench.deployChange(notes({ destroy: 'notes' }))
    const { pruning: _pruning, ...released } = JSON.parse(bench.read('pve1', recordPath))
    bench.write('pve1', recordPath, `${JSON.stringify(released)}\n`)

    await bench.deployChange(notes())
    assert.equal([bench.readVolumes(), bench.listJobVmids()], [data, '140'])
  }))

test('a guest that returns into its first job keeps its data and its manual backup', () =>
  useAndClose(deploySmallLab({ ...storages, ...notes({ backup: false }) }), async (bench) => {
    const data = bench.readVolumes()
    bench.sh('pve1', 'vzdump 140 --storage safe')
    const [manual = ''] = bench.list('pve1', 'run/backups')
    await bench.deployChange(notes({ backup: false, destroy: 'notes' }))

    await bench.deployChange(notes({ backup: 'daily' }))
    assert.ok(bench.list('pve1', 'run/protected').includes(manual))
    assert.equal([bench.readVolumes(), bench.listJobVmids()], [data, '140'])
  }))

test('a new file gets a guest that has left the lab only with "existing"', () =>
  useAndClose(deploySmallLab({ ...storages, ...notes({ backup: false }) }), async (bench) => {
    const data = bench.readVolumes()
    const readName = () => /^hostname: (.*)/m.exec(bench.read('pve1', 'etc/pve/nodes/pve1/lxc/140.conf'))?.[1]
    await bench.deployChange({ 'guests/notes.yaml': null })

    await bench.commit({ 'guests/forum.yaml': notesFile() })
    assertFailure((await bench.deploy()).failure, 'guest-conflict', ['forum', 'notes'])
    assert.is(readName(), 'notes')

    await bench.deployChange({ 'guests/forum.yaml': notesFile({ create: { existing: true } }) })
    assert.equal([readName(), bench.readVolumes()], ['forum', data])
  }))

test.run()
