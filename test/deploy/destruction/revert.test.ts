/** The way back from a destruction, on simulated hosts. */
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { proxmoxFile, shopFile, wikiConfig } from '../../procedures/restore/recovery-bench.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { destroyWiki, withUsedGuests, withWiki, type DestructionBench } from './bench.ts'

async function destroy(bench: DestructionBench, keys: object = {}) {
  await bench.commit(destroyWiki(keys))
  await bench.assertDeployed()
  assert.equal([bench.read('pve1', wikiConfig), bench.readVolumes()], ['', []])
}

test('a revert restores the final backup of a container, with its MAC address, pool, permissions and jobs', () =>
  withUsedGuests(async (bench) => {
    bench.sh(
      'pve1',
      "printf '\\nvzdump: mine\\n\\tschedule daily\\n\\tstorage safe\\n\\tvmid 110,120\\n' >>etc/pve/jobs.cfg",
    )
    const before = bench.describeWiki()
    assert.equal([before.macs.length, before.access.length, before.jobs], [1, 2, 2])
    const [older = ''] = bench.list('pve1', 'run/backups')

    await destroy(bench)
    assert.equal(bench.describeWiki(), { data: [], macs: [], access: [], jobs: 0 })
    assert.equal(bench.listProtected(), [bench.readRecord()?.backup?.replace(':backup/', '.')])
    await bench.assertIdle()

    // The newest backup is not the final one.
    bench.sh('pve1', `touch -d tomorrow run/backups/${older}`)
    await bench.commit(withWiki())
    await bench.assertDeployed()
    assert.equal([bench.describeWiki(), bench.isRunning()], [before, true])
    await bench.assertIdle()

    bench.sh('pve1', 'for volume in run/volumes/*; do printf again >>"$volume"; done')
    const later = bench.describeWiki()
    await destroy(bench)
    await bench.commit({ 'guests/wiki.yaml': null })
    await bench.assertDeployed()
    await bench.commit(withWiki())
    await bench.assertDeployed()
    assert.equal([bench.describeWiki(), bench.listProtected().length], [later, 2])
  }))

test('a VM with HA and a replica is destroyed with both, and returns with both', () =>
  withUsedGuests(async (bench) => {
    const bin = join(bench.folders.hosts, '.lab/bin')
    const storage = { ...JSON.parse(proxmoxFile()).storage, fast: { zfspool: 'fast', content: ['images', 'rootdir'] } }
    bench.sh('pve2', "sed -i 's/^dir: fast/zfspool: fast/; s,path /mnt/fast,pool fast,' etc/pve/storage.cfg")
    await bench.commit({ 'services/proxmox.yaml': proxmoxFile({ storage }) })
    cpSync(join(bin, 'ha-manager.sh'), join(bin, 'ha-manager'))
    bench.sh(
      'pve2',
      "ha-manager add vm:120 --max_restart 3; printf 'local: 120-0\\n\\ttarget pve1\\n' >etc/pve/replication.cfg",
    )
    bench.sh('pve2', 'pvesr schedule-now 120-0')
    const data = bench.readVolumes('pve2')
    const readJobs = () => ['ha/resources.cfg', 'replication.cfg'].map((name) => bench.read('pve2', `etc/pve/${name}`))
    const hasReplica = () => bench.list('pve1', 'run/volumes').some((name) => name.includes('-120-'))
    assert.ok(hasReplica())

    await bench.commit({ 'guests/shop.yaml': shopFile({ destroy: 'shop' }) })
    await bench.assertDeployed()
    assert.equal([bench.readVolumes('pve2'), hasReplica(), readJobs().join('').trim()], [[], false, ''])

    await bench.commit({ 'guests/shop.yaml': shopFile() })
    await bench.assertDeployed()
    assert.equal([bench.readVolumes('pve2'), bench.isRunning(120, 'pve2')], [data, true])
    assert.match(readJobs()[0]!, /^vm: 120\n\tmax_restart 3\n\tstate started\n/)
    assert.match(readJobs()[1]!, /local: 120-0\n[^]*target pve1\n/)
    await bench.assertIdle()
  }))

