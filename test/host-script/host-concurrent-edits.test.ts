/** A user saves a file at the very moment that a step changes it. Runs the real host script on a folder. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { uploadAndStageHostFiles, type StagedFile } from '../../scripts/lib/hosts/client/stage.ts'
import {
  injectBeforeSwap,
  callFencedVerb,
  contentSha256,
  createLocalHost,
  minimalManifest,
  type LocalHost,
} from '../deployment/local-host.ts'
import { expectFailureMessage } from '../tools/assert-refused.ts'

const test = suite<{ host: LocalHost }>('host script: manual edits during a step')

const names = ['a', 'b', 'gone'] as const
const pathOf = (name: string) => `/etc/web/${name}.conf`

test.before.each(async (context) => {
  context.host = await createLocalHost()
  for (const name of names) context.host.write(pathOf(name), `old ${name}\n`)
})
test.after.each(({ host }) => host.close())

const files = names.map((name): StagedFile => {
  const place = { path: pathOf(name), mode: '0644', owner: 'root:root', store: 'disk' } as const
  const expectedHash = contentSha256(`old ${name}\n`)
  if (name === 'gone') return { ...place, expectedHash, op: 'remove' }
  const after = `new ${name}\n`
  return {
    ...place,
    expectedHash,
    op: 'put',
    hash: contentSha256(after),
    renderHash: contentSha256(after),
    source: Buffer.from(after),
    serial: null,
  }
})

async function activated(host: LocalHost): Promise<void> {
  const record = { manifest: minimalManifest, deployed: '{}\n' }
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation: 'g1',
    files,
    actions: [],
    copyRestoreActions: [],
    record,
  })
  await callFencedVerb(host, 'arm', 'g1', '600')
  await callFencedVerb(host, 'activate', 'g1')
}

/**
 * Simulates a manual edit by running `does` in the files' folder, right before a program moves a file that matches
 * `moved`.
 */
function editBeforeMove(host: LocalHost, moved: string, does: string): void {
  // Staging also runs perl, to copy the old files.
  const saves = `case "$*" in */old/0\\ *) ;; ${moved}) (cd '${host.root}/etc/web' && ${does}) ;; esac`
  for (const name of ['mv', 'perl']) host.replace(name, `${saves}\nexec /usr/bin/${name} "$@"`)
}

const inPlace = (host: LocalHost) => names.map((name) => host.read(pathOf(name)))
/** The contents of all permanently kept files, in order of file name. */
const kept = (host: LocalHost) =>
  readdirSync(join(host.root, 'var/lib/quorate/adopted'))
    .filter((name) => name !== 'list')
    .map((name) => host.read(`/var/lib/quorate/adopted/${name}`))
const temporaryFiles = (host: LocalHost) => readdirSync(join(host.root, 'etc/web')).filter((name) => name.endsWith('~'))

for (const [how, does, saved] of [
  ['in place', 'echo mine >>b.conf', 'old b\nmine\n'],
  ['that replaces a file', 'echo mine >b.new && /bin/mv b.new b.conf', 'mine\n'],
] as const) {
  test(`an edit ${how} while other files are installed is restored by a rollback`, async ({ host }) => {
    editBeforeMove(host, '*/a.conf*', does)
    await activated(host)
    assert.equal(inPlace(host), ['new a\n', 'new b\n', null])
    await callFencedVerb(host, 'revert', 'g1')
    assert.equal(inPlace(host), ['old a\n', saved, 'old gone\n'])
    assert.equal(temporaryFiles(host), [])
  })

  test(`an edit ${how} while other files are installed is saved and reported when the step is confirmed`, async ({
    host,
  }) => {
    editBeforeMove(host, '*/a.conf*', does)
    await activated(host)
    const { records } = await callFencedVerb(host, 'confirm', 'g1')
    const [, , place = ''] =
      records.find(([kind, path, at]) => kind === 'kept' && path === pathOf('b') && at?.endsWith('edited')) ?? []
    assert.is(host.read(place), saved)
    assert.equal(temporaryFiles(host), [])
  })
}

test('a file that is replaced manually just before the swap is restored by a rollback', async ({ host }) => {
  const saves = String.raw`open my $new, ">", "$place.new"; print $new "mine\n"; close $new; rename "$place.new", $place`
  injectBeforeSwap(host, saves)
  await activated(host)
  assert.equal(inPlace(host), ['new a\n', 'new b\n', null])
  injectBeforeSwap(host, '')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['mine\n', 'mine\n', 'old gone\n'])
  assert.equal(temporaryFiles(host), [])
})

