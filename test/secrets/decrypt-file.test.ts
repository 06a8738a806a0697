import { randomBytes } from 'node:crypto'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { decryptSopsFile } from '../../scripts/lib/secrets/sops-cipher.ts'
import { parseSopsFile } from '../../scripts/lib/secrets/sops-file.ts'
import { propertyRuns } from '../tools/cases.ts'
import { encryptSopsValue, writeSopsText, type SopsScalar, type SopsOptions, type SopsEntries } from './sops-writer.ts'

const key = randomBytes(32)
const some: SopsEntries = [
  ['first', 'hunter2secret'],
  [
    'tinc',
    [
      [
        'cluster',
        [
          ['pve1', '-----BEGIN RSA-----\nabc\n-----END RSA-----\n'],
          ['pve2', 'ünïcode ✓'],
        ],
      ],
    ],
  ],
  ['count', 12345678],
  ['ratio', 0.25],
  ['yes', true],
  ['unset', null],
  ['empty', ''],
]

function decrypt(text: string): Readonly<Record<string, string>> {
  return Object.fromEntries(decryptSopsFile(parseSopsFile(text, 'secrets.yaml'), key))
}

/** Returns an empty list if the file is rejected. */
function tryDecrypt(text: string): readonly (readonly [id: string, value: string])[] {
  try {
    return Object.entries(decrypt(text))
  } catch (error) {
    if (error instanceof FailureError) return []
    throw error
  }
}

/** Returns the error message. Rethrows anything other than a FailureError. */
function readRefusal(text: string): string {
  try {
    decrypt(text)
  } catch (error) {
    if (error instanceof FailureError) return error.message
    throw error
  }
  return assert.unreachable(`it was read:\n${text}`) as never
}

function flat(tree: SopsEntries, path: readonly string[] = []): (readonly [id: string, value: string])[] {
  return tree.flatMap(([name, value]) => {
    const way = [...path, name]
    if (Array.isArray(value)) return flat(value as SopsEntries, way)
    return value === null || value === '' ? [] : [[way.join('.'), `${value as SopsScalar}`] as const]
  })
}

test('nested, multi-line, numeric and boolean values are decrypted under their dotted paths', () => {
  assert.equal(decrypt(writeSopsText(some, { key })), Object.fromEntries(flat(some)))
})

test('any generated tree of secrets is decrypted to its original values', async () => {
  const name = fc
    .string({ minLength: 1, maxLength: 8 })
    .filter((text) => !/[.]|^(sops|<<|__proto__)$|_unencrypted$/.test(text))
  const value = fc.oneof(fc.string({ unit: 'grapheme' }), fc.integer(), fc.boolean(), fc.constant(null))
  const { tree } = fc.letrec<{ tree: SopsEntries }>((tie) => ({
    tree: fc.uniqueArray(fc.tuple(name, fc.oneof({ maxDepth: 3 }, value, tie('tree'))), {
      maxLength: 4,
      selector: ([first]) => first,
    }),
  }))
  await fc.assert(
    fc.property(tree, (secrets) => {
      assert.equal(decrypt(writeSopsText(secrets, { key })), Object.fromEntries(flat(secrets)))
    }),
  )
})

// SOPS's MAC does not distinguish a map from a list that contains the map. The secrets then lose their names, and are
// reported as missing when needed.
test('changing any character of the secrets, their names, the date or the MAC never yields a wrong value', async () => {
  const set = some.filter(([, value]) => value !== null && value !== '')
  const text = writeSopsText(set, { key })
  const authenticated = [...text.matchAll(/^[^]*?(?=\nsops:)|(?<=lastmodified: ").*?(?=")|(?<=mac: ).*/g)]
  assert.is(authenticated.length, 3)
  const original = decrypt(text)
  const offsets = authenticated.flatMap(({ 0: found, index }) => Array.from(found, (_, offset) => index + offset))
  const character = fc.integer({ min: 32, max: 126 }).map((code) => String.fromCharCode(code))
  await fc.assert(
    fc.property(fc.constantFrom(...offsets), character, (offset, replacement) => {
      fc.pre(text[offset] !== replacement)
      const changed = text.slice(0, offset) + replacement + text.slice(offset + 1)
      if (replacement !== '-' || text[offset] !== ' ') readRefusal(changed)
      else for (const [id, value] of tryDecrypt(changed)) assert.is(value, original[id])
    }),
    propertyRuns(3000),
  )
})

