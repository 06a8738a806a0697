import { createHmac } from 'node:crypto'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import { removeKeysFromKnownHosts, addKeysToKnownHosts } from '../../scripts/lib/ssh/trust/known-hosts-file.ts'
import { fakePublicKeyBlob } from '../deployment/public-key.ts'

const [oldKey, newKey, other] = [fakePublicKeyBlob('old'), fakePublicKeyBlob('new'), fakePublicKeyBlob('other')]
const line = (names: string, key = oldKey, rest = '') => `${names} ssh-ed25519 ${key.toString('base64')}${rest}\n`
const hashed = (name: string) => {
  const salt = Buffer.from('12345678901234567890')
  return `|1|${salt.toString('base64')}|${createHmac('sha1', salt).update(name).digest('base64')}`
}
const pin = { host: 'pve1', endpointName: '192.0.2.1', key: oldKey }

test('a pin is appended as a new line, and the existing content stays byte for byte', () => {
  const before = `# caf\u00e9 of mine\n\n${hashed('192.0.2.9')}  ssh-ed25519 ${other.toString('base64')}\t me\n@revoked ${line('*', other)}`
  assert.is(addKeysToKnownHosts(before, [pin]), before + line('192.0.2.1', oldKey, ' pve1'))
})

test('adding a pin supplies a missing final newline, and keeps CRLF line endings', () => {
  assert.is(addKeysToKnownHosts('# x', [pin]), `# x\n${line('192.0.2.1', oldKey, ' pve1')}`)
  assert.is(addKeysToKnownHosts('# x\r\n', [pin]), `# x\r\n${line('192.0.2.1', oldKey, ' pve1').replace('\n', '\r\n')}`)
  assert.is(addKeysToKnownHosts('# x', []), '# x')
})

const removals: readonly (readonly [what: string, before: string, after: string])[] = [
  ['deletes its line', line('192.0.2.1'), ''],
  ['deletes its hashed line', line(hashed('192.0.2.1')), ''],
  [
    'keeps the other names on its line',
    line('pve1,192.0.2.1,192.0.2.2', oldKey, ' # c'),
    line('pve1,192.0.2.2', oldKey, ' # c'),
  ],
  ['keeps another key of the same address', line('192.0.2.1', newKey), line('192.0.2.1', newKey)],
  ['keeps the key for another port', line('[192.0.2.1]:2222'), line('[192.0.2.1]:2222')],
  ['keeps a @revoked line', `@revoked ${line('192.0.2.1')}`, `@revoked ${line('192.0.2.1')}`],
  ['keeps a @cert-authority line', `@cert-authority ${line('192.0.2.1')}`, `@cert-authority ${line('192.0.2.1')}`],
]
for (const [what, before, after] of removals) {
  test(`removing a pin ${what}`, () => {
    const around = (text: string) =>
      `# first\n${line('192.0.2.7')}${text}${line('192.0.2.8')}last`.replace(/last$/, '# last')
    assert.is(removeKeysFromKnownHosts(around(before), [pin]), around(after))
  })
}

test('an old key that a wildcard pattern pins is not removed, and the error shows the pattern', () => {
  assert.throws(
    () => removeKeysFromKnownHosts(`\n${line('192.0.2.*,pve1')}`, [pin]),
    (error: Error) =>
      error.message === 'known_hosts line 2 pins the old key for 192.0.2.1 with the wildcard pattern "192.0.2.*"',
  )
})

test('pins for IPv6 addresses and other ports are read back correctly', () => {
  const places = ['2001:db8::1', '[2001:db8::1]:2222', '[192.0.2.1]:2222']
  const known = parseKnownHosts(
    addKeysToKnownHosts(
      '',
      places.map((endpointName) => ({ ...pin, endpointName })),
    ),
  )
  assert.is(known.keysFor('2001:db8::1', 22).checkKey(oldKey), 'known')
  assert.is(known.keysFor('2001:db8::1', 2222).checkKey(oldKey), 'known')
  assert.is(known.keysFor('192.0.2.1', 2222).checkKey(oldKey), 'known')
  assert.is(known.keysFor('192.0.2.1', 22).checkKey(oldKey), 'unknown')
})

test.run()
