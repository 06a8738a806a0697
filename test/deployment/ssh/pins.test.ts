import { createHmac } from 'node:crypto'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseKnownHosts } from '../../../scripts/lib/deployment/ssh/known-hosts.ts'
import {
  removeKeysFromKnownHosts,
  addKeysToKnownHosts,
} from '../../../scripts/lib/deployment/trust/edit-known-hosts.ts'
import { fakePublicKeyBlob } from '../public-key.ts'

const [old, young, other] = [fakePublicKeyBlob('old'), fakePublicKeyBlob('young'), fakePublicKeyBlob('other')]
const line = (names: string, key = old, rest = '') => `${names} ssh-ed25519 ${key.toString('base64')}${rest}\n`
const hashed = (name: string) => {
  const salt = Buffer.from('12345678901234567890')
  return `|1|${salt.toString('base64')}|${createHmac('sha1', salt).update(name).digest('base64')}`
}
const pin = { host: 'pve1', place: '192.0.2.1', key: old }

test('a pin is a line of its own at the end, and what was there stays byte for byte', () => {
  const before = `# caf\u00e9 of mine\n\n${hashed('192.0.2.9')}  ssh-ed25519 ${other.toString('base64')}\t me\n@revoked ${line('*', other)}`
  assert.is(addKeysToKnownHosts(before, [pin]), before + line('192.0.2.1', old, ' pve1'))
})

test('a file whose last line has no end gets one, and Windows lines stay Windows lines', () => {
  assert.is(addKeysToKnownHosts('# x', [pin]), `# x\n${line('192.0.2.1', old, ' pve1')}`)
  assert.is(addKeysToKnownHosts('# x\r\n', [pin]), `# x\r\n${line('192.0.2.1', old, ' pve1').replace('\n', '\r\n')}`)
  assert.is(addKeysToKnownHosts('# x', []), '# x')
})

const removals: readonly (readonly [what: string, before: string, after: string])[] = [
  ['a line of its own goes', line('192.0.2.1'), ''],
  ['a hashed line of its own goes', line(hashed('192.0.2.1')), ''],
  [
    'of several names the others stay',
    line('pve1,192.0.2.1,192.0.2.2', old, ' # c'),
    line('pve1,192.0.2.2', old, ' # c'),
  ],
  ['another key of the place stays', line('192.0.2.1', young), line('192.0.2.1', young)],
  ['the key at another port stays', line('[192.0.2.1]:2222'), line('[192.0.2.1]:2222')],
  ['a revoked key stays revoked', `@revoked ${line('192.0.2.1')}`, `@revoked ${line('192.0.2.1')}`],
  ['an authority stays', `@cert-authority ${line('192.0.2.1')}`, `@cert-authority ${line('192.0.2.1')}`],
]
for (const [what, before, after] of removals) {
  test(`a pin that is taken out: ${what}`, () => {
    const around = (text: string) =>
      `# first\n${line('192.0.2.7')}${text}${line('192.0.2.8')}last`.replace(/last$/, '# last')
    assert.is(removeKeysFromKnownHosts(around(before), [pin]), around(after))
  })
}

test('a pattern that pins the old key is shown, for nobody knows whom else it is for', () => {
  assert.throws(
    () => removeKeysFromKnownHosts(`\n${line('192.0.2.*,pve1')}`, [pin]),
    (error: Error) =>
      error.message === 'known_hosts line 2 pins the old key for 192.0.2.1 with the wildcard pattern "192.0.2.*"',
  )
})

test('what is written is what a deployer reads: IPv6, and another port', () => {
  const places = ['2001:db8::1', '[2001:db8::1]:2222', '[192.0.2.1]:2222']
  const known = parseKnownHosts(
    addKeysToKnownHosts(
      '',
      places.map((place) => ({ ...pin, place })),
    ),
  )
  assert.is(known.keysFor('2001:db8::1', 22).judge(old), 'known')
  assert.is(known.keysFor('2001:db8::1', 2222).judge(old), 'known')
  assert.is(known.keysFor('192.0.2.1', 2222).judge(old), 'known')
  assert.is(known.keysFor('192.0.2.1', 22).judge(old), 'unknown')
})

test.run()
