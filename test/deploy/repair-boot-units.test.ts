import { rmSync, symlinkSync } from 'node:fs'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { buildDriftJsonOutput } from '../../scripts/commands/drift.ts'
import { queryLabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import { driftSummaryMarkdown } from '../../scripts/lib/review/github/announce-drift.ts'
import { formatDeploymentOutcome } from '../../scripts/lib/review/text/outcome-text.ts'
import { formatDriftReport, formatLabStatus } from '../../scripts/lib/review/text/lab-state-text.ts'
import { buildStatusJsonOutput } from '../../scripts/commands/status.ts'
import { assertContract } from '../contracts/contract.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'

const test = suite<{ bench: TestBench }>('repairing units')
const lab = renderSmallLab({ body: 'one' })
const queryDrift = (bench: TestBench) => queryLabDriftStatus(lab, [], bench.connect)

test.before(async (context) => {
  context.bench = await startTestBench(lab, 20, [webRenderer])
  await expectSuccess(context.bench.deploy(lab))
})
test.after(({ bench }) => bench.close())

test('a disabled unit is drift until a deployment to its host enables it, without a restart', async ({ bench }) => {
  rmSync(hostFilePath(bench, 'n2', 'etc/systemd/system/multi-user.target.wants/web.service'))
  const invocation = readHostFile(bench, 'n2', 'run/sim/units/web.service')
  assert.match(invocation ?? '', 'InvocationID=')
  const planned = await expectSuccess(bench.deploy(lab, { apply: false }))
  assert.match(
    formatDeploymentOutcome(planned, false),
    /^1 operation would run[^]*n2: web.service [^\n]*repair that without a restart/,
  )
  await expectSuccess(bench.deploy(lab, { only: ['n1'] }))

  const state = await queryDrift(bench)
  assertContract('drift', buildDriftJsonOutput(state))
  assertContract('status', buildStatusJsonOutput(state, null, null))
  assert.match(
    formatDriftReport(state),
    /^n2 {2}web.service {2}would not start at boot, because it is disabled.*\n1 unit would/,
  )
  assert.match(formatLabStatus(state, Date.now()), /1 drifted\n +! web.service would not start/)
  assert.match(driftSummaryMarkdown(state, null), /1 host differs.*`web.service` is disabled/s)

  const outcome = await expectSuccess(bench.deploy(lab))
  assertContract('outcome', outcome)
  assert.equal([outcome.repairedUnits, outcome.hosts['n2']?.outcome], [{ n2: ['web.service'] }, 'applied'])
  assert.is(readHostFile(bench, 'n2', 'run/sim/units/web.service'), invocation)
  assert.is(formatDriftReport(await queryDrift(bench)), 'no drift on 3 hosts\n')
})

test('a masked unit stays masked, and the deployment says how to unmask it', async ({ bench }) => {
  symlinkSync('/dev/null', hostFilePath(bench, 'n3', 'etc/systemd/system/web.service'))
  const { warnings = [] } = await expectSuccess(bench.deploy(lab))
  assert.match(warnings.join('\n'), /^n3: .*systemctl unmask web.service/)
  assert.is((await queryDrift(bench)).hosts['n3']?.units?.[0]?.kind, 'masked')
})

test.run()