test("no error message shows a secret's value", () => {
  const text = writeSopsText(some, { key })
  const [, first = ''] = /^first: (.*)$/m.exec(text) ?? []
  const planted = [
    text.replace(first, 'hunter2secret'),
    text.replace(first, encryptSopsValue('hunter2secret', key, 'second:')),
    text.replace(first, encryptSopsValue('hunter2secret', key, 'first:', 'int')),
    text.replace(first, encryptSopsValue('hunter2secret', key, 'first:', 'comment')),
  ]
  for (const one of planted) assert.not.match(readRefusal(one), /hunter2secret/)
})

test('if a value was moved to another key, the error names both keys', () => {
  const text = writeSopsText(
    [
      ['a', 'one'],
      ['b', [['c', 'two']]],
    ],
    { key },
  )
  const [one = '', two = ''] = text.match(/ENC\[.*?\]/g) ?? []
  assert.match(readRefusal(text.replace(one, two)), /"a" has the value of "b\.c"/)
})

test('an older value of the same key is refused by the MAC, although it decrypts', () => {
  const text = writeSopsText([['a', 'new']], { key })
  assert.match(
    readRefusal(text.replace(/ENC\[.*?\]/, encryptSopsValue('old', key, 'a:'))),
    /do not match their MAC.*old value/,
  )
})

test('a file is refused if a secret was added, removed or reordered', () => {
  const text = writeSopsText(
    [
      ['a', 'one'],
      ['b', 'two'],
    ],
    { key },
  )
  const [a = '', b = ''] = text.split('\n')
  for (const changed of [
    text.replace(`${a}\n`, ''),
    text.replace(`${a}\n${b}`, `${b}\n${a}`),
    `c: ${encryptSopsValue('x', key, 'c:')}\n${text}`,
  ]) {
    assert.match(readRefusal(changed), /do not match their MAC/)
  }
})

test('numeric keys keep their order in the file, because the MAC depends on it', () => {
  const secrets: SopsEntries = [
    ['b', 'one'],
    ['2', 'two'],
    ['1', 'three'],
  ]
  assert.equal(decrypt(writeSopsText(secrets, { key })), { b: 'one', 2: 'two', 1: 'three' })
})

test('list items are not returned as secrets, but the MAC still covers them', () => {
  const text = writeSopsText(
    [
      ['a', { list: ['one', 'two', 3] }],
      ['b', 'x'],
    ],
    { key },
  )
  assert.equal(decrypt(text), { b: 'x' })
  const [first = '', second = ''] = text.match(/- ENC.*/g) ?? []
  assert.match(readRefusal(text.replace(first, second)), /MAC/)
})

test('comments do not affect the MAC', () => {
  const text = writeSopsText([['a', 'one']], { key })
  assert.equal(decrypt(`#ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:comment]\n# in clear\n${text}`), { a: 'one' })
})

