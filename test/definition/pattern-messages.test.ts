/** A refusal by a pattern names the character or the limit at fault, and never an innocent character. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { explainPatternMismatch } from '../../scripts/lib/definition/schema/explain-pattern-mismatch.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'

const name = '^[a-z][a-z0-9-]{0,31}$'
const path = '^(/[A-Za-z0-9._-]{1,8}){1,3}$'
const time = '^([01][0-9]|2[0-3]):[0-5][0-9]$'
const mac = '^[0-9A-Fa-f][02468ACEace](:[0-9A-Fa-f]{2}){5}$'

for (const [pattern, text, expected] of [
  [name, 'a\tb', 'it contains a tab'],
  [name, 'a\u00A0b', 'it contains a non-breaking space (U+00A0)'],
  [name, 'a\u0007', 'it contains an invisible character (U+0007)'],
  [name, 'My Büro', 'it contains "M", a space and "ü" (U+00FC)'],
  [name, '1st', 'it starts with "1"'],
  [name, 'a'.repeat(40), 'it has 40 characters, but the maximum is 32'],
  ['^[0-9a-f]{16}$', 'abc', 'it has 3 characters, but the minimum is 16'],
  [path, '/srv/', 'it ends with "/"'],
  [path, '/a//b', 'it has "/" at position 4'],
  [path, '/a/0123456789', '"0123456789" has 10 characters, but the maximum is 8'],
  [path, '/a/b/c/d/e', 'it has 2 parts too many'],
  [path, 'srv/data', null],
  [time, '25:00', null],
  [time, 'noon', null],
  [time, '12:0O', 'it contains "O"'],
  [mac, '02:00:00:00:00', 'it has 1 part too few'],
  [mac, '01:00:00:00:00:01', null],
  ['^[1-9][0-9]{0,4}(GiB|TiB)$', '8gb', null],
  ['^[1-9][0-9]{0,4}(GiB|TiB)$', '0GiB', null],
  ['^(?!own$)[a-z]+$', 'own', null],
  ['\\S', ' ', null],
] as const)
  test(`${JSON.stringify(text)} fails ${pattern}: ${expected ?? 'no character is at fault'}`, () => {
    assert.not.match(text, new RegExp(pattern, 'u'))
    assert.is(explainPatternMismatch(text, pattern), expected)
  })

test('every pattern of the schema can be taken apart', () => {
  const patterns = new Set<string>()
  JSON.parse(readFileSync(join(quoratePackageRoot, 'lab.schema.json'), 'utf8'), (key, value: unknown) => {
    if (key === 'pattern' && typeof value === 'string' && value.startsWith('^')) patterns.add(value)
    return value
  })
  assert.ok(patterns.size > 100)
  for (const pattern of patterns) {
    if (!new RegExp(pattern, 'u').test('a\nb'))
      assert.match(explainPatternMismatch('a\nb', pattern) ?? '', 'a line break', pattern)
    assert.not.throws(() => explainPatternMismatch('a'.repeat(300), pattern))
  }
})

test.run()
