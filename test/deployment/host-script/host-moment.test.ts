/** A user saves a file at the very moment that a step changes it. Runs the real host script on a folder. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { uploadAndStageHostFiles, type StagedFile } from '../../../scripts/lib/deployment/host/client/stage.ts'
import {
  injectBeforeSwap,
  callFencedVerb,
  contentSha256,
  createLocalHost,
  minimalManifest,
  type LocalHost,
} from '../local-host.ts'
import { expectFailureMessage } from '../../tools/failure-of.ts'

const test = suite<{ host: LocalHost }>('what a person saves in the moment of a step')

const names = ['a', 'b', 'gone'] as const
const pathOf = (name: string) => `/etc/web/${name}.conf`

test.before.each(async (context) => {
  context.host = await createLocalHost()
  for (const name of names) context.host.write(pathOf(name), `old ${name}\n`)
})
test.after.each(({ host }) => host.close())

const files = names.map((name): StagedFile => {
  const place = { path: pathOf(name), mode: '0644', owner: 'root:root', store: 'disk' } as const
  const expect = contentSha256(`old ${name}\n`)
  if (name === 'gone') return { ...place, expect, op: 'remove' }
  const after = `new ${name}\n`
  return {
    ...place,
    expect,
    op: 'put',
    hash: contentSha256(after),
    renderHash: contentSha256(after),
    source: Buffer.from(after),
    serial: null,
  }
})

async function activated(host: LocalHost): Promise<void> {
  const record = { manifest: minimalManifest, deployed: '{}\n' }
  await uploadAndStageHostFiles(host.session, { host: 'host', generation: 'g1', files, acts: [], copied: [], record })
  await callFencedVerb(host, 'arm', 'g1', '600')
  await callFencedVerb(host, 'activate', 'g1')
}

/**
 * Simulates a manual edit by running `does` in the files' folder, right before a program moves a file that matches
 * `moved`.
 */
function saving(host: LocalHost, moved: string, does: string): void {
  const saves = `case "$*" in ${moved}) (cd '${host.root}/etc/web' && ${does}) ;; esac`
  for (const name of ['mv', 'perl']) host.replace(name, `${saves}\nexec /usr/bin/${name} "$@"`)
}

const inPlace = (host: LocalHost) => names.map((name) => host.read(pathOf(name)))
/** The contents of all permanently kept files, in order of file name. */
const kept = (host: LocalHost) =>
  readdirSync(join(host.root, 'var/lib/quorate/adopted'))
    .filter((name) => name !== 'list')
    .map((name) => host.read(`/var/lib/quorate/adopted/${name}`))
const beside = (host: LocalHost) => readdirSync(join(host.root, 'etc/web')).filter((name) => name.endsWith('~'))

for (const [how, does, saved] of [
  ['into the file', 'echo mine >>b.conf', 'old b\nmine\n'],
  ['by another file in its place', 'echo mine >b.new && /bin/mv b.new b.conf', 'mine\n'],
] as const) {
  test(`while others are put in place, and ${how}: a revert brings it back`, async ({ host }) => {
    saving(host, '*/a.conf*', does)
    await activated(host)
    assert.equal(inPlace(host), ['new a\n', 'new b\n', null])
    await callFencedVerb(host, 'revert', 'g1')
    assert.equal(inPlace(host), ['old a\n', saved, 'old gone\n'])
    assert.equal(beside(host), [])
  })

  test(`while others are put in place, and ${how}: a step that is confirmed keeps it for good, and names it`, async ({
    host,
  }) => {
    saving(host, '*/a.conf*', does)
    await activated(host)
    const { records } = await callFencedVerb(host, 'confirm', 'g1')
    const [, , place = ''] =
      records.find(([kind, path, at]) => kind === 'kept' && path === pathOf('b') && at?.endsWith('edited')) ?? []
    assert.is(host.read(place), saved)
    assert.equal(beside(host), [])
  })
}

test('by another file in its place, in the last moment before the two are swapped', async ({ host }) => {
  const saves = String.raw`open my $new, ">", "$place.new"; print $new "mine\n"; close $new; rename "$place.new", $place`
  injectBeforeSwap(host, saves)
  await activated(host)
  assert.equal(inPlace(host), ['new a\n', 'new b\n', null])
  injectBeforeSwap(host, '')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['mine\n', 'mine\n', 'old gone\n'])
  assert.equal(beside(host), [])
})

