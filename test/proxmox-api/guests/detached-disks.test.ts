/** Disks that are changed by hand keep their data through `drift`'s advice, `pull`, a revert and `restore`, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseGuestConfig } from '../../../renderers/shared/formats/parse-guest-config.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { listSurvivingSharedDisks } from '../../../scripts/lib/deploy/restore/restore-volumes.ts'
import { runDriftCommand } from '../../../scripts/commands/drift.ts'
import { runPullCommand } from '../../../scripts/commands/pull.ts'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import { assertContract } from '../../contracts/contract.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import {
  assertRecovered,
  shopFile,
  wikiConfig,
  wikiFile,
  withBackedUpLab,
  type RecoveryBench,
} from '../../procedures/restore/recovery-bench.ts'

const shopConfig = 'etc/pve/nodes/pve2/qemu-server/120.conf'
const overrideWiki = { override: [`pve1:/${wikiConfig}`] }
const shopWith = (scsi1?: object, more: object = {}) => ({
  'guests/shop.yaml': shopFile({
    create: { image: 'local:import/a.qcow2', ...(scsi1 && { disks: { scsi1 } }) },
    ...more,
  }),
})
const assertDeployed = ({ failure }: DeployOutcome) => assert.is(failure, null, JSON.stringify(failure))

async function readDrift(bench: RecoveryBench) {
  const { exit, document } = await bench.run(runDriftCommand, { host: [] })
  assertContract('drift', document)
  return { exit, text: JSON.stringify(document) }
}

test('--override gives a detached disk its volume back, also while the detachment is pending', () =>
  withBackedUpLab(async (bench) => {
    const [config, volumes] = [bench.read('pve1', wikiConfig), bench.readVolumes()]
    for (const restart of ['', 'pct reboot 110']) {
      bench.sh('pve1', `pct set 110 --delete mp0; ${restart}`)
      const { failure } = await bench.deploy()
      assertFailure(failure, 'files-drifted')
      assert.match(failure?.next ?? '', /^to attach fast:vm-110-disk-1 again, .*without backups, copy/)
      const dryRun = await bench.deploy({ ...overrideWiki, apply: false })
      assert.match(JSON.stringify(dryRun.operations), 'attach fast:vm-110-disk-1 again as the disk at /srv')
      assert.not.match(dryRun.printed, 'with --override attaches')
      assertDeployed(await bench.deploy({ ...overrideWiki, reviewed: dryRun.rollout! }))
      assert.equal([bench.read('pve1', wikiConfig), bench.readVolumes()], [config, volumes])
    }
    await bench.assertIdle()
  }))

test('a run is refused if the disk that it has attached is still detached', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve1', 'pct set 110 --delete mp0')
    bench.write('pve1', 'run/sim/fails-to-set', 'timeout')
    assertFailure((await bench.deploy(overrideWiki)).failure, 'hardware-conflict', ['is still detached'])
  }))

test('without a record a detached disk is refused, the advice works, and the volumes are then recorded', () =>
  withBackedUpLab(async (bench) => {
    const volumes = bench.readVolumes()
    bench.sh('pve1', 'rm -r etc/pve/quorate/volumes; pct set 110 --delete mp0; pct reboot 110')
    assert.match((await readDrift(bench)).text, '"needsDecision":true')
    assert.equal(
      (await bench.deploy()).refusals?.map(({ code }) => code),
      ['hardware-conflict'],
    )
    const { failure } = await bench.deploy({ ...overrideWiki, adopt: true })
    assertFailure(failure, 'hardware-conflict', ['does not replace it with an empty one'])
    bench.sh('pve1', /pct set [^;]*/.exec(failure?.next ?? '')?.[0] ?? 'false')
    assert.is((await readDrift(bench)).exit, 0)
    assert.equal([(await bench.deploy()).steps, bench.readVolumes()], [[], volumes])
    assert.match(bench.read('pve1', 'etc/pve/quorate/volumes/110'), 'fast:vm-110-disk-1')
    await bench.assertIdle()
  }))

test('a disk that leaves the lab in a run that fails does not return empty', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve1', 'rm -r etc/pve/quorate/volumes; pct set 110 --delete mp0; pct reboot 110')
    await bench.commit({
      'guests/wiki.yaml': wikiFile({ create: {} }),
      'guests/shop.yaml': shopFile({ memory: '3GiB' }),
    })
    bench.write('pve2', 'run/sim/fails-to-set', 'timeout')
    assert.ok((await bench.deploy()).failure)
    assert.match(bench.read('pve1', 'etc/pve/quorate/volumes/110'), '"/srv":"unknown"')
    await bench.commit({ 'guests/wiki.yaml': wikiFile(), 'guests/shop.yaml': shopFile() })
    assertFailure((await bench.deploy({ apply: false })).failure, 'hardware-conflict', ['with an empty one'])
  }))

test('the volumes of a guest that leaves the lab are recorded for its return, and not for another guest', () =>
  withBackedUpLab(async (bench) => {
    await bench.commit(shopWith({ disk: '2GiB' }))
    assertDeployed(await bench.deploy())
    bench.sh('pve2', 'rm -r etc/pve/quorate/volumes; qm set 120 --delete scsi1')
    await bench.commit({ 'guests/shop.yaml': null })
    assertDeployed(await bench.deploy())
    await bench.commit(shopWith({ disk: '2GiB' }, { backup: false }))
    const adopt = () => bench.deploy({ adopt: true, apply: false })
    assertFailure((await adopt()).failure, 'hardware-conflict', ['with an empty one'])
    bench.write('pve2', shopConfig, bench.read('pve2', shopConfig).replace('BC:24:11', '02:00:00'))
    const { failure, operations } = await adopt()
    assert.equal([failure, operations?.some(({ kind }) => kind === 'record-volumes')], [null, true])
  }))

