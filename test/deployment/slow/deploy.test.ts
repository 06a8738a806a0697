/** Slow actions and slow HA on simulated hosts. A wrapper of timeout(1) records limits and lets commands exceed them. */
import { readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { timeoutFactor } from '../../../scripts/lib/bundle/timeout-factors.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { renderEdited, type LabEdit } from '../../rehearsal/edited-lab.ts'
import { startDeployedBench, type TestBench } from '../bench.ts'
import { withFailingProbe, renderSmallLab, webRenderer } from '../labs/small-lab.ts'
import { simulateHa, withQuorumGroups } from '../labs/ha-lab.ts'
import { actionTakes, slowLabEdits, slowLabFolder, withLabFactor, withMaxSeconds, withNodeFactor } from './slow-lab.ts'

const render = async (...edits: readonly LabEdit[]): Promise<LabRendering> =>
  (await renderEdited(slowLabFolder, [...slowLabEdits, ['lab.yaml', 'user: alice', 'user: root'], ...edits])).rendering
const labFolder = ({ lab }: TestBench): string => join(dirname(lab.folder('n1')), '.lab')
const lastTimer = ({ events }: TestBench): string | undefined =>
  events.flatMap((event) => (event.kind === 'phase' && event.phase === 'armed' ? [event.detail] : [])).at(-1)

let bench: TestBench | undefined
test.after.each(async () => {
  await bench?.close()
  bench = undefined
})

/** While the shell test `condition` holds, commands that match `pattern` time out unless they get more than `seconds`. */
function slowDown(on: TestBench, pattern: string, seconds: number, condition = 'true'): void {
  const script = `#!/bin/sh
limit=$1; [ "$1" != -k ] || limit=$3
case "$*" in ${pattern}) if [ "$limit" -le ${seconds} ] && ${condition}; then exit 124; fi ;; esac
exec /usr/bin/timeout "$@"\n`
  writeFileSync(join(labFolder(on), 'bin/timeout'), script, { mode: 0o755 })
}

test("a host's timeoutFactor overrides the lab's, a guest inherits its node's, and no bundle changes", async () => {
  const plain = await renderEdited('docs/examples/demo', [])
  const node = plain.lab.hosts['dns1']?.guest?.node ?? ''
  const { rendering } = await renderEdited('docs/examples/demo', [
    withLabFactor(3),
    [`nodes/${node}.yaml`, '\nid:', '\ntimeoutFactor: 5\nid:'],
    ['guests/dns2.yaml', '\nvmid:', '\ntimeoutFactor: 1\nvmid:'],
  ])
  assert.equal(
    [node, 'dns1', 'dns2', 'pve3', 'constructor'].map((host) => timeoutFactor(rendering, host)),
    [5, 5, 1, 3, 3],
  )
  assert.equal(rendering.hosts, plain.rendering.hosts)
})

test('a slow action fails with advice that works, and its rollback gets as much time as the step', async () => {
  bench = await startDeployedBench(await render(), 1, renderers)
  slowDown(bench, '*rebuilt*', 40)
  const { failure, exit } = await bench.deploy(await render(actionTakes(0.01)))
  assertFailure(failure, 'host-too-slow', ['too slow', 'maxSeconds of rebuild', 'timeoutFactor'])
  assert.equal([exit, lastTimer(bench)], [3, '15 s'])
  assert.match(failure?.next ?? '', 'maxSeconds')

  slowDown(bench, '*rebuilt*', 150)
  await expectSuccess(bench.deploy(await render(actionTakes(0.01), withMaxSeconds(200))))
  assert.is(lastTimer(bench), '215 s')
  assert.is((await bench.deploy(await render(actionTakes(0, 1), withMaxSeconds(200)))).exit, 3)

  await expectSuccess(bench.deploy(await render(withLabFactor(2), withNodeFactor(12))))
  assert.is(lastTimer(bench), '180 s')
  const bootScript = readFileSync(join(bench.lab.folder('n1'), 'var/lib/quorate/host.sh'), 'utf8')
  assert.ok(bootScript.includes('timeout_factor=12\n'))
  assert.equal((await bench.deploy(await render(withLabFactor(7), withMaxSeconds(90)))).steps, [])
})

test('if a daemon does not become healthy in time, the failure suggests timeoutFactor', async () => {
  bench = await startDeployedBench(await render(), 1, renderers)
  const { failure } = await bench.deploy(withFailingProbe(await render(actionTakes(0.01)), 'custom', 1))
  assertFailure(failure, 'group-unhealthy', ['too slow', 'maxSeconds', 'withinSeconds of rebuild', 'timeoutFactor'])
})

test('a confirmed step is rolled back with its own maxSeconds, which the previous commit lacks', async () => {
  bench = await startDeployedBench(await render(), 1, renderers)
  slowDown(bench, '*rebuilt*', 40)
  const failing = `later: { title: Fails, hosts: [nodes], layer: access, files: [/etc/later], onChange: [{ run: [sh, -c, '! test -e "$QUORATE_ROOT/etc/later"'] }] }`
  const edits: LabEdit[] = [
    ['services/custom.yaml', 'rebuild:', `${failing}\nrebuild:`],
    ['files/nodes/etc/later', null, 'text\n'],
  ]
  const { exit, failure } = await bench.deploy(await render(actionTakes(0.01), withMaxSeconds(50), ...edits))
  // The timer has 15 s more than in the step itself, so that the rollback can go on if the command hangs.
  assert.equal([exit, lastTimer(bench)], [3, '80 s'], JSON.stringify(failure))
  assert.match(failure?.now ?? '', 'step 1 was rolled back')
})

const haLab = (body: string, maxSeconds: number, factor = 1): LabRendering => ({
  ...withQuorumGroups(renderSmallLab({ body: 'one' }, { n1: { body } }), maxSeconds),
  timeoutFactors: { lab: factor, hosts: {} },
})

async function startHaBench(): Promise<TestBench> {
  const started = await startDeployedBench(haLab('one', 30), 40, [webRenderer])
  simulateHa(labFolder(started), ['n1', 'n2', 'n3'])
  return started
}

test('a slow ha-manager is retried, and the advice is never to disarm HA manually', async () => {
  bench = await startHaBench()
  slowDown(bench, "*'ha-manager status'", 19)
  await expectSuccess(bench.deploy(haLab('two', 30)))
  // The second condition holds only in calls that have the lock for HA commands.
  for (const [code, condition] of [
    ['ha-state-unknown', 'true'],
    ['ha-disarm-failed', 'readlink /proc/self/fd/5 | grep -q lock.ha'],
  ] as const) {
    slowDown(bench, "*'ha-manager status'", 45, condition)
    const { failure } = await bench.deploy(haLab('three', 30))
    assertFailure(failure, code, ['too slow', 'timed out twice', 'timeoutFactor'])
    assert.match(failure?.next ?? '', 'again')
    assert.not.match(failure?.next ?? '', 'disarm')
  }
  await expectSuccess(bench.deploy(haLab('three', 30, 2)))
})

test("timeoutFactor does not extend the HA watchdog's limit, and is not suggested for it", async () => {
  bench = await startHaBench()
  slowDown(bench, '*systemctl*web*', 30)
  const { failure } = await bench.deploy(haLab('two', 2, 10))
  assert.is(lastTimer(bench), '24 s')
  assertFailure(failure, 'host-too-slow', ['too slow', 'HA watchdog'])
  assert.not.match(JSON.stringify(failure), 'timeoutFactor')
})

test.run()