const rules: Readonly<Record<string, SopsOptions & { readonly clear: readonly string[] }>> = {
  'unencrypted_suffix: _clear': {
    isEncrypted: (path) => !path.some((name) => name.endsWith('_clear')),
    clear: ['a_clear'],
  },
  'encrypted_suffix: _secret': {
    isEncrypted: (path) => path.some((name) => name.endsWith('_secret')),
    clear: ['a_clear', 'b'],
  },
  'unencrypted_regex: ^a_|^b$': {
    isEncrypted: (path) => !path.some((name) => /^a_|^b$/.test(name)),
    clear: ['a_clear', 'b'],
  },
  'encrypted_regex: secret': {
    isEncrypted: (path) => path.some((name) => /secret/.test(name)),
    clear: ['a_clear', 'b'],
  },
  'encrypted_regex: (?i)SECRET': {
    isEncrypted: (path) => path.some((name) => /secret/.test(name)),
    clear: ['a_clear', 'b'],
  },
}
for (const [rule, { clear, ...how }] of Object.entries(rules)) {
  for (const macOnlyEncrypted of [false, true]) {
    test(`values that "${rule}" leaves unencrypted are not secrets${macOnlyEncrypted ? ', and mac_only_encrypted leaves them unverified' : ''}`, () => {
      const secrets: SopsEntries = [
        ['a_clear', 'x1'],
        [
          'b',
          [
            ['deep', 'x2'],
            ['no', false],
            ['n', 12],
          ],
        ],
        ['c_secret', [['d', 'x3']]],
      ]
      const text = writeSopsText(secrets, { key, ...how, macOnlyEncrypted, metadata: [rule] })
      const named = Object.keys(decrypt(text))
      assert.ok(named.includes('c_secret.d'))
      for (const name of clear) assert.not.ok(named.some((id) => id === name || id.startsWith(`${name}.`)))
      const changed = text.replace('"x1"', '"x9"')
      assert.is.not(changed, text)
      if (macOnlyEncrypted) assert.equal(Object.keys(decrypt(changed)), named)
      else assert.match(readRefusal(changed), /MAC/)
    })
  }
}

test('adding mac_only_encrypted invalidates the MAC, even if all values are encrypted', () => {
  const text = writeSopsText([['a', 'one']], { key })
  assert.match(readRefusal(text.replace('version:', 'mac_only_encrypted: true\n    version:')), /MAC/)
})

test('a value that is not UTF-8 is refused, and a text value of type "bytes" is read', () => {
  const text = writeSopsText([['a', 'x']], { key })
  const odd = text.replace(/ENC\[.*?\]/, encryptSopsValue(Buffer.from('ff00ff', 'hex'), key, 'a:'))
  assert.match(readRefusal(odd), /the secret "a" is not UTF-8 text/)
  assert.equal(decrypt(text.replace('type:str', 'type:bytes')), { a: 'x' })
})

for (const [metadata, why] of [
  [['encrypted_comment_regex: secret'], 'uses comments to select which values are encrypted: encrypted_comment_regex'],
  [['encrypted_regex: a(?i:secret)'], 'has a regular expression that only sops can parse: encrypted_regex'],
  [
    ['encrypted_suffix: a', 'encrypted_regex: b'],
    'has more than one rule for which values are encrypted: encrypted_suffix, encrypted_regex',
  ],
  [['key_groups:', '    - age: []', '    - age: []'], 'splits its data key over several key groups'],
] as const) {
  test(`decryption is left to sops if the file ${why}`, () => {
    assert.is(parseSopsFile(writeSopsText([['a', 'one']], { key, metadata }), 'secrets.yaml').unsupportedReason, why)
  })
}

for (const value of [0.5, 1e21, '2026-01-02', '2026-1-2T03:04:05Z']) {
  test(`decryption is left to sops if Go may format an unencrypted value differently: ${value}`, () => {
    const secrets: SopsEntries = [['a_unencrypted', value]]
    const of = (macOnlyEncrypted: boolean) => {
      return parseSopsFile(writeSopsText(secrets, { key, isEncrypted: () => false, macOnlyEncrypted }), 'secrets.yaml')
        .unsupportedReason
    }
    assert.match(of(false) ?? '', 'only sops can verify: a_unencrypted')
    assert.is(of(true), null)
  })
}

test('a single key group is read like a plain list of recipients', () => {
  const metadata = ['key_groups:', '    - age:', '        - recipient: age1x', '          enc: y']
  const { recipients, unsupportedReason } = parseSopsFile(writeSopsText([], { key, metadata }), 'secrets.yaml')
  assert.equal(
    { recipients, beyondUs: unsupportedReason },
    { recipients: [{ recipient: 'age1x', encrypted: 'y' }], beyondUs: null },
  )
})

test.run()
