import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse, stringify } from 'yaml'
import { isRecord } from '../../renderers/shared/collections.ts'
import { patchYaml } from '../../scripts/lib/definition/yaml/patch-yaml.ts'

test('only changed values are edited, and comments and formatting are kept', () => {
  const old =
    '# head\na:    1  # why\nb: {x: 1, z: 2}\nc:\n- one # first\n- two\n- three\n\n# about d\nd:\n     e: "f"\n# end'
  const next =
    '# head\na:    2  # why\nb: {z: 2, w: \'a, b\'}\nc:\n- one # first\n- three\n\n# about d\nd:\n     e: "f"\n     g: { h: [1] }\n# end'
  for (const end of ['\n', '\r\n'])
    assert.is(patchYaml(old.replaceAll('\n', end), parse(next)), next.replaceAll('\n', end))
})

test('a value that an alias shares is not edited', () => {
  assert.is(patchYaml('a: &x { b: 1 }\nc: *x\n', { a: { b: 2 }, c: { b: 1 } }), null)
})

test('any value can be patched into any other, in block and flow style', async () => {
  const map = (inner: fc.Arbitrary<unknown>, minKeys = 0) =>
    fc.dictionary(fc.constantFrom('a', 'b', '/c:d'), inner, { minKeys, noNullPrototype: true })
  const scalar = fc.constantFrom(1, true, null, 'on', 'a: b # c', 'two\nlines', '007')
  const level = (inner: fc.Arbitrary<unknown>) =>
    fc.oneof(scalar, map(inner), fc.array(fc.oneof(scalar, map(scalar)), { maxLength: 3 }))
  const file = map(level(level(scalar)), 1)
  const property = fc.property(file, file, fc.constantFrom('flow', 'any'), (old, next, collectionStyle) => {
    assert.equal(parse(patchYaml(stringify(old, { collectionStyle }), next) ?? ''), next)
  })
  await fc.assert(property, { seed: 71, numRuns: 300 })
})

for (const [old, next] of [
  ['a: 1\nb:\n  # off: 2\n  c: 3 # own\nd: 4\n', 'a: 1\n  # off: 2\nd: 4\n'],
  ['a: {\n  b: 1, # own\n  # about c\n  c: 2,\n}\n', 'a: {\n  # about c\n  c: 2,\n}\n'],
  ['a: { b: 1, # about b\n  c: 2 }\n', 'a: { b: 1 # about b\n  }\n'],
  ['a: # why\n  # off\n  - 1\nb: "# text"\n', 'a: [] # why\n  # off\nb: "# text"\n'],
  ['a: |\n  # text\nb:\n  # off\n  c: 1\n  # more\n', 'a: |\n  # text\n# off\n# more\n'],
] as const)
  test(`comments about other keys stay in ${JSON.stringify(old)}`, () => {
    for (const end of ['\n', '\r\n'])
      assert.is(patchYaml(old.replaceAll('\n', end), parse(next)), next.replaceAll('\n', end))
  })

/** Has a comment above each key, and one behind it that names the key's path. */
function formatWithComments(map: object, flowDepth: number, path: readonly string[] = []): string {
  const [indent, comma] = ['  '.repeat(path.length), path.length >= flowDepth ? ',' : '']
  const lines = Object.entries(map).flatMap(([key, value]: [string, unknown]) => {
    const name = [...path, key].join('.')
    const [above, start, behind] = [`${indent}# above ${name};`, `${indent}${key}:`, `# behind ${name};`]
    if (!isRecord(value)) return [above, `${start} ${JSON.stringify(value)}${comma} ${behind}`]
    const inner = formatWithComments(value, flowDepth, [...path, key])
    const isFlow = path.length + 1 >= flowDepth || Object.keys(value).length === 0
    return isFlow ? [above, `${start} { ${behind}`, inner, `${indent} }${comma}`] : [above, `${start} ${behind}`, inner]
  })
  return [...lines, `${indent}# below ${path.join('.')};`].join('\n')
}

test('any edit keeps each comment that is not on the line of a removed key', async () => {
  const map = (inner: fc.Arbitrary<unknown>, minKeys = 0) =>
    fc.dictionary(fc.constantFrom('a', 'b', 'c'), inner, { minKeys, noNullPrototype: true })
  const scalar = fc.constantFrom(1, null, 'x # y', [1, 2])
  const file = map(fc.oneof(scalar, map(fc.oneof(scalar, map(scalar)))), 1)
  const has = (value: unknown, [key, ...rest]: readonly string[]): boolean =>
    key === undefined || (isRecord(value) && key in value && has(value[key], rest))
  const styles = [fc.constantFrom(1, 2, 9), fc.constantFrom('\n', '\r\n')] as const
  const property = fc.property(file, file, ...styles, (old, next, flowDepth, end) => {
    const text = `${formatWithComments(old, flowDepth)}\n`.replaceAll('\n', end)
    const patched = patchYaml(text, next) ?? ''
    assert.equal(parse(patched), next, text)
    for (const [comment, place, path = ''] of text.matchAll(/# (above|behind|below) (\S*);/g))
      assert.ok(
        (place === 'behind' && !has(next, path.split('.'))) || patched.includes(comment),
        `${comment}\n${patched}`,
      )
  })
  await fc.assert(property, { seed: 95, numRuns: 150 })
})

test.run()
