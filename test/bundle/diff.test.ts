import { applyPatch } from 'diff'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { ManagedFile, FileContent } from '../../renderers/renderer.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { createChangedLineCounter, buildFileDiffs, type FileDiff } from '../../scripts/lib/bundle/diff.ts'
import { emptyLabDesiredState, renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { formatWithPlaceholders } from '../../scripts/lib/bundle/text.ts'
import { assertContract } from '../contracts/contract.ts'
import { renderMeshLab } from '../deployment/labs/small-lab.ts'
import { sampleFile, sampleHost, sampleLab, samplePart, toyRenderer } from './sample.ts'

const hole = { secret: 'toy.key', kind: 'rsa-key-pair', half: 'private' } as const

function rendering(
  hosts: readonly string[],
  fileOf: (host: string) => ManagedFile,
  fingerprints: Record<string, string> = {},
  id = 'toy',
): LabRendering {
  return renderLab(
    sampleLab(hosts.map((name) => sampleHost(name))),
    [toyRenderer((name) => [samplePart(id, [fileOf(name)])])],
    fingerprints,
  ).rendering
}

function between(before: LabRendering, after: LabRendering): readonly FileDiff[] {
  return buildFileDiffs(before, after, listRenderedFileChanges(before, after))
}

function single(before: FileContent, after: FileContent): FileDiff {
  const [diff] = between(
    rendering(['n1'], () => sampleFile('/a', before)),
    rendering(['n1'], () => sampleFile('/a', after)),
  )
  if (diff === undefined) throw new Error('no difference')
  return diff
}

test('applying the hunks to the old text gives the new text, and the line counts match', async () => {
  const lines = fc.array(fc.constantFrom('a', 'b', '- c', '+ d', '@@ x', ''), { maxLength: 30 })
  await fc.assert(
    fc.property(lines, lines, fc.boolean(), (left, right, withEnd) => {
      const before = `start\n${left.join('\n')}\n`
      const after = `start\n${right.join('\n')}${withEnd ? '\n' : ''}.`
      const diff = single([before], [after])
      assert.is(applyPatch(before, `--- a\n+++ b\n${diff.hunks}`), after)
      assert.is(
        diff.added - diff.removed,
        after.replace(/\n$/, '').split('\n').length - before.replace(/\n$/, '').split('\n').length,
      )
    }),
  )
})

test('the changed line count is the larger of the added and removed lines, per host', () => {
  const texts: Readonly<Record<string, string>> = { n1: 'a\nx\nc\n', n2: 'x\ny\nz\nb\nc\n', n3: 'x\n', n4: 'a\nx\nc\n' }
  const before = rendering(Object.keys(texts), () => sampleFile('/a', ['a\nb\nc\n']))
  const after = rendering(Object.keys(texts), (name) => sampleFile('/a', [texts[name] ?? '']))
  assert.equal(listRenderedFileChanges(before, after).map(createChangedLineCounter(before, after)), [1, 3, 3, 1])
})

test('an identical diff on several hosts is listed once, with the hosts sorted', () => {
  const before = rendering(['n1', 'n2', 'n10'], () => sampleFile('/a', ['1\n']))
  const after = rendering(['n1', 'n2', 'n10'], (name) => sampleFile('/a', [name === 'n2' ? '3\n' : '2\n']))
  assert.equal(
    between(before, after).map(({ hosts }) => hosts),
    [['n1', 'n10'], ['n2']],
  )
})

test('hosts with different files share a diff if the changed lines and their context are equal', () => {
  const text = (name: string, last: string) => [`# ${name}\n${'same\n'.repeat(5)}${last}\n`]
  const before = rendering(['n1', 'n2'], (name) => sampleFile('/a', text(name, 'old')))
  const after = rendering(['n1', 'n2'], (name) => sampleFile('/a', text(name, 'new')))
  assert.equal(
    between(before, after).map(({ hosts, added, removed }) => [hosts, added, removed]),
    [[['n1', 'n2'], 1, 1]],
  )
})

test('if only the context lines differ, the hosts share a diff without context', () => {
  const before = rendering(['n1', 'n2'], (name) => sampleFile('/a', [`# ${name}\nold\n`]))
  const after = rendering(['n1', 'n2'], (name) => sampleFile('/a', [`# ${name}\nnew\n`]))
  assert.equal(
    between(before, after).map(({ hosts, hunks }) => [hosts, hunks]),
    [[['n1', 'n2'], '@@ -2,1 +2,1 @@\n-old\n+new\n']],
  )
})

test('the diff of a new or removed file counts all its lines, even 10,000', () => {
  const long = rendering(['n1'], () => sampleFile('/a', ['line\n'.repeat(10_000)]))
  const [next] = between(emptyLabDesiredState('sample'), long)
  assert.equal([next?.kind, next?.added, next?.removed], ['new', 10_000, 0])
  const [old] = between(long, emptyLabDesiredState('sample'))
  assert.equal([old?.kind, old?.added, old?.removed], ['removed', 0, 10_000])
})

test('long texts that are too different get line counts but no hunks', () => {
  const many = (word: string) => [Array.from({ length: 20_000 }, (_, index) => `${word}${index}\n`).join('')]
  const diff = single(many('a'), many('b'))
  assert.equal([diff.hunks, diff.added, diff.removed], [null, 20_000, 20_000])
})

test('a diff shows placeholders by name', () => {
  const diff = single(
    ['old\n'],
    ['password ', { secret: 'toy', kind: 'text', half: 'whole' }, '\nversion ', { serial: 'toy' }, '\n', hole],
  )
  assert.match(diff.hunks ?? '', /^\+password <secret toy>$/m)
  assert.match(diff.hunks ?? '', /^\+version <serial>$/m)
  assert.match(diff.hunks ?? '', /^\+<secret toy\.key \(private\)>$/m)
})

test('a diff notes changes to the part, mode, owner and secrets', () => {
  const before = rendering(['n1'], () => sampleFile('/a', ['x\n', hole]), { 'toy.key': 'f00d' }, 'toy.old')
  const after = rendering(
    ['n1'],
    () => sampleFile('/a', ['x\n', hole], { mode: '0600', owner: 'root:adm' }),
    { 'toy.key': 'beef' },
    'toy.new',
  )
  const [diff] = between(before, after)
  assert.is(diff?.hunks, '')
  assert.equal(diff?.notes, [
    'now written by toy.new instead of toy.old',
    'mode 0644 → 0600',
    'owner root:root → root:adm',
    'secret toy.key changed or was re-encrypted (value not shown)',
  ])
})

test('the diff of a shared file notes that quorate manages only its own entries', () => {
  const shared = sampleFile('/etc/pve/a', ['dir: a\n\n'], { store: 'pmxcfs', own: { by: 'sections' } })
  const [diff] = between(
    emptyLabDesiredState('toy'),
    rendering(['n1'], () => shared),
  )
  assert.equal(diff?.notes, ['shared file: quorate manages only these entries'])
})

test('the diff of a removed file marked "stays" notes that the file remains on the host', () => {
  const before = rendering(['n1'], () => sampleFile('/etc/hosts', ['x\n'], { stays: true }))
  const [diff] = between(before, emptyLabDesiredState('toy'))
  assert.equal([diff?.kind, diff?.notes], ['removed', ['the file stays on the host, which may still need it']])
})

test('a diff notes that a secret is now set, or no longer set', () => {
  const unset = rendering(['n1'], () => sampleFile('/a', [hole]))
  const set = rendering(['n1'], () => sampleFile('/a', [hole]), { 'toy.key': 'f00d' })
  assert.equal(between(unset, set)[0]?.notes, ['secret toy.key is now set (value not shown)'])
  assert.equal(between(set, unset)[0]?.notes, ['secret toy.key is no longer set'])
})

test('a file whose old content is unknown gets no hunks, and is not treated as empty', () => {
  const before = { ...rendering(['n1'], () => sampleFile('/a', ['1\n'])), contents: {} }
  const after = rendering(['n1'], () => sampleFile('/a', ['1\n2\n']))
  assert.equal(between(before, after)[0]?.hunks, null)
})

test('the changes document matches its contract', () => {
  const before = rendering(['n1', 'n2'], () => sampleFile('/a', ['1\n']))
  const after = rendering(['n1'], () => sampleFile('/a', ['2\n']))
  const changes = listRenderedFileChanges(before, after)
  const diffs = buildFileDiffs(before, after, changes)
  const document = {
    format: 1,
    lab: 'sample',
    base: { commit: null, note: 'why' },
    code: [],
    changes,
    diffs,
    sinceDeployed: null,
  }
  assertContract('changes', document)
  assert.throws(() => assertContract('changes', { ...document, diffs: [{ ...diffs[0], kind: 'moved' }] }))
})

test('a key placeholder is displayed with its name and its half', () =>
  assert.is(formatWithPlaceholders([hole, '\n']), '<secret toy.key (private)>\n'))

test('a key that moves between the lab and its host is shown as a different key', () => {
  const before = renderMeshLab(['n1', 'n2'], { 'tinc.mesh.n1': 'x', 'tinc.mesh.n2': 'x' })
  const after = renderMeshLab(['n1', 'n2'], { 'tinc.mesh.n2': 'x' }, { keys: { n1: 'on-host' } })
  const shown = (from: LabRendering, to: LabRendering) => {
    const [own] = buildFileDiffs(from, to, listRenderedFileChanges(from, to)).filter(({ path }) =>
      path.endsWith('rsa_key.priv'),
    )
    return [own?.hunks, own?.notes]
  }
  assert.equal(shown(before, after), [
    '@@ -1,1 +1,1 @@\n-<secret tinc.mesh.n1 (private)>\n+<key tinc.mesh.n1 (private), made on n1>\n',
    ['secret tinc.mesh.n1 is a different key, now generated on n1'],
  ])
  assertContract('rendering', after)
  assert.equal(shown(after, before)[1], ['secret tinc.mesh.n1 is a different key, now stored in the lab'])
})

test.run()