test('nothing, and the step is killed before the two are swapped: the new file is not taken for an edit', async ({
  host,
}) => {
  injectBeforeSwap(host, 'kill "KILL", 0')
  await activated(host).catch(() => {})
  assert.ok(beside(host).includes('.quorate-g1-0-was~'))
  injectBeforeSwap(host, '')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\n', 'old gone\n'])
  assert.equal(beside(host), [])
})

test('nothing, and the revert is killed before the two are swapped: the next one ends it', async ({ host }) => {
  await activated(host)
  injectBeforeSwap(host, 'kill "KILL", 0')
  await callFencedVerb(host, 'revert', 'g1').catch(() => {})
  assert.ok(beside(host).includes('.quorate-g1-0-off~'))
  injectBeforeSwap(host, '')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\n', 'old gone\n'])
  assert.equal(beside(host), [])
})

test('into the file, on a file system that swaps nothing', async ({ host }) => {
  saving(host, '*/b.conf', 'echo mine >>b.conf')
  injectBeforeSwap(host, 'return -1')
  await activated(host)
  assert.equal(inPlace(host), ['new a\n', 'new b\n', null])
  saving(host, 'nothing', ':')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\nmine\n', 'old gone\n'])
  assert.equal(beside(host), [])
})

test('nothing, on a host without Perl: the files come and go all the same', async ({ host }) => {
  host.replace('perl', 'exit 127')
  await activated(host)
  assert.equal(inPlace(host), ['new a\n', 'new b\n', null])
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\n', 'old gone\n'])
  assert.equal(beside(host), [])
})

test('nothing, and Perl alone is killed between two files: the step fails, and goes back', async ({ host }) => {
  injectBeforeSwap(host, 'kill "KILL", $$ if $place =~ /b.conf$/')
  assert.match(await expectFailureMessage(activated(host)), 'cannot move the new files into place')
  injectBeforeSwap(host, '')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\n', 'old gone\n'])
  assert.equal(beside(host), [])
})

test('in the last moment before the file is removed', async ({ host }) => {
  saving(host, '*/gone.conf*was~', 'echo mine >>gone.conf')
  await activated(host)
  await callFencedVerb(host, 'confirm', 'g1')
  assert.is(host.read(pathOf('gone')), null)
  assert.ok(kept(host).includes('old gone\nmine\n'))
})

test('in the last moment before the old file comes back, however often', async ({ host }) => {
  await activated(host)
  saving(host, '*back~*/b.conf*', 'echo mine >>b.conf')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(
    inPlace(host),
    names.map((name) => `old ${name}\n`),
  )
  assert.ok(kept(host).includes('new b\nmine\n'))
  assert.equal(beside(host), [])
})

test('when the step is killed before anybody has looked', async ({ host }) => {
  saving(host, '*/a.conf*', 'echo mine >>b.conf')
  host.replace('sha256sum', 'case "$*" in *replaced) kill -KILL 0 ;; esac\nexec /usr/bin/sha256sum "$@"')
  await activated(host).catch(() => {})
  assert.is(host.read(pathOf('b')), 'new b\n')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(inPlace(host), ['old a\n', 'old b\nmine\n', 'old gone\n'])
  assert.equal(beside(host), [])
})

test('under a path that has no file yet: theirs stays, and the step goes back', async ({ host }) => {
  const added = { ...(files[0] as StagedFile & { op: 'put' }), path: pathOf('added'), expect: 'absent' }
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation: 'g2',
    files: [added],
    acts: [],
    copied: [],
    record: null,
  })
  await callFencedVerb(host, 'arm', 'g2', '600')
  saving(host, '*/added.conf', 'echo mine >added.conf')
  await callFencedVerb(host, 'activate', 'g2').then(
    () => assert.unreachable('it was overwritten'),
    () => {},
  )
  await callFencedVerb(host, 'revert', 'g2')
  assert.is(host.read(pathOf('added')), 'mine\n')
})

test.run()
