import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { sha256OfCanonicalJson, canonicalJson, sha256, sortKeysDeep } from '../../scripts/lib/bundle/canonical.ts'

/** Returns the same value with the keys of its maps in reverse order. */
function reversed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(reversed)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value)
      .toReversed()
      .map(([key, member]) => [key, reversed(member)]),
  )
}

test('canonical JSON parses to the same value, and does not depend on key order', async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), (value) => {
      assert.equal(JSON.parse(canonicalJson(value)), JSON.parse(JSON.stringify(value)))
      assert.is(canonicalJson(reversed(value)), canonicalJson(value))
      assert.is(JSON.stringify(sortKeysDeep(reversed(value))), JSON.stringify(sortKeysDeep(value)))
    }),
  )
})

test('the incremental digest equals the digest of the whole text', async () => {
  const members = fc.dictionary(fc.string(), fc.option(fc.array(fc.jsonValue()), { nil: undefined }))
  await fc.assert(
    fc.property(fc.oneof(members, fc.dictionary(fc.string(), fc.jsonValue())), (value) => {
      assert.is(sha256OfCanonicalJson(value), sha256(canonicalJson(value)))
    }),
    { seed: 1 },
  )
})

test('different values and different list orders give different canonical JSON', () => {
  const different = [[1, 2], [2, 1], ['1', '2'], { a: [1, 2] }, { a: null }, {}, null, '', 'null', [[]], []]
  assert.is(new Set(different.map(canonicalJson)).size, different.length)
})

test('keys sort by code unit, including numeric keys and __proto__', () => {
  const value = JSON.parse('{"b":1,"10":2,"9":3,"__proto__":{"z":1,"y":2},"ä":4,"Z":5}') as object
  assert.is(canonicalJson(value), '{"10":2,"9":3,"Z":5,"__proto__":{"y":2,"z":1},"b":1,"ä":4}')
  assert.equal(Object.keys(sortKeysDeep(value)).length, 6)
})

test('a key whose value is undefined is omitted', () => {
  assert.is(canonicalJson({ a: undefined, b: 1 }), canonicalJson({ b: 1 }))
})

test('the digest is the SHA-256 of the UTF-8 bytes', () => {
  assert.is(sha256('ä'), '33e6d73fee82904c8d7afb78de1154d1e8dc2a0edb08120e63df5b9385c2d9cc')
  assert.is(sha256('abc'), 'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad')
})

test.run()
