/**
 * Files that were created or edited manually on the hosts are shown, overwritten only on request, and saved before they
 * are overwritten.
 */
import { chmodSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { SecretValueProvider } from '../../../scripts/lib/bundle/fill-placeholders.ts'
import { addRemovedNodes } from '../../../scripts/lib/hosts/state/removals.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { formatDeploymentOutcome } from '../../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import {
  readHostFile,
  hostFilePath,
  startTestBench,
  startDeployedBench,
  type TestBench,
} from '../../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'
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

const deployedTest = suite<{ bench: TestBench }>('edits of deployed files')
deployedTest.before.each(async (context) => {
  context.bench = await startDeployedBench(one, 20, [webRenderer])
})
deployedTest.after.each(async ({ bench }) => {
  await bench.close()
})

const kept = (bench: TestBench) =>
  bench.events.flatMap((event) =>
    event.kind === 'kept' ? [{ host: event.host, path: event.path, at: event.backupPath }] : [],
  )

/** Deploys for the first time. */
async function deployed(bench: TestBench, rendering: LabRendering): Promise<void> {
  await expectSuccess(bench.deploy(rendering))
}

/** A provider with the same values and no record of used values, as in a new run. */
function freshSecretProvider(secrets: SecretValueProvider): SecretValueProvider {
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
const gone = addRemovedNodes(renderSmallLab({ body: 'one' }, {}, ['n1', 'n2']), one.hosts)

deployedTest(
  'a manual edit blocks its host and is shown as a diff, and --only deploys the other hosts',
  async ({ bench }) => {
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
  },
)

deployedTest('a dry run also shows the diff of a manual edit', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n1'), 'edited by hand\n')
  const refused = await bench.deploy(one, { apply: false })
  assert.match(refused.edits?.[0]?.hunks ?? '', '-one\n+edited by hand\n')
})

test('an edited file with a secret is reported, but neither value is shown', async ({ bench }) => {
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

test('an edited file that had a secret is not shown, even after it has left the lab', async ({ bench }) => {
  await deployed(bench, secret)
  writeFileSync(hostFilePath(bench, 'n1', '/etc/web/key.priv'), 'a value of somebody\n', { mode: 0o644 })
  const refused = await bench.deploy(one)
  assert.is(refused.edits?.[0]?.why, 'it differs, but is not shown because it contains secrets')
})

test('a lab secret that was pasted into another file is masked in the diff, and without the key no diff is shown', async ({
  bench,
}) => {
  await deployed(bench, secret)
  const value = readHostFile(bench, 'n2', '/etc/web/key.priv').trim()
  writeFileSync(hostFilePath(bench, 'n1'), `one\npassword ${value}\n`)
  const refused = await bench.deploy(secret, { secrets: freshSecretProvider(bench.secrets) })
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
deployedTest(
  'no diff is shown for a file that is not world-readable, binary, too long, removed, or differs only in mode',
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

deployedTest(
  "without its generation, an edited file is compared with the lab's version, and the diff says if that is newer",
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

deployedTest('a manual edit that was copied into the lab is accepted without --override', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n1'), 'two\n')
  await expectSuccess(bench.deploy(two))
  assert.is((await bench.deploy(two, { apply: false })).failure, null, 'no drift is left')
  assert.equal(kept(bench), [])
})

for (const [how, prepare, more] of [
  ['--override', (bench: TestBench) => deployed(bench, one), { override: [`n1:${conf}`] }],
  ['--adopt', () => Promise.resolve(), { adopt: true }],
] as const) {
  test(`the content that ${how} replaces is kept permanently at the reported path`, async ({ bench }) => {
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

deployedTest('if a step with --override fails, the rollback restores the manual edit', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n1'), 'mine\n')
  const bad = renderSmallLab({ body: 'one' }, { n1: { body: 'two', asks: 'missing.service' } })
  const outcome = await bench.deploy(bad, { override: [`n1:${conf}`] })
  assert.is(outcome.exit, 3, JSON.stringify(outcome.failure))
  assert.is(readHostFile(bench, 'n1'), 'mine\n')
})

test("an existing unmanaged file is shown as a diff against the lab's version", async ({ bench }) => {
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

const invalidOverrides: readonly (readonly [what: string, override: string, only: readonly string[], next: string])[] =
  [
    ['that was not edited', `n3:${conf}`, [], 'omit --override'],
    ['on an unknown host', `n9:${conf}`, [], 'HOST:PATH as "quorate drift" shows it'],
    ['on a host that --only excludes', `n1:${conf}`, ['n2'], 'add n1 to --only'],
  ]
deployedTest(
  '--override is refused, with advice, for an unedited file, an unknown host or an excluded host',
  async ({ bench }) => {
    writeFileSync(hostFilePath(bench, 'n1'), 'edited\n')
    for (const [what, override, only, next] of invalidOverrides) {
      const refused = await bench.deploy(two, { override: [override], only })
      assert.is(refused.exit, 2, what)
      assert.match(refused.failure?.next ?? '', next)
    }
    assert.equal([readHostFile(bench, 'n1'), readHostFile(bench, 'n3')], ['edited\n', 'one\n'])
  },
)

test('--override is refused for an unmanaged file, and the advice is --adopt', async ({ bench }) => {
  writeFileSync(hostFilePath(bench, 'n2'), 'mine\n')
  const refused = await bench.deploy(one, { override: [`n2:${conf}`] })
  assert.is(refused.exit, 2)
  assert.match(refused.failure?.next ?? '', `n2:${conf} yet; use --adopt`)
})

deployedTest('a file that is removed from the lab is saved in its generation', async ({ bench }) => {
  // A node that leaves the lab loses its generations, so n3 stays.
  const { leaves: _, ...emptied } = gone.hosts['n3']!
  await expectSuccess(bench.deploy({ ...gone, hosts: { ...gone.hosts, n3: emptied } }))
  assert.not.ok(existsSync(hostFilePath(bench, 'n3')))
  const generations = hostFilePath(bench, 'n3', '/var/lib/quorate/generations')
  const old = readdirSync(generations).map((name) => join(generations, name, 'old/0'))
  assert.ok(old.some((file) => existsSync(file) && readFileSync(file, 'utf8') === 'one\n'))
})

deployedTest(
  'an edited file that is removed from the lab is deleted only with --override, and is then kept permanently',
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
deployedTest.run()
