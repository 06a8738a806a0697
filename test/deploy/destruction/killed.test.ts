/** The deployer is killed after each changing call of a destruction, and of its revert. On simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import type { LabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { runDeployer } from '../../deployment/histories/run-deployer.ts'
import { isLeased, pendingTimers } from '../../deployment/host-inventory.ts'
import { wikiConfig } from '../../procedures/restore/recovery-bench.ts'
import { destroyWiki, withUsedGuests, withWiki, type DestructionBench } from './bench.ts'

/** Returns false if the run has fewer calls. Afterwards, the lease has expired and the rollback timers have fired. */
async function killAfter(bench: DestructionBench, nth: number): Promise<boolean> {
  const { outcome } = await runDeployer(bench, {}, { how: 'killed', nth, when: 'before' })
  const isBusy = (node: string) =>
    isLeased(bench.hosts.folder(node)) ||
    pendingTimers(bench.hosts.folder(node)).some((timer) => !timer.includes('quorate-start'))
  while (['pve1', 'pve2'].some(isBusy)) await bench.hosts.clock.sleep(10_000)
  return outcome === null
}

/** Runs the story for one call after another, until it returns false. */
async function forEachCall(story: (bench: DestructionBench, nth: number) => Promise<boolean>): Promise<void> {
  const results: boolean[] = []
  while (results.at(-1) !== false) {
    const nth = results.length + 1
    await withUsedGuests(async (bench) => void results.push(await story(bench, nth))).catch((error: Error) =>
      assert.unreachable(`killed after call ${nth}: ${error.message}`),
    )
  }
  assert.ok(results.length > 8, `only ${results.length} calls`)
}

async function assertRevertBringsBack(bench: DestructionBench, before: unknown): Promise<void> {
  await bench.commit(withWiki())
  await bench.assertDeployed()
  assert.equal([bench.describeWiki(), bench.isRunning(), bench.list('pve1', 'run/sim/timers')], [before, true, []])
  await bench.assertIdle()
}

test('the next run finishes a killed destruction, with the data that the guest wrote meanwhile', () =>
  forEachCall(async (bench, nth) => {
    const before = bench.describeWiki()
    await bench.commit(destroyWiki())
    const wasKilled = await killAfter(bench, nth)

    if (bench.read('pve1', wikiConfig) !== '') {
      if (!bench.isRunning()) bench.sh('pve1', 'pct start 110')
      bench.sh('pve1', 'for volume in run/volumes/*; do printf meanwhile >>"$volume"; done')
      before.data = bench.readVolumes()
    }
    await bench.assertDeployed()
    assert.equal([bench.read('pve1', wikiConfig), bench.readVolumes()], ['', []])
    await assertRevertBringsBack(bench, before)
    return wasKilled
  }))

test('status shows a killed destruction, and a revert brings the guest back', () =>
  forEachCall(async (bench, nth) => {
    const before = bench.describeWiki()
    await bench.commit(destroyWiki())
    const wasKilled = await killAfter(bench, nth)

    const { document } = await bench.run<Parameters<typeof runStatusCommand>[0], LabDriftStatus>(runStatusCommand, {
      host: [],
    })
    const isListed = document.openWork?.some(({ kind }) => kind === 'destruction') === true
    assert.is(isListed, ['stopping', 'removing'].includes(bench.readRecord()?.state ?? ''))
    await assertRevertBringsBack(bench, before)
    return wasKilled
  }))

test('the next run finishes a killed revert, also if the guest is to be destroyed again', () =>
  forEachCall(async (bench, nth) => {
    const before = bench.describeWiki()
    await bench.commit(destroyWiki())
    await bench.assertDeployed()
    await bench.commit(withWiki())
    const wasKilled = await killAfter(bench, nth)

    if (nth % 2 === 0) {
      await bench.commit(destroyWiki())
      await bench.assertDeployed()
      assert.equal(bench.readVolumes(), [])
    }
    await assertRevertBringsBack(bench, before)
    return wasKilled
  }))

test.run()
