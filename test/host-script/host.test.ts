import { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { emptyHostInspectionQuery, inspectHost } from '../../scripts/lib/hosts/state/inspect.ts'
import { HostRefusedCallError } from '../../scripts/lib/hosts/call-errors.ts'
import {
  uploadAndStageHostFiles,
  type FileStagingRequest,
  type StagedFile,
} from '../../scripts/lib/hosts/client/stage.ts'
import { validateStagedFiles } from '../../scripts/lib/engine/step/files/validate.ts'
import {
  callFencedVerb,
  contentSha256,
  createLocalHost,
  minimalManifest,
  type LocalHost,
} from '../deployment/local-host.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import { rawQuery } from '../deployment/raw-calls.ts'

const test = suite<{ host: LocalHost }>('host script')

test.before.each(async (context) => {
  context.host = await createLocalHost()
  context.host.write('/etc/web/changed.conf', 'old\n', 0o640)
  context.host.write('/etc/web/removed.conf', 'going\n')
})
test.after.each(({ host }) => host.close())

function put(path: string, content: string, expectedHash: string): StagedFile {
  const place = { path, mode: '0600', owner: 'root:root', store: 'disk', expectedHash } as const
  return {
    ...place,
    op: 'put',
    hash: contentSha256(content),
    renderHash: contentSha256(`rendered ${content}`),
    source: Buffer.from(content),
    serial: null,
  }
}

const wanted: FileStagingRequest = {
  host: 'host',
  generation: 'g1',
  files: [
    put('/etc/web/changed.conf', 'new\n', contentSha256('old\n')),
    put('/etc/web/deep/er/added.conf', 'added\n', 'absent'),
    {
      path: '/etc/web/removed.conf',
      mode: '0644',
      owner: 'root:root',
      store: 'disk',
      expectedHash: contentSha256('going\n'),
      op: 'remove',
    },
  ],
  actions: [{ unit: 'web.service', do: 'reload' }],
  copyRestoreActions: [],
  record: { manifest: minimalManifest, deployed: '{"commit":null}\n' },
}

const state = async (host: LocalHost) =>
  (await inspectHost('host', host.session)).generations.find(({ name }) => name === 'g1')?.state ?? 'gone'

function look(host: LocalHost): 'old' | 'new' | 'mixed' {
  const mode = (path: string) => (existsSync(join(host.root, path)) ? statSync(join(host.root, path)).mode & 0o777 : 0)
  const files = [
    host.read('/etc/web/changed.conf'),
    host.read('/etc/web/deep/er/added.conf'),
    host.read('/etc/web/removed.conf'),
  ]
  const seen = JSON.stringify([files, mode('/etc/web/changed.conf'), existsSync(join(host.root, 'etc/web/deep'))])
  if (seen === JSON.stringify([['old\n', null, 'going\n'], 0o640, false])) return 'old'
  if (seen === JSON.stringify([['new\n', 'added\n', null], 0o600, true])) return 'new'
  return 'mixed'
}

/** Recovers from a killed run, as the next run would. */
async function recover(host: LocalHost): Promise<void> {
  const verb = { open: 'discard', staged: 'discard', armed: 'revert', reverting: 'revert', confirmed: 'settle' }[
    (await state(host)) as 'open'
  ]
  if (verb !== undefined) await callFencedVerb(host, verb, 'g1')
}

async function armed(host: LocalHost): Promise<void> {
  await uploadAndStageHostFiles(host.session, wanted)
  await callFencedVerb(host, 'arm', 'g1', '600')
}

async function activated(host: LocalHost): Promise<void> {
  await armed(host)
  await callFencedVerb(host, 'activate', 'g1')
}

/**
 * Yields any number of identical hosts, running `prepare` only once. Each host is removed before the next is yielded.
 */
async function* identicalHosts(prepare: (host: LocalHost) => Promise<unknown>): AsyncGenerator<LocalHost> {
  const first = await createLocalHost()
  try {
    first.write('/etc/web/changed.conf', 'old\n', 0o640)
    first.write('/etc/web/removed.conf', 'going\n')
    await prepare(first)
    for (;;) {
      const host = await createLocalHost(first)
      try {
        yield host
      } finally {
        host.close()
      }
    }
  } finally {
    first.close()
  }
}

/** The setup that a host needs before each verb. */
const setupByVerb = {
  // stage also opens the generation.
  stage: () => Promise.resolve(),
  arm: (host: LocalHost) => uploadAndStageHostFiles(host.session, wanted),
  activate: armed,
  confirm: activated,
  revert: activated,
}

test('activate and confirm put every file in place, with mode, and write the manifest', async ({ host }) => {
  await armed(host)
  assert.is(look(host), 'old')
  await callFencedVerb(host, 'activate', 'g1')
  assert.is(look(host), 'new')
  assert.is(host.read('/var/lib/quorate/manifest.json'), null)
  await callFencedVerb(host, 'confirm', 'g1')
  assert.is(host.read('/var/lib/quorate/manifest.json'), minimalManifest)
  assert.is(await state(host), 'done')
  assert.ok(host.systemctlCalls().includes('reload web.service'))
})

test('revert restores content, mode and absence, reloads the unit once more, and can be repeated', async ({ host }) => {
  await armed(host)
  await callFencedVerb(host, 'activate', 'g1')
  const before = host.systemctlCalls().filter((line) => line === 'reload web.service').length
  await callFencedVerb(host, 'revert', 'g1')
  await callFencedVerb(host, 'revert', 'g1')
  assert.is(look(host), 'old')
  assert.is(host.systemctlCalls().filter((line) => line === 'reload web.service').length, before + 1)
  assert.is(await state(host), 'reverted')
})

test('files that did not change keep their modification time through a revert', async ({ host }) => {
  await armed(host)
  const { mtimeMs } = statSync(join(host.root, 'etc/web/changed.conf'))
  await callFencedVerb(host, 'revert', 'g1')
  assert.is(statSync(join(host.root, 'etc/web/changed.conf')).mtimeMs, mtimeMs)
  assert.not.ok(
    host.systemctlCalls().includes('reload web.service'),
    'the unit was not reloaded, so the rollback does not reload it',
  )
})

for (const verb of ['stage', 'arm', 'activate', 'confirm', 'revert'] as const) {
  test(`after a kill at any point of ${verb}, recovery leaves the host entirely old or entirely new`, async () => {
    let kills = 0
    let at = 1
    for await (const host of identicalHosts(setupByVerb[verb])) {
      host.killAt(at)
      const words = verb === 'arm' ? ['600'] : []
      const doing =
        verb === 'stage' ? uploadAndStageHostFiles(host.session, wanted) : callFencedVerb(host, verb, 'g1', ...words)
      await doing.catch((error: unknown) => {
        if (!(error instanceof FailureError)) throw error
      })
      if (!host.wasKilled()) break
      kills += 1
      await recover(host)
      const seen = look(host)
      assert.not.equal(
        seen,
        'mixed',
        `killed at call ${at} of ${verb}: ${host.read('/var/lib/quorate/generations/g1/journal')}`,
      )
      assert.is(
        host.read('/var/lib/quorate/manifest.json') !== null,
        seen === 'new',
        `the manifest matches the files (call ${at})`,
      )
      if (verb !== 'confirm') assert.is(seen, 'old')
      const left = readdirSync(join(host.root, 'etc/web')).filter((name) => name.includes('quorate'))
      assert.equal(left, [], 'no temporary file stays')
      at += verb === 'activate' || verb === 'revert' ? 1 : 3
    }
    assert.ok(kills > 1, `only ${kills} kills were tried`)
  })
}

test("if the deployer is killed during a rollback, the host's timer finishes it", async () => {
  let kills = 0
  let at = 1
  for await (const host of identicalHosts(activated)) {
    host.killAt(at)
    await callFencedVerb(host, 'revert', 'g1').catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
    })
    if (!host.wasKilled()) break
    kills += 1
    const isOver = (await state(host)) === 'reverted'
    assert.ok(
      isOver || !host.systemctlCalls().includes('stop quorate-revert-g1.timer'),
      `killed at call ${at}: no timer is left`,
    )
    await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
    assert.is(look(host), 'old', `killed at call ${at}`)
    at += 2
  }
  assert.ok(kills > 1, `only ${kills} kills were tried`)
})

