/** Follows the advice of refusals on simulated hosts. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { FailureError } from '../../scripts/lib/failure.ts'
import { runStatusCommand } from '../../scripts/commands/status.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { startDeployedBench } from './bench.ts'
import { withQuorumGroups } from './labs/ha-lab.ts'
import { renderSmallLab, webRenderer } from './labs/small-lab.ts'
import { shopFile, wikiConfig, wikiFile, withBackedUpLab } from '../procedures/restore/recovery-bench.ts'

test('without disarm-ha, a long step runs once the HA services have been stopped', async () => {
  const render = (body: string) => withQuorumGroups(renderSmallLab({ body }), 30)
  const bench = await startDeployedBench(render('one'), 40, [webRenderer])
  const setLrmState = (state: string) =>
    writeFileSync(
      join(bench.lab.folder('n1'), '../.lab/bin/ha-manager'),
      `#!/bin/sh\necho 'quorum OK'\necho 'lrm n1 (${state}, Mon Nov 23 00:00:00 2026)'\n`,
      { mode: 0o755 },
    )
  try {
    setLrmState('active')
    const { failure } = await bench.deploy(render('two'))
    assertFailure(failure, 'step-too-long')
    assert.match(failure?.next ?? '', /^run "systemctl stop pve-ha-lrm".*stop pve-ha-crm/)
    setLrmState('old timestamp - dead?')
    for (const host of ['n1', 'n2', 'n3']) {
      const folder = join(bench.lab.folder(host), 'etc/pve/nodes/n1')
      mkdirSync(folder, { recursive: true })
      writeFileSync(join(folder, 'lrm_status'), '{"mode":"restart","timestamp":1}')
    }
    assert.is((await bench.deploy(render('two'))).failure, null)
  } finally {
    await bench.close()
  }
})

test("a conflict shows the lab's current value, and does not suggest quorate pull", () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve1', 'pct set 110 --memory 2048')
    assert.match((await bench.deploy()).failure?.next ?? '', 'quorate pull')
    await bench.commit({ 'guests/wiki.yaml': wikiFile({ memory: '4GiB' }) })
    const { what, next } = (await bench.deploy()).failure!
    assert.match(what, 'memory is 2GiB, the lab says 4GiB')
    assert.not.match(next, 'quorate pull')
    assert.is((await bench.deploy({ override: next.match(/(?<=--override )\S+/g) ?? [] })).failure, null)
    assert.match(bench.read('pve1', wikiConfig), 'memory: 4096')
  }))

test('if one of two nodes is down, neither restore nor rebuild suggests --without', () =>
  withBackedUpLab(async (bench) => {
    await bench.hosts.node('pve2').kill()
    const readAdvice = (run: Promise<unknown>) =>
      run.then(
        () => '',
        (error: FailureError) => error.failure.next,
      )
    assert.match(await readAdvice(bench.restore({ apply: false })), /reachable; then run again$/)
    assert.match(await readAdvice(bench.rebuild({ apply: false })), /reachable; then run again$/)
  }))

test('if the deployment inside restore is refused, the advice names the command that takes the suggested option', () =>
  withBackedUpLab(async (bench) => {
    await bench.loseWiki()
    bench.sh('wiki', 'rm -r ./var/lib/quorate; echo "192.0.2.9 old" >./etc/hosts')
    assert.match((await bench.restore()).printed, /--adopt[^]*run "quorate deploy --apply" with any option/)
    assert.is((await bench.deploy({ adopt: true })).failure, null)
    assert.is(bench.listJobVmids(), '110,120')
    await bench.assertIdle()
  }))

test('status suggests destroying a removed guest, but not a renamed one', () =>
  withBackedUpLab(async (bench) => {
    const readStatus = async () => JSON.stringify((await bench.run(runStatusCommand, { host: [] })).document)
    await bench.commit({ 'guests/shop.yaml': null, 'guests/store.yaml': shopFile() })
    assert.not.match(await readStatus(), 'qm destroy 120')
    await bench.commit({ 'guests/store.yaml': null })
    assert.match(await readStatus(), 'qm destroy 120')
  }))

test.run()
