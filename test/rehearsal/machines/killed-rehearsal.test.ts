import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { removeRehearsalSandbox, createRehearsalSandbox } from '../../../scripts/lib/rehearsal/machines/sandbox.ts'
import { withLabRepository, rehearsalLeftovers, runningMachines, startRehearsal, twinTest } from './rehearse.ts'

twinTest('a killed rehearsal leaves no running machine, and the next rehearsal removes its other leftovers', () =>
  withLabRepository('test/labs/trio', [], async (folder) => {
    const child = startRehearsal(folder)
    child.stdout.resume()
    await new Promise<void>((resolve) => {
      child.stderr.on('data', (chunk: Buffer) => {
        // Another test may have left a cached base.
        if (/deploying the base|starting from the cached base/.test(chunk.toString())) resolve()
      })
      child.once('close', () => resolve())
    })
    assert.ok(runningMachines(child.pid).length > 0, 'machines were up')
    const gone = new Promise((resolve) => void child.once('close', resolve))
    child.kill('SIGKILL')
    await gone
    const until = Date.now() + 20_000
    while (runningMachines(child.pid).length > 0 && Date.now() < until)
      await new Promise((resolve) => void setTimeout(resolve, 100))
    assert.equal(runningMachines(child.pid), [])
    // Leftovers other than machines are removed when the next sandbox is created, which another test may already have
    // done.
    await removeRehearsalSandbox(await createRehearsalSandbox(join(folder, 'lab')))
    assert.equal(rehearsalLeftovers(), [])
  }),
)

test.run()
