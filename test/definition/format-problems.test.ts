import { stripVTControlCharacters } from 'node:util'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { sourceLineExcerpt } from '../../scripts/lib/definition/source-position.ts'
import { formatLabProblems, type Problem } from '../../scripts/lib/definition/problem.ts'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'

const line = '  cluster: 10.0.2.12'
const problem: Problem = {
  severity: 'error',
  rule: 'address-outside-network',
  file: 'lab/nodes/pve2.yaml',
  line: 7,
  column: 12,
  length: 9,
  excerpt: line,
  message: '10.0.2.12 is not in network "cluster" (10.0.0.0/24)',
  help: 'take a free address, for example 10.0.0.14',
}

test('a problem shows its source line, its message and its help', () => {
  assert.is(
    formatLabProblems({ problems: [problem], files: 14 }, { colour: false }),
    [
      'lab/nodes/pve2.yaml:7:12  error  address-outside-network',
      '  7 │   cluster: 10.0.2.12',
      '                 ^^^^^^^^^',
      '  10.0.2.12 is not in network "cluster" (10.0.0.0/24)',
      '  help: take a free address, for example 10.0.0.14',
      '',
      '1 error in 14 files',
      '',
    ].join('\n'),
  )
})

test('the report ends with the number of errors and warnings', () => {
  const warning: Problem = { ...problem, severity: 'warning' }
  const last = (problems: readonly Problem[], files: number) =>
    formatLabProblems({ problems, files }, { colour: false }).trimEnd().split('\n').at(-1)
  assert.is(last([problem, problem, warning], 14), '2 errors, 1 warning in 14 files')
  assert.is(last([warning, warning], 1), '2 warnings in 1 file')
})

test('the report is empty if there are no problems', () => {
  assert.is(formatLabProblems({ problems: [], files: 14 }, { colour: true }), '')
})

test('the coloured report has the same text as the plain one', () => {
  const coloured = formatLabProblems({ problems: [problem], files: 1 }, { colour: true })
  assert.match(coloured, '\u001b[31merror')
  assert.is(stripVTControlCharacters(coloured), formatLabProblems({ problems: [problem], files: 1 }, { colour: false }))
})

test('the carets align with the value, however long its line is', () => {
  for (const before of [0, 1, 79, 80, 81, 200, 5000]) {
    const long = `${'x'.repeat(before)}VALUE${'y'.repeat(300)}`
    const column = before + 1
    const report = formatLabProblems(
      { problems: [{ ...problem, column, length: 5, excerpt: sourceLineExcerpt(long, column - 1) }], files: 1 },
      { colour: false },
    )
    const [, shown = '', carets = ''] = report.split('\n')
    assert.is(shown.slice(carets.indexOf('^'), carets.lastIndexOf('^') + 1), 'VALUE', `${before}`)
    assert.ok(shown.length <= 127)
  }
})

test('escape sequences and bidirectional controls in a source line are replaced', () => {
  const excerpt = sourceLineExcerpt('a\u001b[2J\u202eb\u2028c\td', 0)
  assert.is(excerpt, 'a\uFFFD[2J\uFFFDb\uFFFDc d')
})

/** The benchmark lab, with a guest's addresses replaced by `count` numbers, one per line. */
function mistaken(count: number) {
  const addresses = Array.from({ length: count }, () => '    - 7\n').join('')
  const sources = readLabSourceFiles('docs/examples/benchmark').map((source) =>
    source.path === 'guests/front1.yaml'
      ? { ...source, text: `title: A guest\ntype: lxc\nvmid: 103\nnode: pve1\naddresses:\n  services:\n${addresses}` }
      : source,
  )
  const definition = parseAndValidateLab(sources, 'lab', renderers)
  const problems = definition.problems.filter(({ file }) => file === 'lab/guests/front1.yaml')
  return { problems, report: formatLabProblems(definition, { colour: false }), errors: definition.errors }
}

test('up to 100 problems per file are listed, each with its line', () => {
  const { problems, report } = mistaken(100)
  assert.equal(
    problems.map((each) => each.line),
    Array.from({ length: 100 }, (_, index) => index + 7),
  )
  assert.match(report, /^100 errors in /m)
})

test('problems beyond the first 100 in a file are only counted', () => {
  const { problems, report, errors } = mistaken(1500)
  assert.is(problems.length, 101)
  assert.equal([problems.at(-1)?.line, problems.at(-1)?.severity], [106, 'error'])
  assert.match(report, 'and 1,400 more in this file')
  assert.match(report, /^more than 100 errors in /m)
  assert.is(errors.filter(({ at }) => at.file === 'guests/front1.yaml').length, 1500)
})

test.run()