test('pull says that it takes a detached disk out of the lab', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve1', 'pct set 110 --delete mp0; pct reboot 110')
    const { document } = await bench.run(runPullCommand, { positionals: [], apply: false })
    assert.match(JSON.stringify(document), /fast:vm-110-disk-1\) is detached, and so not backed up; after this pull/)
  }))

test('a guest whose backup is older than one of its disks starts with --accept-incomplete, and gets that disk', () =>
  withBackedUpLab(async (bench) => {
    const mounts = { '/srv': { disk: '2GiB' }, '/new': { disk: '1GiB' } }
    await bench.commit({ 'guests/wiki.yaml': wikiFile({ create: { mounts } }) })
    assertDeployed(await bench.deploy())
    await bench.loseWiki()
    assert.match((await bench.restore()).printed, 'the disk at /new is not in the backup')
    assertRecovered(await bench.restore({ acceptIncomplete: ['wiki'] }), ['wiki restored'])
    assert.match(bench.read('pve1', wikiConfig), 'mp=/new')
    await bench.assertIdle()
  }))

test('a disk is no drift after a move, keeps its size despite a pending line, and returns with a revert', () =>
  withBackedUpLab(async (bench) => {
    await bench.commit(shopWith({ disk: '2GiB' }))
    assertDeployed(await bench.deploy())
    bench.sh('pve2', 'qm disk move 120 scsi1 local-lvm')
    assert.is((await readDrift(bench)).exit, 0)
    for (const disk of ['2GiB', '3GiB']) {
      await bench.commit(shopWith({ disk, options: { ssd: true } }))
      assertDeployed(await bench.deploy({ postponeRestarts: true }))
    }
    bench.sh('pve2', 'qm reboot 120')
    const attached = /^scsi1: local-lvm:vm-120-disk-0,.*size=3G,ssd=1$/m
    assert.match(bench.read('pve2', shopConfig), attached)
    const volumes = bench.readVolumes('pve2')
    bench.sh('pve2', 'qm set 120 --delete scsi1')
    for (const lab of [shopWith(), shopWith({ disk: '3GiB', options: { ssd: true } })]) {
      await bench.commit(lab)
      assertDeployed(await bench.deploy())
    }
    assert.match(bench.read('pve2', shopConfig), attached)
    assert.equal(bench.readVolumes('pve2'), volumes)
  }))

test("a volume that another guest uses is named before its owner migrates or is destroyed, and outlasts that guest's restore", () =>
  withBackedUpLab(async (bench) => {
    const shared = 'fast:vm-130-disk-0'
    const owner = (node: string) => ({
      'guests/files.yaml': JSON.stringify({
        type: 'lxc',
        vmid: 130,
        node,
        os: 'other',
        addresses: { public: '192.0.2.130' },
        create: { template: 'debian-13-standard' },
      }),
    })
    await bench.commit(owner('pve1'))
    assertDeployed(await bench.deploy())
    bench.sh('pve1', `pct set 110 --mp1 ${shared},mp=/shared,size=8G; rm run/backups/*; vzdump 110 --storage safe`)
    await bench.commit(owner('pve2'))
    assertFailure((await bench.deploy()).failure, 'guest-migration-blocked', [
      `guest 110 uses its local volume ${shared}`,
    ])
    await bench.commit({ 'guests/files.yaml': null, 'guests/wiki.yaml': wikiFile() })
    assert.match((await bench.deploy({ apply: false })).printed, `wiki uses the volume ${shared}, which is deleted if`)
    assert.match(
      JSON.stringify((await bench.run(runStatusCommand, { host: [] })).document),
      `"guest 110 uses the volume ${shared}`,
    )
    const volumes = bench.readVolumes()
    await bench.loseWiki()
    assert.equal((await bench.restore()).results, ['wiki restored'])
    assert.match(bench.read('pve1', wikiConfig), `mp1: ${shared},mp=/shared`)
    assert.equal(bench.readVolumes(), volumes)
  }))

test('a restore does not attach a volume whose owner was restored too, because its name may mean an empty disk', async () => {
  const { current } = parseGuestConfig('mp0: fast:subvol-130-disk-1,mp=/shared,size=8G\n')
  const listSurvivors = async (records: string) => {
    const query = (_node: string, [program, , path = '']: readonly string[]) => {
      const rows = path.endsWith('/content') ? [{ volid: 'fast:subvol-130-disk-1' }] : [{ storage: 'fast', active: 1 }]
      return Promise.resolve({ exit: 0, stdout: program === 'sh' ? records : JSON.stringify(rows), stderr: '' })
    }
    const guest = { name: 'wiki', node: 'pve1', tool: 'pct', vmid: 110, addresses: [] } as const
    return (await listSurvivingSharedDisks({ query }, guest, current, { state: 'stopped' })).map(({ key }) => key)
  }
  assert.equal(await listSurvivors(''), ['mp0'])
  assert.equal(await listSurvivors('\n==> quorate/recovery/130\n{"state":"done"}\n'), [])
})

test.run()