test('if confirm and revert arrive at the same time, exactly one succeeds', async () => {
  const winners = new Set<string>()
  let round = 0
  for await (const host of identicalHosts(activated)) {
    const both = round % 2 === 0 ? ['confirm', 'revert'] : ['revert', 'confirm']
    const ends = await Promise.allSettled(both.map((verb) => callFencedVerb(host, verb, 'g1')))
    assert.is(ends.filter(({ status }) => status === 'fulfilled').length, 1)
    const seen = look(host)
    assert.is(await state(host), seen === 'new' ? 'done' : 'reverted')
    winners.add(seen)
    round += 1
    if (round === 12) break
  }
  assert.not.ok(winners.has('mixed'))
})

test('folders that were created for a file are removed with it, even after other steps in between', async ({
  host,
}) => {
  const path = '/etc/web/deep/er/added.conf'
  const gone = {
    path,
    mode: '0600',
    owner: 'root:root',
    store: 'disk',
    expectedHash: contentSha256('added\n'),
    op: 'remove',
  } as const
  const steps = [wanted.files, [put('/etc/web/other.conf', 'x\n', 'absent')], [gone]]
  const there: boolean[] = []
  for (const [index, files] of steps.entries()) {
    const generation = `g${index + 1}`
    await uploadAndStageHostFiles(host.session, { ...wanted, generation, files })
    await callFencedVerb(host, 'arm', generation, '600')
    for (const verb of ['activate', 'confirm']) await callFencedVerb(host, verb, generation)
    there.push(existsSync(join(host.root, 'etc/web/deep')))
  }
  assert.equal(there, [true, true, false])
})

