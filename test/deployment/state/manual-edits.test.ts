/**
 * Files that were created or edited manually on the hosts are shown, overwritten only on request, and saved before they
 * are overwritten.
 */
import { chmodSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { SecretValueProvider } from '../../../scripts/lib/bundle/fill-placeholders.ts'
import { addEmptyBundlesForRemovedNodes } from '../../../scripts/lib/deployment/state/departing.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { formatDeploymentOutcome } from '../../../scripts/lib/review/text/deployment-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { readHostFile, hostFilePath, startTestBench, startDeployedBench, type TestBench } from '../bench.ts'
import { renderSmallLab, webRenderer } from '../labs/small-lab.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const test = suite<{ bench: TestBench }>('edits')

const one = renderSmallLab({ body: 'one' })
const two = renderSmallLab({ body: 'two' })
const secret = renderSmallLab({ body: 'one', more: true })
const hosts = ['n1', 'n2', 'n3']
const conf = '/etc/web/web.conf'

test.before.each(async (context) => {
  context.bench = await startTestBench(one, 20, [webRenderer])
})
test.after.each(async ({ bench }) => {
  await bench.close()
})

const later = suite<{ bench: TestBench }>('edits of what was deployed')
later.before.each(async (context) => {
  context.bench = await startDeployedBench(one, 20, [webRenderer])
})
later.after.each(async ({ bench }) => {
  await bench.close()
})

const kept = (bench: TestBench) =>
  bench.events.flatMap((event) => (event.kind === 'kept' ? [{ host: event.host, path: event.path, at: event.at }] : []))

/** Deploys for the first time. */
async function deployed(bench: TestBench, rendering: LabRendering): Promise<void> {
  await expectSuccess(bench.deploy(rendering))
}

/** A provider with the same values and no record of used values, as in a new run. */
function unasked(secrets: SecretValueProvider): SecretValueProvider {
  const seen = new Set<string>()
  return {
    value(...hole) {
      const value = secrets.value(...hole)
      seen.add(value)
      return value
    },
    usedValues: () => [...seen],
  }
}

/** n3 leaves the lab. */
const gone = addEmptyBundlesForRemovedNodes(renderSmallLab({ body: 'one' }, {}, ['n1', 'n2']), one.hosts)

later('an edit blocks its host and is shown, line by line; the others can go on', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n1'), 'edited by hand\n')
  const refused = await bench.deploy(two)
  assertContract('outcome', refused)
  assert.is(refused.exit, 4)
  assert.equal(refused.edits, [
    {
      host: 'n1',
      path: conf,
      kind: 'edited',
      from: 'deployed',
      hunks: '@@ -1,1 +1,1 @@\n-one\n+edited by hand\n',
      why: null,
    },
  ])
  assert.is(refused.failure?.now, 'nothing was changed on any host')
  assert.match(
    refused.failure?.next ?? '',
    `--override n1:${conf} (the old content is saved on the host in /var/lib/quorate/adopted/); only n1 is blocked, so you can deploy the rest with --only n2 n3`,
  )
  assert.match(
    formatDeploymentOutcome(refused, true),
    `\nn1:${conf}: deployed version (-) compared with the file on the host (+)\n  @@ -1,1 +1,1 @@\n  -one\n  +edited by hand\n`,
  )
  for (const host of ['n2', 'n3']) assert.is(readHostFile(bench, host), 'one\n')
  await expectSuccess(bench.deploy(two, { only: ['n2', 'n3'] }))
  assert.equal(
    hosts.map((host) => readHostFile(bench, host)),
    ['edited by hand\n', 'two\n', 'two\n'],
  )
})

later('without --apply it is shown just the same', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n1'), 'edited by hand\n')
  const refused = await bench.deploy(one, { apply: false })
  assert.match(refused.edits?.[0]?.hunks ?? '', '-one\n+edited by hand\n')
})

test('of a file with a secret it is said that it differs, and neither value', async ({ bench }) => {
  await deployed(bench, secret)
  const value = readHostFile(bench, 'n1', '/etc/web/key.priv').trim()
  writeFileSync(hostFilePath(bench, 'n1', '/etc/web/key.priv'), 'a value of somebody\n')
  const refused = await bench.deploy(secret)
  assert.is(refused.exit, 4)
  assert.equal(refused.edits, [
    {
      host: 'n1',
      path: '/etc/web/key.priv',
      kind: 'edited',
      from: null,
      hunks: null,
      why: 'it differs, but is not shown because it contains secrets',
    },
  ])
  const said = `${JSON.stringify([refused, bench.events])}${formatDeploymentOutcome(refused, true)}`
  assert.not.match(said, value)
  assert.not.match(said, 'a value of somebody')
})

