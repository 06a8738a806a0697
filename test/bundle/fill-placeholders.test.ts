import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { SecretPlaceholder, SecretKind, FileContent } from '../../renderers/renderer.ts'
import { fillPlaceholders, type SecretValueProvider } from '../../scripts/lib/bundle/fill-placeholders.ts'
import { generateFakeCertificate } from '../../scripts/lib/secrets/fake-secrets.ts'
import { FailureError } from '../../scripts/lib/failure.ts'

const body = 'MIIBCgKCAQEA'.repeat(5)
const publicPem = `-----BEGIN RSA PUBLIC KEY-----\n${body}\n-----END RSA PUBLIC KEY-----\n`
const privatePem = publicPem.replaceAll('PUBLIC', 'PRIVATE')

function secrets(value: string): SecretValueProvider {
  return { value: () => value, usedValues: () => [] }
}

function placeholder(kind: SecretKind, half: SecretPlaceholder['half'] = 'whole'): SecretPlaceholder {
  return { secret: 'a.b', kind, half }
}

function filled(value: string, kind: SecretKind, half?: SecretPlaceholder['half']): string {
  return fillPlaceholders(['<', placeholder(kind, half), '>'], secrets(value), {})
}

/** Returns the error message for a rejected value. The message never contains the value. */
function refusal(value: string, kind: SecretKind, half?: SecretPlaceholder['half']): string {
  try {
    filled(value, kind, half)
  } catch (error) {
    assert.instance(error, FailureError)
    const { message } = error as FailureError
    if (value.trim().length > 3) assert.not.ok(message.includes(value.trim()), 'the value is in the message')
    return message
  }
  throw new Error(`${JSON.stringify(value)} was accepted`)
}

test('placeholders are filled, and the text around them is kept', () => {
  const text: FileContent = ['a ', placeholder('text'), ' b ', { serial: 'corosync' }, '\n']
  assert.is(fillPlaceholders(text, secrets('value'), { corosync: 8 }), 'a value b 8\n')
})

test('replacement patterns such as $& in a secret are inserted literally', () => {
  assert.is(filled('$&$1$`', 'text'), '<$&$1$`>')
})

for (const serials of [{}, { corosync: 0 }, { corosync: 1.5 }, { corosync: NaN }]) {
  test(`a serial must be a positive integer, not ${JSON.stringify(serials)}`, () => {
    assert.throws(() => fillPlaceholders([{ serial: 'corosync' }], secrets(''), serials), /number of "corosync"/)
    assert.throws(() => fillPlaceholders([{ serial: 'constructor' }], secrets(''), serials), /number of "constructor"/)
  })
}

for (const value of ['a\nb', 'a\rb', 'a\u0000', 'a\u2028b', 'a\u0085b', '', '\n']) {
  test(`a text or password that is empty or has a control character is refused: ${JSON.stringify(value)}`, () => {
    refusal(value, 'text')
    refusal(value, 'vrrp-password')
  })
}

test('a text with a character that its file cannot hold is refused', () => {
  const text: FileContent = ['"', { ...placeholder('text'), without: String.raw`"\{` }, '"']
  assert.is(fillPlaceholders(text, secrets("it's #1"), {}), `"it's #1"`)
  for (const value of ['a"b"c', String.raw`a\b`, '{SSHA}'])
    assert.throws(() => fillPlaceholders(text, secrets(value), {}), /not allowed in its file: " \\ \{ \(/)
})

test('a VRRP password has 1 to 8 printable characters that keepalived reads as they are', () => {
  for (const fine of ['a', '12345678', 'a-b_c.d~', '%&/()=?*']) assert.is(filled(fine, 'vrrp-password'), `<${fine}>`)
  for (const bad of ['123456789', 'a b', 'a#b', '!abc', 'a"b', "a'b", 'a\\b', '$abc', 'a{b', 'pässw'])
    refusal(bad, 'vrrp-password')
  assert.match(refusal('123456789', 'vrrp-password'), /9 characters.* at most 8/)
})

test('a key ends with exactly one newline, whatever was stored and whatever the template puts after it', () => {
  for (const stored of [publicPem, publicPem.trim(), `\n${publicPem}\n\n`, publicPem.replaceAll('\n', '\r\n')]) {
    assert.is(fillPlaceholders([placeholder('rsa-key-pair', 'public')], secrets(stored), {}), publicPem)
    assert.is(
      fillPlaceholders([placeholder('rsa-key-pair', 'public'), '\nPort = 655\n'], secrets(stored), {}),
      `${publicPem}Port = 655\n`,
    )
    assert.is(
      fillPlaceholders([placeholder('rsa-key-pair', 'public'), 'Port = 655\n'], secrets(stored), {}),
      `${publicPem}Port = 655\n`,
    )
  }
})

test('a private key is refused in place of a public key, and vice versa', () => {
  assert.match(refusal(privatePem, 'rsa-key-pair', 'public'), /not a public key in PKCS#1/)
  refusal(publicPem, 'rsa-key-pair', 'private')
  assert.is(filled(privatePem, 'rsa-key-pair', 'private'), `<${privatePem}>`)
})

test('a key secret is refused unless it holds exactly one key and nothing else', () => {
  refusal(`${publicPem}Subnet = 0.0.0.0/0\n`, 'rsa-key-pair', 'public')
  refusal(`Subnet = 0.0.0.0/0\n${publicPem}`, 'rsa-key-pair', 'public')
  refusal(publicPem.replace(body, `${body}\nScript = x`), 'rsa-key-pair', 'public')
  refusal(publicPem + publicPem, 'rsa-key-pair', 'public')
  refusal('', 'rsa-key-pair', 'public')
})

test('a certificate secret must hold certificates and the matching private key, and nothing else', () => {
  const [one, other] = [generateFakeCertificate(), generateFakeCertificate()]
  const certificate = (pem: string) => pem.slice(0, pem.indexOf('-----BEGIN PRIVATE'))
  const key = (pem: string) => pem.slice(certificate(pem).length)
  const fits = (pem: string) => assert.is(filled(pem, 'certificate-and-key'), `<${pem}>`)
  fits(one)
  fits(certificate(one) + certificate(other) + key(one))
  fits(key(one) + certificate(one))
  const refused = (pem: string) => refusal(pem, 'certificate-and-key')
  assert.match(refused(certificate(one) + key(other)), /not match the first certificate/)
  assert.match(refused(certificate(other) + one), /not match the first certificate/)
  assert.match(refused(key(one)), /no certificate/)
  assert.match(refused(certificate(one)), /one private key/)
  assert.match(refused(`${one}bind :81\n`), /only certificates/)
  assert.match(refused(one.replace('PRIVATE KEY', 'ENCRYPTED PRIVATE KEY')), /passphrase/)
  assert.match(refused(one.replace(/MI/, 'AA')), /cannot be read/)
  assert.match(refused(certificate(one).repeat(40) + key(one)), /more than 16384/)
})

test.run()
