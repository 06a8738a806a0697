/**
 * Hosts with hand-written files that are equivalent to the rendered ones are adopted unchanged, and no service is
 * reloaded.
 */
import { chmodSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { Renderer } from '../../../renderers/renderer.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { formatDeploymentOutcome } from '../../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { readHostFile, hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { buildBareLab, webRenderer, type WebServiceSettings } from '../../deployment/labs/small-lab.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

/** The web service, whose files may differ in comments and whitespace. */
const worded: Renderer = {
  ...webRenderer,
  parts: (host, settings) =>
    webRenderer.parts(host, settings).map((part) => ({
      ...part,
      files: part.files.map((file) => ({
        ...file,
        syntax: { comments: '#', between: '=', order: 'keys', foldsKeys: true } as const,
      })),
    })),
}

function rendered(settings: WebServiceSettings): LabRendering {
  const lab = { ...buildBareLab(['n1', 'n2', 'n3']), services: { web: { ...settings } } }
  return renderLab(lab, [worded], {}).rendering
}

const one = rendered({ body: 'body = one\nport = 80' })
const two = rendered({ body: 'body = two\nport = 80' })
const byHand = '# mine\nPort=80\n\nbody=one\n'
const conf = '/etc/web/web.conf'
const hosts = ['n1', 'n2', 'n3']

const test = suite<{ bench: TestBench }>('equal meaning')
test.before.each(async (context) => {
  context.bench = await startTestBench(one, 20, [worded], { configured: true })
  for (const host of hosts) write(context.bench, host, byHand)
})
test.after.each(async ({ bench }) => {
  await bench.close()
})

const write = (bench: TestBench, host: string, text: string) => writeFileSync(hostFilePath(bench, host), text)
const driftOn = async (bench: TestBench) =>
  Object.values((await queryLabDriftStatus(one, [], bench.connect)).hosts).flatMap(({ drift }) => drift)

async function adopt(bench: TestBench): Promise<void> {
  const outcome = await expectSuccess(bench.deploy(one))
  assert.equal(outcome.steps, [])
}

test('equivalent files are adopted without --adopt and without a step, and are not rewritten', async ({ bench }) => {
  const before = hosts.map((host) => statSync(hostFilePath(bench, host)).mtimeMs)
  const shown = await bench.deploy(one, { apply: false })
  assertContract('outcome', shown)
  assert.equal(
    shown.adopted,
    hosts.map((host) => ({ host, path: conf, equal: 'meaning' })),
  )
  assert.match(formatDeploymentOutcome(shown, false), '  n1  equivalent  /etc/web/web.conf\n')
  await adopt(bench)
  assert.equal(
    hosts.map((host) => readHostFile(bench, host)),
    hosts.map(() => byHand),
  )
  assert.equal(
    hosts.map((host) => statSync(hostFilePath(bench, host)).mtimeMs),
    before,
  )
  assert.equal(await driftOn(bench), [])
  const again = await bench.deploy(one)
  assert.is(again.hosts['n1']?.detail, 'up to date')
  assert.is(again.adopted, undefined)
})

test('the first change in the lab replaces an equivalent file, and the hand-written version is kept permanently', async ({
  bench,
}) => {
  await adopt(bench)
  for (const target of [two, one, two]) assert.is((await bench.deploy(target)).exit, 0)
  assert.is(readHostFile(bench, 'n1'), 'body = two\nport = 80\n')
  const [name] = readHostFile(bench, 'n1', '/var/lib/quorate/adopted/list').split('\t')
  assert.is(readHostFile(bench, 'n1', `/var/lib/quorate/adopted/${name}`), byHand)
})

test('a rollback restores an equivalent hand-written file, which is not drift', async ({ bench }) => {
  await adopt(bench)
  const bad = rendered({ body: 'body = two', asks: 'missing.service' })
  const outcome = await bench.deploy(bad)
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.is(readHostFile(bench, 'n1'), byHand)
  assert.equal(await driftOn(bench), [])
  assert.is((await bench.deploy(one)).exit, 0)
  assert.is(readHostFile(bench, 'n1'), byHand)
})

test('an edit of an adopted equivalent file is drift, and is compared with the hand-written version', async ({
  bench,
}) => {
  await adopt(bench)
  write(bench, 'n2', byHand.replace('80', '81'))
  assert.equal(await driftOn(bench), [{ path: conf, kind: 'edited' }])
  const refused = await bench.deploy(two)
  assert.is(refused.exit, 4)
  assert.match(refused.edits?.[0]?.hunks ?? '', ' # mine\n-Port=80\n+Port=81\n')
})

test('a file that is not equivalent is refused, and the equivalent ones are listed as adopted', async ({ bench }) => {
  write(bench, 'n2', byHand.replace('80', '81'))
  const refused = await bench.deploy(one)
  assert.is(refused.exit, 4)
  assert.equal(
    refused.edits?.map(({ host, kind }) => [host, kind]),
    [['n2', 'foreign']],
  )
  assert.equal(
    refused.adopted?.map(({ host }) => host),
    ['n1', 'n3'],
  )
  assert.is(readHostFile(bench, 'n2'), byHand.replace('80', '81'))
})

test('an equivalent file with wider permissions is refused with a chmod command; narrower ones are accepted', async ({
  bench,
}) => {
  chmodSync(hostFilePath(bench, 'n1'), 0o640)
  chmodSync(hostFilePath(bench, 'n2'), 0o666)
  const refused = await bench.deploy(one)
  assert.is(refused.exit, 4)
  assert.equal(
    refused.edits?.map(({ host, why }) => [host, why]),
    [
      [
        'n2',
        `its content is equivalent, but it is 0666 root:root instead of 0644 root:root; run "chmod 0644 ${conf}" on the host, and quorate adopts it unchanged`,
      ],
    ],
  )
  chmodSync(hostFilePath(bench, 'n2'), 0o644)
  await adopt(bench)
  assert.is(statSync(hostFilePath(bench, 'n1')).mode & 0o777, 0o640)
  assert.equal(await driftOn(bench), [])
})

test('adoption is refused if a running unit is disabled, and the error gives the command to enable it', async ({
  bench,
}) => {
  rmSync(hostFilePath(bench, 'n2', 'etc/systemd/system/multi-user.target.wants/web.service'))
  const refused = await bench.deploy(one, { apply: false })
  assert.is(refused.exit, 4)
  assertFailure(refused.failure, 'unit-disabled', ['web.service', 'n2'])
  assert.is(refused.failure?.next, 'on n2: systemctl enable --now web.service')
})

test("a host whose manual edit is equivalent to the lab's new content is up to date", async ({ bench }) => {
  await adopt(bench)
  write(bench, 'n1', '# mine\nport=80\nbody=two\n')
  await expectSuccess(bench.deploy(two))
  assert.is(readHostFile(bench, 'n1'), '# mine\nport=80\nbody=two\n')
  assert.is(readHostFile(bench, 'n2'), 'body = two\nport = 80\n')
  assert.equal(await driftOn(bench), [])
})

test.run()