test('a file that has lost its secret in the lab is not shown either: the host has it still', async ({ bench }) => {
  await deployed(bench, secret)
  writeFileSync(hostFilePath(bench, 'n1', '/etc/web/key.priv'), 'a value of somebody\n', { mode: 0o644 })
  const refused = await bench.deploy(one)
  assert.is(refused.edits?.[0]?.why, 'it differs, but is not shown because it contains secrets')
})

test("a secret of the lab's that somebody wrote into another file is masked, also on a host that has no use for it", async ({
  bench,
}) => {
  await deployed(bench, secret)
  const value = readHostFile(bench, 'n2', '/etc/web/key.priv').trim()
  writeFileSync(hostFilePath(bench, 'n1'), `one\npassword ${value}\n`)
  const refused = await bench.deploy(secret, { secrets: unasked(bench.secrets) })
  assert.is(refused.edits?.[0]?.hunks, '@@ -1,1 +1,2 @@\n one\n+password ***\n')
  assert.not.match(JSON.stringify(refused), value)
  const keyless = await bench.deploy(secret, { apply: false, secrets: null })
  assert.is(keyless.edits?.[0]?.why, 'it differs, but is not shown because the secrets are not available to be masked')
  assert.not.match(JSON.stringify(keyless), value)
})

const unseen: readonly (readonly [what: string, does: (file: string) => void, why: string])[] = [
  [
    'that only root may read',
    (file) => (writeFileSync(file, 'mine\n'), chmodSync(file, 0o600)),
    'it differs, but is not shown because it is not world-readable',
  ],
  ['that is no text', (file) => writeFileSync(file, Buffer.from([0xff, 0, 1])), 'it differs, but is not a text file'],
  [
    'that is long',
    (file) => writeFileSync(file, 'x'.repeat(70_000)),
    'it differs, but is not a regular file or is too long to show',
  ],
  ['that was removed', (file) => rmSync(file), 'it was removed'],
  [
    'of another mode',
    (file) => chmodSync(file, 0o666),
    'its content is unchanged, but its mode or owner differs: 0666 root:root instead of 0644 root:root',
  ],
]
later(
  'of a file that few may read, that is no text, long, gone or of another mode, no line is shown',
  async ({ bench }) => {
    for (const [what, does, why] of unseen) {
      writeFileSync(hostFilePath(bench, 'n1'), 'one\n')
      chmodSync(hostFilePath(bench, 'n1'), 0o644)
      does(hostFilePath(bench, 'n1'))
      const refused = await bench.deploy(two, { apply: false })
      assertContract('outcome', refused)
      assert.equal([refused.exit, refused.edits?.[0]?.why, refused.edits?.[0]?.hunks], [4, why, null], what)
      assert.match(formatDeploymentOutcome(refused, true), `\nn1:${conf}: ${why}\n`)
    }
  },
)

later(
  'what was deployed is still known when its generation is gone and the lab is as it was; else the new file is compared with',
  async ({ bench }) => {
    // A run keeps its own generations and those of the previous run.
    await deployed(bench, secret)
    await deployed(bench, one)
    await deployed(bench, secret)
    writeFileSync(hostFilePath(bench, 'n1'), 'edited\n')
    const same = (await bench.deploy(secret)).edits?.[0]
    assert.equal([same?.from, same?.hunks], ['deployed', '@@ -1,1 +1,1 @@\n-one\n+edited\n'])
    const changed = await bench.deploy(two)
    const edit = changed.edits?.find(({ path }) => path === conf)
    assert.equal([edit?.from, edit?.hunks], ['wanted', '@@ -1,1 +1,1 @@\n-two\n+edited\n'])
    assert.match(formatDeploymentOutcome(changed, true), 'the deployed version is no longer available')
  },
)

later('an edit that was brought into the lab is taken over, and nobody is asked', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n1'), 'two\n')
  await expectSuccess(bench.deploy(two))
  assert.is((await bench.deploy(two, { apply: false })).failure, null, 'no drift is left')
  assert.equal(kept(bench), [])
})

