import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { maskSecrets, createSecretMasker, listEncodedFormsOfSecret } from '../../../scripts/lib/secrets/mask.ts'
import { sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'

test('every occurrence of a secret is masked', () => {
  assert.is(maskSecrets('auth_pass s3cret12; again s3cret12', ['s3cret12']), 'auth_pass ***; again ***')
})

test('every line of a key is masked, even if its newlines are escaped', () => {
  const key = '-----BEGIN RSA PRIVATE KEY-----\nMIIEowIB\nAAKCAQEA\n-----END RSA PRIVATE KEY-----\n'
  assert.not.match(maskSecrets(JSON.stringify({ said: `error near ${key}` }), [key]), /MIIEowIB|AAKCAQEA/)
})

test('a secret that contains another secret is masked completely', () => {
  assert.is(maskSecrets('abcdefgh abcd', ['abcd', 'abcdefgh']), '*** ***')
})

test('a very short value is not masked', () => {
  assert.is(maskSecrets('a1 stays', ['a1']), 'a1 stays')
})

test('a secret is masked in JSON, with its quotes and backslashes escaped', () => {
  const value = 'ab"cd\\ef\tgh'
  assert.is(maskSecrets(JSON.stringify({ said: `key ${value} refused` }), [value]), '{"said":"key *** refused"}')
})

test('a secret is masked after its tabs and control characters were replaced for display', () => {
  const value = 'ab\tcd\u200Bef'
  assert.is(maskSecrets(sanitizeForDisplay(`key ${value} refused`), [value]), 'key *** refused')
})

test('a truncated secret is masked', () => {
  assert.is(maskSecrets('error near s3cretS3cre…', ['s3cretS3cretS3cret']), 'error near ***…')
  assert.is(maskSecrets('error near s3cretS3cretS3cr and s3cretS3', ['s3cretS3cretS3cret']), 'error near *** and ***')
})

const key = '-----BEGIN RSA PRIVATE KEY-----\nMIIEowIBAAKCAQEA1x+y/z\nAAKCAQEAabcdef==\n-----END RSA PRIVATE KEY-----\n'
const urls: readonly string[] = ['https://h/?p=%s', 'p=%s&q', '%s']
const spelled: readonly (readonly [what: string, spell: (value: string) => string])[] = [
  ['in plain text', (value) => value],
  ['in JSON', (value) => JSON.stringify({ value })],
  ['in a URL path', (value) => encodeURIComponent(value)],
  [
    'in a URL path with lowercase hex digits',
    (value) => encodeURIComponent(value).replaceAll(/%../g, (a) => a.toLowerCase()),
  ],
  ['in form data', (value) => new URLSearchParams({ value }).toString()],
  ['in base64', (value) => Buffer.from(value).toString('base64')],
  ['in base64 without padding', (value) => Buffer.from(value).toString('base64').replaceAll('=', '')],
  ['in base64url', (value) => Buffer.from(value).toString('base64url')],
  ['in base64 with a trailing newline', (value) => Buffer.from(`${value}\n`).toString('base64')],
  ['in base64 at an offset of one byte', (value) => Buffer.from(`a${value}`).toString('base64')],
  ['in base64 in the middle of other text', (value) => Buffer.from(`user=ab${value}&x=1`).toString('base64')],
  ['in base64url in the middle of other text', (value) => Buffer.from(`??>>${value}??>`).toString('base64url')],
]
for (const [what, spell] of spelled) {
  test(`a secret is found and masked ${what}`, async () => {
    // A four-character value determines fewer than six base64 digits, which could appear elsewhere by chance.
    const value = fc
      .string({ unit: 'grapheme', minLength: 6, maxLength: 40 })
      .filter((text) => text.trim() === text && !/^-----|\*\*\*/.test(text))
    await fc.assert(
      fc.property(value, fc.constantFrom(...urls), (secret, around) => {
        const text = around.replace('%s', () => spell(secret))
        const matcher = createSecretMasker([{ id: 'a.b', value: secret }])
        assert.ok(
          matcher.find(text).some(({ id }) => id === 'a.b'),
          text,
        )
        const left = matcher.mask(text)
        assert.match(left, '***')
        for (const form of listEncodedFormsOfSecret(secret))
          assert.not.ok(left.replaceAll('***', '\0').includes(form.text), left)
      }),
    )
  })
}

test('a base64-encoded key is masked, and is found at any line width', () => {
  const text = Buffer.from(`# of pve1\nkey:\n${key}`).toString('base64')
  const matcher = createSecretMasker([{ id: 'key', value: key }])
  for (const width of [text.length, 76, 64]) {
    const cut = text.replaceAll(new RegExp(`.{${width}}`, 'g'), '$&\n')
    assert.ok(matcher.find(cut).length > 0, `${width}`)
  }
  assert.not.match(Buffer.from(matcher.mask(text).replaceAll('***', ''), 'base64').toString(), /MIIE|AQEA|abcd/)
})

test('the prefix that all RSA keys share is masked in another key, but does not count as a leak', () => {
  const matcher = createSecretMasker([{ id: 'key', value: key }])
  assert.equal(matcher.find('MIIEowIBAAKCAQEAzzzzzz'), [])
  assert.is(matcher.mask('MIIEowIBAAKCAQEAzzzzzz'), '***zzzzzz')
})

test('masking a secret in base64 covers the digits that it shares with its neighbours, and keeps the rest', () => {
  const encoded = Buffer.from('user=s3cret12;rest of the line').toString('base64')
  const left = maskSecrets(`got ${encoded} back`, ['s3cret12'])
  assert.match(left, /^got dXNlcj\*\*\*\w+ back$/)
  assert.is(Buffer.from(left.slice(4, left.indexOf('*')), 'base64').toString(), 'user')
})

test('the lines of a file are masked from eight characters, and all of them if the whole file is printed', () => {
  const file = 'enabled\r\n  Zq81-xw4\r\ntrue\r\n'
  assert.is(maskSecrets('-enabled\n+Zq81-xw4 | true', [file]), '-enabled\n+*** | true')
  assert.is(maskSecrets(`read ${file}`, [file]), 'read ***\r\n')
  assert.is(maskSecrets(JSON.stringify({ said: file.trim() }), [file]), '{"said":"***"}')

  const forGitHub = listEncodedFormsOfSecret(file).map(({ text }) => text)
  assert.ok(forGitHub.includes('Zq81-xw4'))
  assert.not.ok(forGitHub.some((text) => text.length < 8 || /[\r\n]/.test(text)))
})

test('the name of a setting in a file is masked only together with its value', () => {
  const file = '[client]\npassword = Zq81-xw4-Lm07\n'
  assert.is(maskSecrets('the password = other', [file]), 'the password = other')
  assert.is(maskSecrets('near password = Zq81-xw4-…', [file]), 'near ***…')
})

test('only a long line of a file counts as a leak', () => {
  const matcher = createSecretMasker([{ id: 'vpn', value: '[Interface]\nPrivateKey = Zq81xw4Lm07\n' }])
  assert.equal(matcher.find('[Interface]'), [])
  assert.equal(matcher.find('PrivateKey = Zq81xw4Lm07'), [{ id: 'vpn', at: 0 }])
})

test('a JSON document that shares lines with a secret JSON file stays valid, and is not a leak', () => {
  const shared = { format: 1, host: 'database.example.com' }
  const value = JSON.stringify({ ...shared, token: 'Zq81xw4Lm07' }, null, 2)
  const matcher = createSecretMasker([{ id: 'login', value }])

  const masked = matcher.mask(JSON.stringify({ ...shared, said: 'near "token": "Zq81xw4Lm07"' }, null, 2))

  assert.equal(JSON.parse(masked), { ...shared, said: 'near ***' })
  assert.equal(matcher.find(masked), [])
  assert.is(matcher.mask(value), '***')
})

test('a long text is masked quickly, even with many secrets', () => {
  const many = Array.from({ length: 40 }, (_, index) => ({
    id: `${index}`,
    value: Array.from({ length: 26 }, (__, line) => `line ${line} of the secret ${index * 7919}`).join('\n'),
  }))
  const matcher = createSecretMasker(many)
  const text = 'what a deployment says of itself, over and over; '.repeat(20_000)
  const begin = performance.now()
  assert.is(matcher.mask(text), text)
  assert.ok(performance.now() - begin < 2000)
})

test.run()