test('if the step is killed before the swap, the new file is not mistaken for a manual edit', async ({ host }) => {
  injectBeforeSwap(host, 'kill "KILL", 0')
  await activated(host).catch(() => {})
  assert.ok(temporaryFiles(host).includes('.quorate-g1-0-was~'))
  injectBeforeSwap(host, '')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\n', 'old gone\n'])
  assert.equal(temporaryFiles(host), [])
})

test('if a rollback is killed before the swap, the next rollback finishes it', async ({ host }) => {
  await activated(host)
  injectBeforeSwap(host, 'kill "KILL", 0')
  await callFencedVerb(host, 'revert', 'g1').catch(() => {})
  assert.ok(temporaryFiles(host).includes('.quorate-g1-0-off~'))
  injectBeforeSwap(host, '')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\n', 'old gone\n'])
  assert.equal(temporaryFiles(host), [])
})

test('a last-moment edit is restored by a rollback on a file system without atomic swaps', async ({ host }) => {
  editBeforeMove(host, '*/b.conf', 'echo mine >>b.conf')
  injectBeforeSwap(host, 'return -1')
  await activated(host)
  assert.equal(inPlace(host), ['new a\n', 'new b\n', null])
  editBeforeMove(host, 'nothing', ':')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\nmine\n', 'old gone\n'])
  assert.equal(temporaryFiles(host), [])
})

test('files are installed and rolled back on a host without Perl', async ({ host }) => {
  host.replace('perl', 'exit 127')
  await activated(host)
  assert.equal(inPlace(host), ['new a\n', 'new b\n', null])
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\n', 'old gone\n'])
  assert.equal(temporaryFiles(host), [])
})

test('if only Perl is killed between two files, the step fails and can be rolled back', async ({ host }) => {
  injectBeforeSwap(host, 'kill "KILL", $$ if $place =~ /b.conf$/')
  assert.match(await expectFailureMessage(activated(host)), 'cannot move the new files into place')
  injectBeforeSwap(host, '')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\n', 'old gone\n'])
  assert.equal(temporaryFiles(host), [])
})

test('an edit just before a file is removed is saved', async ({ host }) => {
  editBeforeMove(host, '*/gone.conf*was~', 'echo mine >>gone.conf')
  await activated(host)
  await callFencedVerb(host, 'confirm', 'g1')
  assert.is(host.read(pathOf('gone')), null)
  assert.ok(kept(host).includes('old gone\nmine\n'))
})

test('an edit just before a rollback restores the old file is saved', async ({ host }) => {
  await activated(host)
  editBeforeMove(host, '*back~*/b.conf*', 'echo mine >>b.conf')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(
    inPlace(host),
    names.map((name) => `old ${name}\n`),
  )
  assert.ok(kept(host).includes('new b\nmine\n'))
  assert.equal(temporaryFiles(host), [])
})

test('an edit is restored by a rollback even if the step was killed before it checked for edits', async ({ host }) => {
  editBeforeMove(host, '*/a.conf*', 'echo mine >>b.conf')
  host.replace('sha256sum', 'case "$*" in *replaced) kill -KILL 0 ;; esac\nexec /usr/bin/sha256sum "$@"')
  await activated(host).catch(() => {})
  assert.is(host.read(pathOf('b')), 'new b\n')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\nmine\n', 'old gone\n'])
  assert.equal(temporaryFiles(host), [])
})

test('a file that is created at the last moment at a new path is not overwritten, and activation fails', async ({
  host,
}) => {
  const added = { ...(files[0] as StagedFile & { op: 'put' }), path: pathOf('added'), expectedHash: 'absent' }
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation: 'g2',
    files: [added],
    actions: [],
    copyRestoreActions: [],
    record: null,
  })
  await callFencedVerb(host, 'arm', 'g2', '600')
  editBeforeMove(host, '*/added.conf', 'echo mine >added.conf')
  await callFencedVerb(host, 'activate', 'g2').then(
    () => assert.unreachable('it was overwritten'),
    () => {},
  )
  await callFencedVerb(host, 'revert', 'g2')
  assert.is(host.read(pathOf('added')), 'mine\n')
})

test.run()