for (const [how, prepare, more] of [
  ['--override', (bench: TestBench) => deployed(bench, one), { override: [`n1:${conf}`] }],
  ['--adopt', () => Promise.resolve(), { adopt: true }],
] as const) {
  test(`the bytes that ${how} replaces are kept for good where the message says, and can be put back`, async ({
    bench,
  }) => {
    await prepare(bench)
    writeFileSync(hostFilePath(bench, 'n1'), 'mine\n')
    await expectSuccess(bench.deploy(two, more))
    assert.is(readHostFile(bench, 'n1'), 'two\n')
    const [place, ...others] = kept(bench)
    assert.equal(others, [])
    assert.equal([place?.host, place?.path], ['n1', conf])
    for (const body of ['three', 'four', 'five'])
      await deployed(bench, renderSmallLab({ body: 'two' }, { n1: { body } }))
    writeFileSync(hostFilePath(bench, 'n1'), readFileSync(hostFilePath(bench, 'n1', place?.at)))
    assert.is(readHostFile(bench, 'n1'), 'mine\n')
  })
}

later('an override that fails puts the edited bytes back', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n1'), 'mine\n')
  const bad = renderSmallLab({ body: 'one' }, { n1: { body: 'two', asks: 'missing.service' } })
  const outcome = await bench.deploy(bad, { override: [`n1:${conf}`] })
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.is(readHostFile(bench, 'n1'), 'mine\n')
})

test('files that were there before us are shown against what would be written', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n2'), 'mine\n')
  const refused = await bench.deploy(one)
  assertContract('outcome', refused)
  assert.equal(refused.edits, [
    { host: 'n2', path: conf, kind: 'foreign', from: 'wanted', hunks: '@@ -1,1 +1,1 @@\n-one\n+mine\n', why: null },
  ])
  assert.is(
    refused.failure?.now,
    'nothing was changed on any host',
    'the others cannot go on without n2, where nothing runs yet',
  )
  assert.match(formatDeploymentOutcome(refused, true), 'quorate has never written this file')
})

const strays: readonly (readonly [what: string, override: string, only: readonly string[], next: string])[] = [
  ['that nobody edited', `n3:${conf}`, [], 'omit --override'],
  ['of no host', `n9:${conf}`, [], 'HOST:PATH as "quorate drift" shows it'],
  ['on a host that is left out', `n1:${conf}`, ['n2'], 'add n1 to --only'],
]
later(
  '--override of what nobody edited, or of a host that is none or left out, is refused with what to do',
  async ({ bench }) => {
    writeFileSync(hostFilePath(bench, 'n1'), 'edited\n')
    for (const [what, override, only, next] of strays) {
      const refused = await bench.deploy(two, { override: [override], only })
      assert.is(refused.exit, 2, what)
      assert.match(refused.failure?.next ?? '', next)
    }
    assert.equal([readHostFile(bench, 'n1'), readHostFile(bench, 'n3')], ['edited\n', 'one\n'])
  },
)

test('--override of a file that we never wrote is refused, and --adopt named', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n2'), 'mine\n')
  const refused = await bench.deploy(one, { override: [`n2:${conf}`] })
  assert.is(refused.exit, 2)
  assert.match(refused.failure?.next ?? '', `n2:${conf} yet; use --adopt`)
})

later('a file that leaves the lab is kept in its generation', async ({ bench }) => {
  await expectSuccess(bench.deploy(gone))
  assert.not.ok(existsSync(hostFilePath(bench, 'n3')))
  const generations = hostFilePath(bench, 'n3', '/var/lib/quorate/generations')
  const old = readdirSync(generations).map((name) => join(generations, name, 'old/0'))
  assert.ok(old.some((file) => existsSync(file) && readFileSync(file, 'utf8') === 'one\n'))
})

later(
  'one that leaves the lab and was edited stays until somebody says so, and is kept for good then',
  async ({ bench }) => {
    writeFileSync(hostFilePath(bench, 'n3'), 'mine\n')
    const refused = await bench.deploy(gone)
    assert.is(refused.exit, 4)
    assert.match(refused.edits?.[0]?.hunks ?? '', '-one\n+mine\n')
    assert.is(readHostFile(bench, 'n3'), 'mine\n')
    await expectSuccess(bench.deploy(gone, { override: [`n3:${conf}`] }))
    assert.not.ok(existsSync(hostFilePath(bench, 'n3')))
    assert.is(readHostFile(bench, 'n3', kept(bench)[0]?.at), 'mine\n')
  },
)

test.run()
later.run()
