import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { buildDriftJsonOutput } from '../../../scripts/commands/drift.ts'
import { buildStatusJsonOutput } from '../../../scripts/commands/status.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { formatDriftReport, formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { liveHostStatusHtmlTable } from '../../../scripts/lib/site/live-state.ts'
import { assertContract } from '../../contracts/contract.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'

const test = suite<{ bench: TestBench }>('drift')
const one = renderSmallLab({ body: 'one', more: true })

test.before(async (context) => {
  context.bench = await startTestBench(one, 20, [webRenderer])
})
test.after(async ({ bench }) => {
  await bench.close()
})

test('unconfigured hosts are reported as not deployed yet, without drift', async ({ bench }) => {
  const state = await queryLabDriftStatus(one, [], bench.connect)
  assertContract('status', buildStatusJsonOutput(state, null, null))
  const ahead = [{ commit: 'b'.repeat(40), subject: 'a change' }]
  assertContract(
    'status',
    buildStatusJsonOutput(state, { deployed: 'a'.repeat(40), ahead, behind: [] }, 'c'.repeat(40)),
  )
  assertContract('drift', buildDriftJsonOutput(state))
  assert.match(formatLabStatus(state, Date.now()), 'n1  nothing deployed yet · no drift')
})

test('drift names every edited or removed file, without its content', async ({ bench }) => {
  assert.is((await bench.deploy(one)).exit, 0)
  assert.match(formatDriftReport(await queryLabDriftStatus(one, [], bench.connect)), 'no drift on 3 hosts')
  writeFileSync(join(bench.lab.folder('n1'), 'etc/web/key.priv'), 'another value\n')
  rmSync(join(bench.lab.folder('n3'), 'etc/web/web.conf'))
  const state = await queryLabDriftStatus(one, [], bench.connect)
  assertContract('status', buildStatusJsonOutput(state, null, null))
  assertContract('drift', buildDriftJsonOutput(state))
  assert.is(
    formatDriftReport(state),
    'n1  /etc/web/key.priv  edited\nn3  /etc/web/web.conf  removed\n2 files differ from what was deployed\n',
  )
  assert.not.match(JSON.stringify(state), 'another value')
  const shown = liveHostStatusHtmlTable({ at: '2026-12-18T21:00:00Z', state }).toString()
  assert.match(shown, /host-n1\.html.*>yes<.*>1 file</s)
  assert.match(shown, /host-n2\.html.*>yes<.*>none</s)
})

test('an unreachable host is reported as unknown, never as free of drift', async ({ bench }) => {
  await bench.lab.node('n2').kill()
  const state = await queryLabDriftStatus(one, ['n2'], bench.connect)
  assertContract('status', buildStatusJsonOutput(state, null, null))
  assert.is(state.hosts['n2']?.reachable, false)
  assert.match(formatDriftReport(state), /n2 {2}unknown: .*\nnothing was checked, 1 host unreachable/)
})

test.run()