test('systemctl daemon-reload runs only if a step changes a unit file', async ({ host }) => {
  const reloads = () => host.systemctlCalls().filter((line) => line === 'daemon-reload').length
  for (const [generation, path, more] of [
    ['g1', '/etc/web/other.conf', 0],
    ['g2', '/etc/systemd/system/web.service', 1],
  ] as const) {
    await uploadAndStageHostFiles(host.session, { ...wanted, generation, files: [put(path, 'x\n', 'absent')] })
    await callFencedVerb(host, 'arm', generation, '600')
    const before = reloads()
    for (const verb of ['activate', 'confirm']) await callFencedVerb(host, verb, generation)
    assert.is(reloads() - before, more, path)
  }
})

test('record refuses a generation that writes or removes a file, because that needs a step', async ({ host }) => {
  for (const [index, file] of wanted.files.entries()) {
    await uploadAndStageHostFiles(host.session, { ...wanted, files: [file] })
    assert.match((await expectFailure(callFencedVerb(host, 'record', 'g1'))).message, 'without a step', String(index))
    await callFencedVerb(host, 'discard', 'g1')
  }
})

test('a step that was not activated cannot be confirmed', async ({ host }) => {
  await armed(host)
  assert.match((await expectFailure(callFencedVerb(host, 'confirm', 'g1'))).message, 'was not activated')
  assert.is(await state(host), 'armed')
})

test('a timer that fires after the confirmation does nothing', async ({ host }) => {
  await armed(host)
  await callFencedVerb(host, 'activate', 'g1')
  await callFencedVerb(host, 'confirm', 'g1')
  const answer = await rawQuery(host.session, 'host', 'timer', ['g1'], [], 10_000)
  assert.is(answer.refused?.code, 'overtaken')
  assert.is(look(host), 'new')
})

