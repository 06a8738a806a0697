import { execFileSync } from 'node:child_process'
import { createHmac } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { sshKeyFingerprint, parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import { fakePublicKeyBlob } from '../deployment/public-key.ts'
import { withTempFolder } from '../tools/folders.ts'

const key = fakePublicKeyBlob('one')
const other = fakePublicKeyBlob('two')
const line = (hosts: string, pinned = key, type = 'ssh-ed25519') => `${hosts} ${type} ${pinned.toString('base64')}\n`
const judge = (text: string, address: string, port = 22, shown = key) =>
  parseKnownHosts(text).keysFor(address, port).checkKey(shown)

const rules: readonly (readonly [string, string, string, number, Buffer, string])[] = [
  ['a plain name', line('192.0.2.1'), '192.0.2.1', 22, key, 'known'],
  ['a list of names', line('pve1,192.0.2.1'), '192.0.2.1', 22, key, 'known'],
  ['an IPv6 address', line('2001:db8::1'), '2001:db8::1', 22, key, 'known'],
  ['another port without brackets', line('192.0.2.1'), '192.0.2.1', 2222, key, 'unknown'],
  ['another port in brackets', line('[192.0.2.1]:2222'), '192.0.2.1', 2222, key, 'known'],
  ['a pattern', line('192.0.2.*'), '192.0.2.77', 22, key, 'known'],
  ['an address that matches only if the dot were a wildcard', line('192.0.2.1'), '192x0.2.1', 22, key, 'unknown'],
  ['an address that a negated pattern excludes', line('192.0.2.*,!192.0.2.1'), '192.0.2.1', 22, key, 'unknown'],
  ['a key that differs from the pinned one', line('192.0.2.1'), '192.0.2.1', 22, other, 'changed'],
  [
    'a key that is both pinned and revoked',
    `${line('192.0.2.1')}@revoked ${line('*')}`,
    '192.0.2.1',
    22,
    key,
    'revoked',
  ],
  ['a @cert-authority line', `@cert-authority ${line('192.0.2.1')}`, '192.0.2.1', 22, key, 'unknown'],
  [
    'a file with comments and empty lines',
    `# x\n\n  ${line('192.0.2.1').trim()} root@pve1\n`,
    '192.0.2.1',
    22,
    key,
    'known',
  ],
]
for (const [name, text, address, port, shown, expected] of rules) {
  test(`the verdict for ${name} is "${expected}"`, () => {
    assert.is(judge(text, address, port, shown), expected)
  })
}

test('a hashed name is found by its HMAC', () => {
  const salt = Buffer.from('12345678901234567890')
  const hash = createHmac('sha1', salt).update('192.0.2.1').digest('base64')
  const text = line(`|1|${salt.toString('base64')}|${hash}`)
  assert.is(judge(text, '192.0.2.1'), 'known')
  assert.is(judge(text, '192.0.2.2'), 'unknown')
})

test('only the key types that are pinned for a host are requested', () => {
  const text = `${line('192.0.2.1')}${line('192.0.2.1', fakePublicKeyBlob('r', 'ssh-rsa'), 'ssh-rsa')}${line('192.0.2.2', fakePublicKeyBlob('d', 'ssh-dss'), 'ssh-dss')}`
  assert.equal(parseKnownHosts(text).keysFor('192.0.2.1', 22).types, ['ssh-ed25519', 'ssh-rsa'])
})

for (const [name, text] of [
  ['a line without a key', '192.0.2.1 ssh-ed25519\n'],
  ['a key of another type than the line says', line('192.0.2.1', fakePublicKeyBlob('x', 'ssh-rsa'))],
  ['an unknown marker', `@pinned ${line('192.0.2.1')}`],
  ['a key that is cut off', '192.0.2.1 ssh-ed25519 AAAA\n'],
] as const) {
  test(`${name} is an error with its line number`, () => {
    assert.throws(() => parseKnownHosts(`# first\n${text}`), /line 2/)
  })
}

const withKeygen = existsSync('/usr/bin/ssh-keygen') ? test : test.skip

withKeygen('fingerprints and hashed names match those of ssh-keygen', () =>
  withTempFolder((folder) => {
    const file = join(folder, 'key')
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file])
    const [, base64] = readFileSync(`${file}.pub`, 'utf8').split(' ')
    const real = Buffer.from(base64 ?? '', 'base64')
    assert.match(execFileSync('ssh-keygen', ['-lf', `${file}.pub`]).toString(), sshKeyFingerprint(real))
    const known = join(folder, 'known_hosts')
    writeFileSync(known, line('192.0.2.1', real))
    execFileSync('ssh-keygen', ['-q', '-H', '-f', known], { stdio: 'ignore' })
    assert.match(readFileSync(known, 'utf8'), /^\|1\|/)
    assert.is(judge(readFileSync(known, 'utf8'), '192.0.2.1', 22, real), 'known')
  }),
)

test.run()
