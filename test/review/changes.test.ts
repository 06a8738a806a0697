import { stripVTControlCharacters } from 'node:util'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { unifiedDiff, type FileDiff } from '../../scripts/lib/bundle/diff.ts'
import { formatFileDiffsAsMarkdown } from '../../scripts/lib/review/markdown/changes-markdown.ts'
import { formatFileDiffs } from '../../scripts/lib/review/text/changes-text.ts'
import { escapeInvisibleChars } from '../../scripts/lib/review/escape-invisible.ts'
import type { ManualFileEditDiff } from '../../scripts/lib/hosts/state/manual-edits.ts'
import { formatManualFileEditDiff } from '../../scripts/lib/review/text/outcome-text.ts'

function diff(over: Partial<FileDiff> = {}): FileDiff {
  const hunks = '@@ -1,2 +1,2 @@\n same\n-old\n+new\n'
  return {
    hosts: ['pve1', 'pve2'],
    path: '/etc/toy',
    service: 'toy',
    part: 'toy.a',
    kind: 'changed',
    added: 1,
    removed: 1,
    hunks,
    notes: [],
    ...over,
  }
}

const next = diff({ kind: 'new', hosts: ['pve3'], added: 2, removed: 0, hunks: '@@ -0,0 +1,2 @@\n+a\n+b\n' })
const colourless = { colour: false }

test('an empty diff prints "no changes"', () => {
  assert.is(formatFileDiffs([], colourless), 'no changes\n')
  assert.is(formatFileDiffsAsMarkdown([]), 'no changes\n')
})

test('the terminal output shows each diff once, under its hosts', () => {
  const text = formatFileDiffs([diff({ notes: ['mode 0644 → 0600'] }), next], colourless)
  assert.is(
    text,
    [
      'pve1 pve2  /etc/toy  +1 −1  toy.a',
      '  ! mode 0644 → 0600',
      '  @@ -1,2 +1,2 @@',
      '   same',
      '  -old',
      '  +new',
      '',
      'pve3  /etc/toy  new, 2 lines  toy.a',
      '  +a',
      '  +b',
      '',
      '3 files on 3 hosts: 1 new, 2 changed',
      '',
    ].join('\n'),
  )
})

test('the coloured output has the same text as the plain one', () => {
  const coloured = formatFileDiffs([diff(), next], { colour: true })
  assert.is.not(coloured, stripVTControlCharacters(coloured))
  assert.is(stripVTControlCharacters(coloured), formatFileDiffs([diff(), next], colourless))
})

test('a diff without hunks shows its line counts, or that the content is unchanged', () => {
  const large = diff({ hunks: null, added: 20_000, removed: 1 })
  assert.match(formatFileDiffs([large], colourless), /1 line before, 20000 lines after/)
  assert.match(formatFileDiffsAsMarkdown([large]), /1 line before, 20000 lines after/)
  assert.match(
    formatFileDiffs([diff({ hunks: '', added: 0, removed: 0, notes: ['owner a:a → b:b'] })], colourless),
    /content unchanged/,
  )
})

test('Markdown shows a diff in a code fence, and collapses a long one', () => {
  assert.is(
    formatFileDiffsAsMarkdown([diff()]),
    '**`pve1`** · **`pve2`** &nbsp; `/etc/toy` +1 −1 (`toy.a`)\n\n```diff\n@@ -1,2 +1,2 @@\n same\n-old\n+new\n```\n\n2 files on 2 hosts: 2 changed\n',
  )
  const long = formatFileDiffsAsMarkdown([diff({ hunks: `@@ -0,0 +1,50 @@\n${'+x\n'.repeat(50)}` })])
  assert.match(long, /<details><summary>51 lines<\/summary>\n\n```diff\n[^]*\n```\n\n<\/details>/)
})

const hostile = [
  '```',
  '`````',
  '</details>',
  '<script>',
  '@somebody',
  '| a | b |',
  '\u202e',
  '\u0000',
  '\u001b[31m',
  '\u200b',
  '![x](http://x)',
  '\u2028',
  '\r',
]