test('the boot guard rolls back an armed generation without reloading any unit', async ({ host }) => {
  await armed(host)
  await callFencedVerb(host, 'activate', 'g1')
  const callCount = host.systemctlCalls().length
  await rawQuery(host.session, 'host', 'guard', [], [], 10_000)
  assert.is(look(host), 'old')
  assert.equal(
    host
      .systemctlCalls()
      .slice(callCount)
      .filter((line) => !line.startsWith('daemon-reload')),
    [],
  )
})

test('every verb that writes refuses an older fencing token', async ({ host }) => {
  await uploadAndStageHostFiles(host.session, wanted)
  await rawQuery(host.session, 'host', 'fence', [], [['raise', '2', 'other']], 10_000)
  for (const [verb, ...args] of [
    ['open', 'g2'],
    ['stage', 'g1'],
    ['discard', 'g1'],
    ['arm', 'g1', '60'],
    ['activate', 'g1'],
    ['confirm', 'g1'],
    ['revert', 'g1'],
    ['settle', 'g1'],
    ['record', 'g1'],
    ['prune'],
  ] as const) {
    const error = await expectFailure(callFencedVerb(host, verb, ...args))
    assert.is(error.exit, 5, verb)
  }
  const lower = await rawQuery(host.session, 'host', 'fence', [], [['raise', '1', 'token']], 10_000)
  assert.is(lower.refused?.code, 'fenced')
})

test("the fence cannot be raised while another run holds the host's lease", async ({ host }) => {
  const lease = ['lease', '60', 'other', 'b3RoZXI=', 'LQ==']
  await rawQuery(host.session, 'host', 'lease', ['take'], [lease], 10_000)
  const raise = (token: string) => rawQuery(host.session, 'host', 'fence', [], [['raise', '2', token]], 10_000)
  assert.is((await raise('token')).refused?.code, 'held')
  assert.is((await raise('other')).refused, null)
})

test('a file that was edited after it was staged is not touched', async ({ host }) => {
  await armed(host)
  host.write('/etc/web/changed.conf', 'edited meanwhile\n')
  const error = await expectFailure(callFencedVerb(host, 'activate', 'g1'))
  assert.instance(error, HostRefusedCallError)
  assert.match(error.message, 'changed since it was staged')
  await callFencedVerb(host, 'revert', 'g1')
  assert.is(host.read('/etc/web/changed.conf'), 'edited meanwhile\n')
})

test('an edit between activation and rollback is saved before the old file is restored', async ({ host }) => {
  await armed(host)
  await callFencedVerb(host, 'activate', 'g1')
  host.write('/etc/web/changed.conf', 'a third content\n')
  await callFencedVerb(host, 'revert', 'g1')
  assert.is(look(host), 'old')
  assert.is(host.read('/var/lib/quorate/generations/g1/old/0.displaced'), 'a third content\n')
})

test('a file that is corrupted during the upload is refused', async ({ host }) => {
  const lying = {
    ...wanted,
    files: [{ ...(wanted.files[0] as StagedFile & { op: 'put' }), hash: contentSha256('something else') }],
  }
  const error = await expectFailure(uploadAndStageHostFiles(host.session, lying))
  assert.match(error.message, 'was corrupted during the upload')
})

test('staging fails if the list of files to verify cannot be written', async ({ host }) => {
  const lying = {
    ...wanted,
    files: [{ ...(wanted.files[0] as StagedFile & { op: 'put' }), hash: contentSha256('something else') }],
  }
  // A folder at the path of the list makes the write fail, as on a full disk.
  host.replace(
    'stat',
    `for each in ${host.root}/run/quorate.*; do mkdir -p "$each/expected"; done; exec /usr/bin/stat "$@"`,
  )
  const error = await expectFailure(uploadAndStageHostFiles(host.session, lying))
  assert.match(error.message, 'cannot write the list of files to check')
})

