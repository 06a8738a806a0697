/** .sops.yaml as SOPS reads it (getsops.io, config/config.go). */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseSopsCreationRule } from '../../scripts/lib/secrets/creation-rule.ts'
import { compileGoRegExp } from '../../scripts/lib/secrets/go-regexp.ts'

/** Returns the recipients that `rule` selects for lab/secrets.yaml. */
function recipientsOf(...rule: readonly string[]) {
  const { recipients, otherKeys, problem } = parseSopsCreationRule(
    ['creation_rules:', ...rule].join('\n'),
    'lab/secrets.yaml',
  )
  assert.is(problem, null)
  return [...recipients, ...otherKeys]
}

test('if a rule has key groups, recipients outside them are ignored', () => {
  const rule = [
    '  - age: age1beside',
    '    pgp: A1B2',
    '    key_groups:',
    '      - age: [age1a]',
    '      - age: [age1b]',
  ]
  assert.equal(recipientsOf(...rule), ['age1a', 'age1b'])
  assert.equal(recipientsOf('  - age: age1beside', '    key_groups: []'), ['age1beside'])
})

test('the recipients of merged key groups are included, at any depth', () => {
  const merged = ['      - age: [age1a]', '        merge:', '          - age: [age1b]', '            merge:']
  const deepest = ['              - age: [age1c]', '                pgp: [A1B2]']
  assert.equal(recipientsOf('  - key_groups:', ...merged, ...deepest), ['age1a', 'age1b', 'age1c', 'pgp'])
})

test('a list item may contain several comma-separated keys', () => {
  assert.equal(recipientsOf('  - age: ["age1a, age1b", age1c]'), ['age1a', 'age1b', 'age1c'])
})

test("the first rule whose path_regex matches applies, with Go's regular expression syntax", () => {
  const rules = ['  - path_regex: (?i)LAB/Secrets\\.YAML$', '    age: age1a', '  - age: age1b']
  assert.equal(recipientsOf(...rules), ['age1a'])
  const { problem } = parseSopsCreationRule('creation_rules: [{ path_regex: "(?!a)" }]', 'lab/secrets.yaml')
  assert.is(problem, 'has a "path_regex" that SOPS or quorate cannot parse')
})

/** Matching is specified at pkg.go.dev/regexp/syntax. The cases were verified with Go's own regexp. */
const expressions: readonly (readonly [expression: string, fits: readonly string[], not: readonly string[]])[] = [
  ['(?i)^LAB/', ['lab/a', 'Lab/a'], ['a/lab/']],
  ['^a\\-b\\_c\\/d', ['a-b_c/d'], ['a\\-b']],
  ['^[[:alpha:]_-]+\\.ya?ml$', ['a_b-c.yaml', 'a.yml'], ['a1.yaml']],
  ['^[^[:digit:]]$', ['a', '\n'], ['1']],
  ['^[]a]$', [']', 'a'], ['b']],
  ['^[\\w.&&-]+$', ['a.b&-'], ['a b']],
  ['^[a-c\\x{e9}]\\z', ['b', 'é'], ['d', 'b\n']],
  ['\\Qa.b(\\E+$', ['a.b(('], ['axb(']],
  ['^(?P<name>a{2}){1,2}$', ['aa', 'aaaa'], ['aaa']],
  ['^a{,2}]}$', ['a{,2}]}'], ['a']],
  ['^.\\S$', ['a\v', '\ra'], ['\na', 'a ']],
]
for (const [expression, fits, not] of expressions) {
  test(`a regular expression matches as in Go: ${expression}`, () => {
    const compiled = compileGoRegExp(expression)
    assert.equal(
      [...fits, ...not].filter((text) => compiled.test(text)),
      fits,
    )
  })
}

for (const wrong of ['(?=a)', '(?!a)', '(?<=a)b', '(a)\\1', '[a', 'a**', '(', '\\', '[[:other:]]', '[b-a]', '\\y']) {
  test(`a regular expression that Go rejects is refused: ${wrong}`, () => {
    assert.throws(
      () => compileGoRegExp(wrong),
      (error: unknown) => error instanceof SyntaxError,
    )
  })
}

test.run()
