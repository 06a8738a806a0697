/** Nothing undoes a confirmed update by itself. On the test double of Docker. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { countsAsDeployed } from '../../scripts/lib/engine/outcome.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { withDeployedApps } from './labs/app-lab.ts'
import { composeOnEdge, hasMark, listRunning, renderApps } from './labs/many-apps.ts'
import { runOnSimulatedHost, setImageTraits } from './simulated-docker.ts'

test('a rollback that leaves the application unhealthy stops the run, and undoes everything but the updates', () => {
  const note = (text: string) => ({ 'apps/alarm/note.txt': text })
  const old = renderApps({ alarm: '1', books: '1', mail: '1', wiki: '1' }, note('old\n'))
  return withDeployedApps(old, async (bench, folder) => {
    setImageTraits(folder, 'lab/mail:2', 'crashes')
    const outcome = await bench.deploy(renderApps({ alarm: '1', books: '2', mail: '2', wiki: '2' }, note('new\n')), {
      report(event) {
        if (event.kind !== 'reverted') return
        // A run that is killed during the rollback has left this behind.
        assert.ok(hasMark(folder))
        setImageTraits(folder, 'lab/mail:1', 'unhealthy')
      },
    })
    assert.equal([outcome.exit, outcome.leftOut, countsAsDeployed(outcome)], [4, undefined, false])
    assert.equal(
      outcome.steps.map((step) => step.outcome),
      ['reverted', 'confirmed', 'reverted', 'not-started'],
    )
    assert.match(outcome.failure!.now, 'the update of apps.books on docker stays')
    assert.equal(listRunning(folder), ['alarm:1', 'books:2', 'mail:1', 'wiki:1'])
    assert.is(readFileSync(join(folder, 'opt/alarm/note.txt'), 'utf8'), 'old\n')
    assert.not.ok(hasMark(folder))

    // The host knows that it has the update, so the revert is an update to the older image.
    setImageTraits(folder, 'lab/mail:1')
    const reverted = await expectSuccess(bench.deploy(old))
    assert.equal([reverted.steps.length, listRunning(folder)], [1, ['alarm:1', 'books:1', 'mail:1', 'wiki:1']])
  })
})

test('an update stays with the network that it needs if something has stopped working after the last step', () =>
  withDeployedApps(renderApps({ books: '1', mail: '1' }), async (bench, folder) => {
    const files = {
      'apps/edge/compose.yaml': composeOnEdge('lab/edge:1', { name: 'edge' }),
      'apps/books/compose.yaml': composeOnEdge('lab/books:2', { external: true }),
    }
    const next = renderApps({ books: '2', edge: '1', mail: '1', wiki: '1' }, files)
    const outcome = await bench.deploy(next, {
      report(event) {
        if (event.kind === 'phase' && event.phase === 'confirmed' && event.step === 1)
          runOnSimulatedHost(folder, ['docker', 'stop', 'mail-main-1'])
      },
    })
    assert.equal([outcome.exit, outcome.failure?.code], [4, 'stopped-working'])
    assert.equal(listRunning(folder), ['books:2', 'edge:1'])

    const corrected = await expectSuccess(bench.deploy(next))
    assert.is(corrected.steps.length, 1)
  }))

test('an update stays if the run is interrupted, and the next run leaves it alone', () =>
  withDeployedApps(renderApps({ books: '1', mail: '1' }), async (bench, folder) => {
    const stop = new AbortController()
    const updated = renderApps({ books: '2', mail: '2' })
    const outcome = await bench.deploy(updated, {
      interruption: stop.signal,
      report(event) {
        if (event.kind === 'phase' && event.phase === 'confirmed') stop.abort()
      },
    })
    assert.equal([outcome.exit, listRunning(folder)], [4, ['books:2', 'mail:1']])
    assert.match(outcome.failure!.now, 'the update of apps.books on docker stays')

    const next = await expectSuccess(bench.deploy(updated))
    assert.equal([next.steps.length, listRunning(folder)], [1, ['books:2', 'mail:2']])
  }))

test.run()