test('a path that is not a regular file is refused', async ({ host }) => {
  const facts = await inspectHost('host', host.session, {
    ...emptyHostInspectionQuery,
    paths: ['/etc/web/changed.conf', '/etc/web'],
  })
  assert.is(facts.paths['/etc/web']?.kind, 'other')
  mkdirSync(join(host.root, 'etc/web/changed.d'))
  writeFileSync(join(host.root, 'etc/web/changed.d/own.conf'), 'mine\n')
  const error = await expectFailure(
    uploadAndStageHostFiles(host.session, { ...wanted, files: [put('/etc/web/changed.d', 'x\n', 'other')] }),
  )
  assert.match(error.message, 'not a regular file')
})

test('a link is not recorded if it has been replaced since it was inspected', async ({ host }) => {
  const link = { ...put('/etc/web/changed.conf', '', 'link:other.conf'), op: 'keep' } as const
  const error = await expectFailure(
    uploadAndStageHostFiles(host.session, { ...wanted, files: [{ ...link, hash: '-', renderHash: '-' }] }),
  )
  assert.match(error.message, 'inspected')
})

const reading = (path: string) => ({
  title: 'reads',
  run: ['sh', '-c', 'cat "$QUORATE_ROOT$1"', 'x', path],
  exit: [0],
  withinSeconds: 0,
})
const says = (path: string, text: string) => ({ ...reading(path), stdout: `^${text}$` })

test("validators see the staged content at the real paths, while the host's files stay unchanged", async ({ host }) => {
  await uploadAndStageHostFiles(host.session, wanted)
  const absent = { ...reading('/etc/web/removed.conf'), exit: [1] }
  const checks = [says('/etc/web/changed.conf', 'new'), says('/etc/web/deep/er/added.conf', 'added'), absent]
  const { atRealPaths } = await validateStagedFiles(host.session, 'host', 'g1', checks)
  if (userInfo().uid === 0) assert.ok(atRealPaths, 'root may mount')
  assert.is(look(host), 'old')
  const error = await expectFailure(
    validateStagedFiles(host.session, 'host', 'g1', [says('/etc/web/changed.conf', 'old')]),
  )
  assert.match(error.message, 'not installed')
})

test('validators also see new files outside /etc, which do not reach the host', async ({ host }) => {
  host.write('/opt/other', 'other\n')
  const paths = ['/opt/app/one', '/opt/app/deep/two']
  await uploadAndStageHostFiles(host.session, { ...wanted, files: paths.map((path) => put(path, 'new\n', 'absent')) })

  const checks = [...paths.map((path) => says(path, 'new')), says('/opt/other', 'other')]
  const { atRealPaths } = await validateStagedFiles(host.session, 'host', 'g1', checks)
  if (userInfo().uid === 0) assert.ok(atRealPaths, 'root may mount')
  assert.equal(
    paths.map((path) => host.read(path)),
    [null, null],
  )
})

test('if mounts are denied, validators see a copy of the staged file or its folder', async ({ host }) => {
  host.replace('unshare', 'exit 1')
  await uploadAndStageHostFiles(host.session, wanted)
  const inFolder = {
    ...says('/etc/web', 'new'),
    run: ['sh', '-c', 'cat "$QUORATE_ROOT$1/changed.conf" "$QUORATE_ROOT$1/deep/er/added.conf"', 'x', '/etc/web'],
  }
  const { atRealPaths } = await validateStagedFiles(host.session, 'host', 'g1', [
    says('/etc/web/changed.conf', 'new'),
    inFolder,
  ])
  assert.is(atRealPaths, false)
  assert.is(look(host), 'old')
  await expectFailure(validateStagedFiles(host.session, 'host', 'g1', [reading('/etc/web/other.conf')]))
})

