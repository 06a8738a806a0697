/** A dry run executes no command of the lab that is not deployed. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { readFileLines } from '../../scripts/lib/simulator/host-folder.ts'
import { startTestBench } from '../deployment/bench.ts'
import { runCommandLine } from '../deployment/labs/cli-lab.ts'
import { customItemFiles } from '../deployment/labs/custom-items.ts'
import { buildGitLabFiles, startGitLab, type GitLab } from '../deployment/labs/git-lab.ts'
import { createTracedService, traceCommand, traceProbe } from '../deployment/labs/traced-service.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const test = suite('commands that are not deployed')

function buildLab(...probes: readonly string[]) {
  const queue = {
    hosts: ['nodes'],
    layer: 'monitoring',
    minimum: 1,
    soak: 0,
    files: { '/etc/queue.conf': 'workers 2\n' },
    check: [traceProbe('check')],
    onChange: [{ run: traceCommand('action') }],
    probe: probes.map(traceProbe),
  }
  return { ...buildGitLabFiles(['n1', 'n2', 'n3'], '', {}), ...customItemFiles({ queue }) }
}

/** Returns the commands that have run on the host since the last call. */
function takeTrace(hosts: GitLab['hosts'], host: string): readonly string[] {
  const file = join(hosts.folder(host), 'trace')
  const words = new Set(readFileLines(file))
  rmSync(file, { force: true })
  return [...words].toSorted()
}

test('a new or changed probe first runs with --apply, and the digest of the dry run passes --reviewed', () =>
  useAndClose(startGitLab(buildLab('old')), async (lab) => {
    const quorate = (line: string) => runCommandLine(lab.reach, `${line} --lab ${lab.lab}`)
    await lab.commit(buildLab('old'))

    const planned = JSON.parse((await quorate('deploy --json')).out) as DeployOutcome
    assert.equal([planned.exit, takeTrace(lab.hosts, 'n2')], [0, []])
    assert.match(String(planned.unchecked), 'custom.queue')

    const other = JSON.parse((await quorate(`deploy --json --apply --reviewed ${'0'.repeat(64)}`)).out) as DeployOutcome
    assert.is(other.failure?.code, 'rollout-not-reviewed')
    const applied = await quorate(`deploy --json --apply --reviewed ${planned.rollout}`)
    assert.is(applied.exit, 0, applied.printed)
    assert.is.not((JSON.parse(applied.out) as DeployOutcome).rollout, planned.rollout, 'the item was found running')
    assert.equal(takeTrace(lab.hosts, 'n2'), ['action', 'check', 'old'])

    await lab.commit(buildLab('old', 'new'))
    for (const command of ['deploy', 'upkeep', 'shutdown']) await quorate(command)
    assert.equal(takeTrace(lab.hosts, 'n2'), [])
    for (const command of ['status', 'drift']) {
      await quorate(command)
      assert.equal(takeTrace(lab.hosts, 'n2'), ['old'], command)
    }
    const { printed } = await quorate('maintenance start n1')
    assert.equal(takeTrace(lab.hosts, 'n2'), ['old'], printed)
    assert.match(printed, 'not checked yet: the state of custom.queue')
  }))

test("a dry run skips the queries of a repository's own renderer too", async () => {
  const { renderer, render } = createTracedService()
  await useAndClose(startTestBench(render('1'), 40, [...renderers, renderer]), async (bench) => {
    await expectSuccess(bench.deploy(render('1'), { apply: false }))
    assert.equal(takeTrace(bench.lab, 'n1'), [])

    await expectSuccess(bench.deploy(render('1')))
    assert.equal(takeTrace(bench.lab, 'n1'), ['action', 'agree', 'check', 'probe', 'risk', 'status-1', 'up'])

    await expectSuccess(bench.deploy(render('1'), { apply: false }))
    await expectSuccess(bench.deploy(render('2'), { apply: false }))
    assert.equal(takeTrace(bench.lab, 'n1'), ['status-1'])
  })
})

test.run()