test('a revert is refused while the final backup is gone, or the VMID or the address is taken', () =>
  withUsedGuests(async (bench) => {
    const before = bench.describeWiki()
    await destroy(bench)
    await bench.commit(withWiki())
    const [final = ''] = bench.listProtected()
    const assertRefusal = async (...[code, data]: [Parameters<typeof assertFailure>[1], string[]]) => {
      const { exit, failure } = await bench.deploy()
      assertFailure(failure, code, data)
      assert.equal([exit, bench.readVolumes(), bench.listJobVmids()], [4, [], '120'])
      return failure
    }

    bench.sh('pve1', `mv run/backups/${final} run/aside`)
    await assertRefusal('backup-not-found', [bench.readRecord()!.backup!])
    bench.sh('pve1', `mv run/aside run/backups/${final}`)

    bench.write('pve2', 'etc/pve/nodes/pve2/lxc/110.conf', 'hostname: stranger\n')
    assert.match((await assertRefusal('guest-conflict', ['stranger', 'pve2']))?.next ?? '', 'free VMID 110')
    bench.sh('pve2', 'rm etc/pve/nodes/pve2/lxc/110.conf')

    bench.write('pve1', 'run/sim/ip/spare', 'inet 192.0.2.110/32\n')
    await assertRefusal('address-in-use', ['192.0.2.110'])
    bench.sh('pve1', 'rm run/sim/ip/spare')

    await bench.assertDeployed()
    assert.equal(bench.describeWiki(), before)
  }))

test('a restore that has failed halfway is continued by the next deployment', () =>
  withUsedGuests(async (bench) => {
    const before = bench.describeWiki()
    await destroy(bench)
    await bench.commit(withWiki())
    bench.write('pve1', 'run/sim/fails-to-restore', 'no space left')
    assert.match((await bench.deploy()).failure?.now ?? '', 'its final backup is intact')

    bench.sh('pve1', 'rm run/sim/fails-to-restore')
    await bench.assertDeployed()
    assert.equal(bench.describeWiki(), before)
  }))

test('after finalBackup: false, no backup is made, and a revert creates an empty guest', () =>
  withUsedGuests(async (bench) => {
    const backups = bench.list('pve1', 'run/backups')
    const shopData = bench.readVolumes('pve2')
    await bench.commit({
      ...destroyWiki({ finalBackup: false }),
      'guests/shop.yaml': shopFile({ after: [], destroy: 'shop' }),
    })
    await bench.assertDeployed()
    assert.equal([bench.readVolumes(), bench.list('pve1', 'run/backups')], [[], backups])

    await bench.commit(withWiki())
    await bench.assertDeployed()
    assert.is(bench.readVolumes().length, 2)
    assert.not.match(bench.readVolumes().join(), 'written-later')
    assert.equal(bench.readVolumes('pve2'), shopData, 'the waiver covers no other guest')
    await bench.assertIdle()

    await bench.loseWiki()
    assertFailure((await bench.deploy()).failure, 'guest-missing', ['wiki'])
  }))

test('with a new VMID, a destroyed guest starts empty, and its old VMID is refused to other guests', () =>
  withUsedGuests(async (bench) => {
    await bench.commit({ 'guests/shop.yaml': shopFile({ destroy: 'shop' }) })
    await bench.assertDeployed()
    await bench.commit({ 'guests/shop.yaml': shopFile({ vmid: 121 }) })
    await bench.assertDeployed()
    assert.match(bench.read('pve2', 'etc/pve/nodes/pve2/qemu-server/121.conf'), /name: shop\n/)
    assert.not.match(bench.readVolumes('pve2').join(), 'written-later')

    await bench.commit({ 'guests/blog.yaml': shopFile({ addresses: { public: '192.0.2.130' } }) })
    const { refusals = [] } = await bench.deploy({ acceptLoss: ['backups@120'] })
    assertFailure(refusals[0], 'guest-conflict', ['blog', 'safe:backup/'])
    assert.equal([bench.readVolumes('pve2').length, bench.listProtected('pve2').length], [1, 1])
  }))

test.run()
