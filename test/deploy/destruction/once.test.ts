/** A destruction happens once, and only in a deployment of the newest commit. On simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import type { LabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { assertContract } from '../../contracts/contract.ts'
import { maintenanceRecord } from '../../procedures/maintenance/record.ts'
import { assertRecovered, shopFile, wikiConfig } from '../../procedures/restore/recovery-bench.ts'
import { destroyWiki, withUsedGuests, withWiki } from './bench.ts'

test('a guest that was restored by hand stays, and removing the key takes it back as it is', () =>
  withUsedGuests(async (bench) => {
    await bench.commit(destroyWiki())
    await bench.assertDeployed()
    bench.sh('pve1', `pct restore 110 ${bench.readRecord()?.backup} --rootfs fast:8 --mp0 fast:2,mp=/srv,backup=1`)
    bench.sh('pve1', 'pct start 110; for volume in run/volumes/*; do printf by-hand >>"$volume"; done')
    const data = bench.readVolumes()

    assert.match((await bench.assertDeployed()).warnings?.join() ?? '', 'VMID 110 was destroyed once')
    await bench.commit(withWiki())
    await bench.assertDeployed()
    assert.equal([bench.readVolumes(), bench.isRunning()], [data, true])
  }))

test('deleting only the file, --at an older commit, --only and restore destroy nothing', () =>
  withUsedGuests(async (bench) => {
    const data = bench.readVolumes()
    const assertUntouched = () => assert.equal([bench.readVolumes(), bench.isRunning()], [data, true])
    await bench.commit(destroyWiki())
    const older = bench.head()
    await bench.commit({ 'guests/wiki.yaml': null })
    await bench.assertDeployed()
    assertUntouched()

    assert.match((await bench.assertDeployed({ at: older })).warnings?.join() ?? '', 'wiki is not destroyed yet')
    assertUntouched()

    await bench.commit(destroyWiki())
    assert.match((await bench.assertDeployed({ only: ['pve1'] })).warnings?.join() ?? '', '--only')
    bench.sh('pve2', 'qm stop 120; qm destroy 120')
    assertRecovered(await bench.restore({ positionals: ['shop'] }), ['shop restored'])
    assertUntouched()

    await bench.assertDeployed()
    assert.is(bench.read('pve1', wikiConfig), '')
  }))

test('no guest is destroyed or restored on a node in maintenance', () =>
  withUsedGuests(async (bench) => {
    const setMaintenance = (text: string | null) => {
      for (const node of ['pve1', 'pve2'])
        if (text === null) bench.sh(node, 'rm var/lib/quorate/maintenance')
        else bench.write(node, 'var/lib/quorate/maintenance', text)
    }
    const record = JSON.stringify({ ...maintenanceRecord, node: 'pve2' })
    const data = bench.readVolumes('pve2')
    await bench.commit({ 'guests/shop.yaml': shopFile({ destroy: 'shop' }) })
    setMaintenance(record)
    await bench.deploy()
    assert.equal([bench.readVolumes('pve2'), bench.readRecord(120)], [data, null])

    setMaintenance(null)
    await bench.assertDeployed()
    await bench.commit({ 'guests/shop.yaml': shopFile() })
    setMaintenance(record)
    await bench.deploy()
    assert.equal(bench.readVolumes('pve2'), [])

    setMaintenance(null)
    await bench.assertDeployed()
    assert.equal(bench.readVolumes('pve2'), data)
  }))

test('status lists a final backup with its size, also after the file is deleted, until it is released', () =>
  withUsedGuests(async (bench) => {
    const listFinalBackups = async () => {
      const { document } = await bench.run<Parameters<typeof runStatusCommand>[0], LabDriftStatus>(runStatusCommand, {
        host: [],
      })
      assertContract('status', document)
      return document.finalBackups ?? []
    }
    await bench.commit(destroyWiki())
    await bench.assertDeployed()
    await bench.commit({ 'guests/wiki.yaml': null })
    await bench.assertDeployed()

    const [{ guest, volume, sizeBytes, isNeededForRevert, release } = {}] = await listFinalBackups()
    assert.equal([guest, volume, isNeededForRevert], ['wiki', bench.readRecord()?.backup, true])
    assert.ok(Number(sizeBytes) > 0)
    bench.sh(release!.node, release!.command)
    assert.equal(await listFinalBackups(), [])
  }))

test.run()
