import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Part, FileContent } from '../../renderers/renderer.ts'
import { canonicalJson } from '../../scripts/lib/bundle/canonical.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { emptyLabDesiredState, renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { sampleFile, sampleHost, sampleLab, samplePart, toyRenderer } from './sample.ts'

type Contents = Readonly<Record<string, Readonly<Record<string, string>>>>

/** Builds a rendering from file contents, keyed by host and path. */
function rendering(contents: Contents): LabRendering {
  const parts = (name: string) => [
    samplePart(
      'toy',
      Object.entries(contents[name] ?? {}).map(([path, text]) => sampleFile(path, [text])),
    ),
  ]
  return renderLab(sampleLab(Object.keys(contents).map((name) => sampleHost(name))), [toyRenderer(parts)], {}).rendering
}

function one(parts: readonly Part[], fingerprints: Record<string, string> = {}): LabRendering {
  return renderLab(sampleLab([sampleHost('n1')]), [toyRenderer(() => parts)], fingerprints).rendering
}

const anyContents = fc.dictionary(
  fc.constantFrom('n1', 'n2', 'n10'),
  fc.dictionary(fc.constantFrom('/etc/a', '/etc/b', '/etc/b.d'), fc.constantFrom('1\n', '2\n')),
)

test('a rendering has no changes against itself, even after a JSON round trip', async () => {
  await fc.assert(
    fc.property(anyContents, (contents) => {
      const some = rendering(contents)
      assert.equal(listRenderedFileChanges(some, some), [])
      assert.equal(listRenderedFileChanges(some, JSON.parse(JSON.stringify(some)) as LabRendering), [])
    }),
  )
})

test('applying the listed changes to the old rendering gives exactly the new one', async () => {
  await fc.assert(
    fc.property(anyContents, anyContents, (left, right) => {
      const files = textsOf(rendering(left))
      const after = rendering(right)
      for (const change of listRenderedFileChanges(rendering(left), after)) {
        const key = `${change.host} ${change.path}`
        assert.is(Object.hasOwn(files, key), change.kind !== 'new')
        if (change.contentAfter === null) delete files[key]
        else files[key] = after.contents[change.contentAfter] ?? []
      }
      assert.is(canonicalJson(files), canonicalJson(textsOf(after)))
    }),
  )
})

test('files marked "stays" remain if their host or service leaves, but not if only their entry is removed', () => {
  const [always, unless] = [{ stays: true }, { stays: 'unless-taken-out' }] as const
  const needed = samplePart('toy.way', [sampleFile('/needed', ['1'], always), sampleFile('/key', ['1'], always)])
  const key = samplePart('toy.anna', [sampleFile('/anna', ['1'], unless)])
  const all = one([needed, key])
  const staying = (after: LabRendering) =>
    Object.fromEntries(listRenderedFileChanges(all, after).map(({ path, stays = false }) => [path, stays]))
  const n1 = all.hosts['n1']
  assert.ok(n1)
  assert.equal(staying(one([samplePart('toy.way', [sampleFile('/needed', ['1'], always)]), key])), { '/key': false })
  assert.equal(staying(one([needed])), { '/anna': false })
  assert.equal(staying(one([key])), { '/key': true, '/needed': true })
  const without = { ...n1, services: {}, parts: [] }
  assert.equal(staying({ ...all, hosts: { n1: without } }), { '/anna': true, '/key': true, '/needed': true })
  const others = { n1: { ...without, leaves: true as const }, n2: { ...n1, host: 'n2' } }
  const ofFirst = listRenderedFileChanges(all, { ...all, hosts: others }).filter(({ host: name }) => name === 'n1')
  assert.ok(ofFirst.length === 3 && ofFirst.every(({ stays }) => stays === true))
})

/** The file contents of a rendering, keyed by host and path. */
function textsOf(some: LabRendering): Record<string, FileContent> {
  const bundles = Object.values(some.hosts)
  const files = bundles.flatMap((bundle) =>
    bundle.parts.flatMap(({ files: own }) => own.map((each) => [bundle.host, each] as const)),
  )
  return Object.fromEntries(files.map(([name, { path, content }]) => [`${name} ${path}`, some.contents[content] ?? []]))
}

test('changes are sorted by host and path, in code-unit order', () => {
  const changes = listRenderedFileChanges(
    emptyLabDesiredState('sample'),
    rendering({ n2: { '/etc/b': '1\n', '/etc/B': '1\n' }, n10: { '/etc/a': '1\n' } }),
  )
  assert.equal(
    changes.map((change) => `${change.host}:${change.path} ${change.kind}`),
    ['n10:/etc/a new', 'n2:/etc/B new', 'n2:/etc/b new'],
  )
})

test('the files of a host that left the lab are listed as removed', () => {
  const [change, ...more] = listRenderedFileChanges(
    rendering({ n1: {}, n2: { '/etc/a': '1\n' } }),
    rendering({ n1: {} }),
  )
  assert.equal(more, [])
  assert.is(change?.kind, 'removed')
  assert.is(change?.after, null)
  assert.is(change?.contentAfter, null)
})

test('a new mode or a new ciphertext of a secret is a change, even if the content is the same', () => {
  const hole = { secret: 'toy', kind: 'text', half: 'whole' } as const
  const [mode] = listRenderedFileChanges(
    one([samplePart('toy', [sampleFile('/a')])]),
    one([samplePart('toy', [sampleFile('/a', ['text\n'], { mode: '0600' })])]),
  )
  assert.is(mode?.kind, 'changed')
  assert.is(mode?.contentBefore, mode?.contentAfter)
  const secret = [samplePart('toy', [sampleFile('/a', [hole, '\n'])])]
  assert.is(listRenderedFileChanges(one(secret, { toy: 'a' }), one(secret, { toy: 'b' })).length, 1)
  assert.is(listRenderedFileChanges(one(secret, { toy: 'a' }), one(secret, { toy: 'a', unused: 'b' })).length, 0)
})

test('a file that moves to another part is listed as changed in the new part, even with the same content', () => {
  const changes = listRenderedFileChanges(
    one([samplePart('toy.old', [sampleFile('/a')])]),
    one([samplePart('toy.new', [sampleFile('/a')])]),
  )
  assert.equal(
    changes.map(({ part: id, kind }) => [id, kind]),
    [['toy.new', 'changed']],
  )
  assert.is(changes[0]?.before, changes[0]?.after)
})

test('a part that differs only in its layer has no file changes', () => {
  assert.equal(
    listRenderedFileChanges(
      one([samplePart('toy', [sampleFile('/a')])]),
      one([samplePart('toy', [sampleFile('/a')], { layer: 2 })]),
    ),
    [],
  )
})

test.run()
