/** A failed probe says what it expected and found, and suggests more time only if that could help. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Probe } from '../../renderers/renderer.ts'
import { isProbeFailureFinal } from '../../scripts/lib/hosts/probe-failure.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { useAndClose } from '../tools/closing.ts'
import { buildGitLabFiles, startGitLab } from '../deployment/labs/git-lab.ts'

function filesWithProbe(withinSeconds: number) {
  const probe = `{ title: the limit is 600, run: [sh, -c, 'echo 99'], stdout: '^600$', withinSeconds: ${withinSeconds} }`
  const item = `limit: { title: A limit, hosts: [nodes], layer: monitoring, files: [/etc/limit], probe: [${probe}] }\n`
  return buildGitLabFiles(['n1'], item, { 'nodes/etc/limit': `${withinSeconds}\n` })
}

test('the reason for a rollback has the expectation and the finding, and suggests time only for a probe that waits', () =>
  useAndClose(startGitLab(filesWithProbe(0)), async (lab) => {
    const reasonWith = async (withinSeconds: number) => {
      await lab.commit(filesWithProbe(withinSeconds))
      const { out, note } = await lab.deploy({ json: true })
      assert.is(note.match(/printed "99"/g)?.length, 1, note)
      return (JSON.parse(out) as DeployOutcome).failure?.what
    }
    const reason = 'expected "the limit is 600", but sh -c echo 99 printed "99", which does not match /^600$/'
    assert.is(await reasonWith(0), reason)
    assert.is(
      await reasonWith(1),
      `${reason}; a host may also be too slow (for more time, raise maxSeconds and the probes' withinSeconds of limit in services/custom.yaml, or timeoutFactor in lab.yaml)`,
    )
  }))

test('more time cannot help a missing program or a unit that has ended, but it can help one that is starting', () => {
  const probe: Probe = { title: 'it runs', run: ['systemctl', 'is-active', 'a'], exit: [0], withinSeconds: 10 }
  const isFinal = (exit: number, stdout: string, more = {}) =>
    isProbeFailureFinal({ ...probe, ...more }, { exit, stdout, stderr: '' })
  assert.equal([isFinal(127, ''), isFinal(3, 'failed\n'), isFinal(3, 'inactive\n')], [true, true, true])
  assert.equal([isFinal(3, 'activating\n'), isFinal(124, '', { withinSeconds: 0 })], [false, false])
})

test.run()