test('a rollback raises the serial number of the restored file', async ({ host }) => {
  host.write('/etc/web/changed.conf', 'totem {\n  config_version: 7\n  token: 1\n}\n')
  const before = host.read('/etc/web/changed.conf') ?? ''
  const content = 'totem {\n  config_version: 8\n  token: 2\n}\n'
  const file = put('/etc/web/changed.conf', content, contentSha256(before)) as StagedFile & { op: 'put' }
  await uploadAndStageHostFiles(host.session, {
    ...wanted,
    files: [{ ...file, serial: { prefix: '  config_version: ', onRevert: 9 } }],
  })
  await callFencedVerb(host, 'arm', 'g1', '600')
  await callFencedVerb(host, 'activate', 'g1')
  assert.is(host.read('/etc/web/changed.conf'), content)
  await callFencedVerb(host, 'revert', 'g1')
  assert.is(host.read('/etc/web/changed.conf'), before.replace('7', '9'))
})

test('a file that was restored with a raised serial is not drift, but an earlier manual edit still is', async ({
  host,
}) => {
  const first = 'totem {\n  config_version: 1\n}\n'
  const numbered = (content: string, onRevert: number, expect: string) => {
    const file = put('/etc/web/changed.conf', content, expect) as StagedFile & { op: 'put' }
    return { ...file, serial: { prefix: '  config_version: ', onRevert } }
  }
  const taken = async (generation: string, onRevert: number) => {
    const content = `totem {\n  config_version: ${onRevert - 1}\n  token: 2\n}\n`
    const expect = contentSha256(host.read('/etc/web/changed.conf') ?? '')
    await uploadAndStageHostFiles(host.session, { ...wanted, generation, files: [numbered(content, onRevert, expect)] })
    await callFencedVerb(host, 'arm', generation, '600')
    await callFencedVerb(host, 'activate', generation)
    await callFencedVerb(host, 'revert', generation)
    return (await inspectHost('host', host.session)).managed.map(({ intact }) => intact)
  }
  await uploadAndStageHostFiles(host.session, {
    ...wanted,
    files: [numbered(first, 3, contentSha256(host.read('/etc/web/changed.conf') ?? ''))],
  })
  await callFencedVerb(host, 'arm', 'g1', '600')
  await callFencedVerb(host, 'activate', 'g1')
  await callFencedVerb(host, 'confirm', 'g1')
  assert.equal(await taken('g2', 3), ['yes'])
  assert.is(host.read('/etc/web/changed.conf'), first.replace('1', '3'))
  host.write('/etc/web/changed.conf', first.replace('1', '5'))
  assert.equal(await taken('g3', 7), ['edited'])
})

test('inspection distinguishes an intact file, an edited file and a changed mode', async ({ host }) => {
  await armed(host)
  await callFencedVerb(host, 'activate', 'g1')
  await callFencedVerb(host, 'confirm', 'g1')
  const managed = async () =>
    Object.fromEntries((await inspectHost('host', host.session)).managed.map(({ path, intact }) => [path, intact]))
  assert.equal(await managed(), { '/etc/web/changed.conf': 'yes', '/etc/web/deep/er/added.conf': 'yes' })
  host.write('/etc/web/changed.conf', 'new\n', 0o644)
  writeFileSync(join(host.root, 'etc/web/deep/er/added.conf'), 'edited\n')
  assert.equal(await managed(), { '/etc/web/changed.conf': 'mode', '/etc/web/deep/er/added.conf': 'edited' })
})

test('a second run is refused the lease until the lease has expired', async ({ host }) => {
  const take = (token: string, seconds: string) =>
    rawQuery(host.session, 'host', 'lease', ['take'], [['lease', seconds, token, 'b3duZXI=', 'cnVu']], 10_000)
  assert.is((await take('a', '100')).refused, null)
  const second = await take('b', '100')
  assert.is(second.refused?.code, 'held')
  assert.equal(second.records[0]?.slice(2), ['b3duZXI=', 'cnVu'])
  assert.is((await take('a', '0')).refused, null)
  assert.is((await take('b', '100')).refused, null)
})

test('no lease is granted while a rollback timer can still fire', async ({ host }) => {
  await armed(host)
  const answer = await rawQuery(
    host.session,
    'host',
    'lease',
    ['take'],
    [['lease', '100', 'b', 'Yg==', 'Yg==']],
    10_000,
  )
  assert.is(answer.refused?.code, 'pending')
})

test.run()