test('no line of a diff can escape its code fence', async () => {
  const anyLine = fc
    .tuple(fc.constantFrom('+', '-', ' '), fc.constantFrom(...hostile, 'plain'))
    .map((both) => both.join(''))
  await fc.assert(
    fc.property(fc.array(anyLine, { minLength: 1 }), (lines) => {
      const markdown = formatFileDiffsAsMarkdown([
        diff({ hunks: `@@ -1 +1 @@\n${lines.map((line) => `${line}\n`).join('')}` }),
      ])
      const [, ticks = '', inside = '', after = ''] =
        /\n\n(`{3,})diff\n([^]*?)\n {0,3}\1`*\n([^]*)$/.exec(markdown) ?? []
      assert.ok(ticks.length >= 3)
      assert.equal(inside.split('\n'), ['@@ -1 +1 @@', ...lines.map(escapeInvisibleChars)])
      assert.not.match(after, /somebody|script|http/)
    }),
  )
})

test('a path, part, host or note stays in its code span', () => {
  for (const text of hostile) {
    const markdown = formatFileDiffsAsMarkdown([
      diff({ path: `a${text}b`, part: text, hosts: [text], notes: [`${text} x ${text}`] }),
    ])
    const outside = markdown.replaceAll(/(?<!`)(`+)(?!`)[^]*?(?<!`)\1(?!`)/g, '')
    assert.not.match(outside, /somebody|script|details|http|\|/)
  }
})

test('invisible, bidirectional and control characters are shown as code points', () => {
  for (const code of [
    0, 7, 13, 27, 0x7f, 0x85, 0xa0, 0xad, 0x200b, 0x200f, 0x202e, 0x2028, 0x2066, 0x3164, 0xfeff, 0xfe0f, 0xe000,
    0xe0041,
  ]) {
    const shown = escapeInvisibleChars(`a${String.fromCodePoint(code)}b`)
    assert.is(shown, `a‹U+${code.toString(16).toUpperCase().padStart(4, '0')}›b`)
  }
  assert.is(escapeInvisibleChars('\ta b ä 中 é → '), '\ta b ä 中 é → ')
  assert.match(formatFileDiffs([diff({ hunks: '@@ -1 +1 @@\n+\u001b]0;x\u0007\n' })], colourless), /‹U\+001B›/)
})

const shown = (from: ManualFileEditDiff['from'], hunks: string | null) =>
  formatManualFileEditDiff({ host: 'n1', path: '/etc/a', kind: 'edited', from, hunks, why: null }).split('\n').slice(2)

test('"-" is what is on the host and "+" what would be written, as in a plan', () => {
  const wanted = 'a\n-b\nc\nd\n'
  for (const there of ['a\n+x\ny\nc\n', 'a\n-b\nc\nd', 'z\r+y\na\n-b\nc\nd\n', ''])
    assert.equal(shown('wanted', unifiedDiff(wanted, there, 3)), shown('deployed', unifiedDiff(there, wanted, 3)))
})

test("a file at the path of one of quorate's programs is shown if the lab supplies its text, or if its mode changes", () => {
  const isShown = (over: Partial<FileDiff>) =>
    formatFileDiffs([diff({ path: '/etc/quorate/health.py', hunks: '+new text\n', ...over })], colourless).includes(
      'new text',
    )
  const exceptions: readonly Partial<FileDiff>[] = [
    { service: 'custom' },
    { asFound: true },
    { notes: ['mode 0644 → 4755'] },
    { path: '/etc/systemd/system/quorate-notify.socket', kind: 'new' },
  ]
  assert.equal(exceptions.map(isShown), [true, true, true, true])
  assert.equal(
    (['new', 'changed', 'removed'] as const).map((kind) => isShown({ kind })),
    [false, false, false],
  )
})

test.run()
