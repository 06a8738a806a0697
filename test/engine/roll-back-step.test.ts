import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { hostFilePath, startTestBench, startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'

const test = suite<{ bench: TestBench }>('rolling back unmanaged files')

const one = renderSmallLab({ body: 'one' })
/** Accepted on n1 and n2, and refused by n3's checker. */
const refusedLast = renderSmallLab({ body: 'two' }, { n3: { body: '# embedded: refuse' } })
/** Healthy on n1 and n2, but the probe fails on n3. */
const bad = renderSmallLab({ body: 'two' }, { n3: { asks: 'missing.service' } })

test.before.each(async (context) => {
  context.bench = await startTestBench(one, 20, [webRenderer])
})
test.after.each(async ({ bench }) => {
  await bench.close()
})

const deployedTest = suite<{ bench: TestBench }>('rolling back managed files')
deployedTest.before.each(async (context) => {
  context.bench = await startDeployedBench(one, 20, [webRenderer])
})
deployedTest.after.each(async ({ bench }) => {
  await bench.close()
})

const runsByHand = (bench: TestBench, host: string) => {
  writeFileSync(hostFilePath(bench, host), 'mine\n')
  writeFileSync(join(bench.lab.folder(host), 'run/sim/units/web.service'), 'ActiveState=active\n')
}

test('a confirmed step that adopted a file is not rolled back, because that would remove the file and stop the service', async ({
  bench,
}) => {
  for (const host of ['n1', 'n2', 'n3']) runsByHand(bench, host)
  const outcome = await bench.deploy(refusedLast, { adopt: true })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.now ?? '', 'n1:/etc/web/web.conf')
  assert.match(outcome.failure?.now ?? '', 'saved in /var/lib/quorate/adopted')
  assert.is(readFileSync(hostFilePath(bench, 'n1'), 'utf8'), 'two\n')
  assert.is(readFileSync(hostFilePath(bench, 'n3'), 'utf8'), 'mine\n', 'the refused step was not begun')
  assert.match(readFileSync(join(bench.lab.folder('n1'), 'run/sim/units/web.service'), 'utf8'), 'ActiveState=active')
})

deployedTest('a confirmed step that overwrote a manual edit is not reported as rolled back', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n1'), 'by hand\n')
  const outcome = await bench.deploy(bad, { override: ['n1:/etc/web/web.conf'] })
  assert.is(outcome.exit, 4, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.now ?? '', 'n1:/etc/web/web.conf')
  assert.not.match(outcome.failure?.now ?? '', 'previous state')
})

deployedTest('confirmed steps that overwrote only managed files are rolled back', async ({ bench }) => {
  const outcome = await bench.deploy(bad)
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  for (const host of ['n1', 'n2', 'n3']) assert.is(readFileSync(hostFilePath(bench, host), 'utf8'), 'one\n')
})

test.run()
deployedTest.run()
