import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { sshKeyFingerprint, parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import { pinHostKeys } from '../../scripts/lib/ssh/trust/pin-host-keys.ts'
import { parseFingerprintArgs, parseFingerprintFile } from '../../scripts/lib/ssh/trust/trust-request.ts'
import type { FailureCode } from '../../scripts/lib/failure-codes.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { fakePublicKeyBlob } from '../deployment/public-key.ts'
import type { SshKeyScanResult } from '../../scripts/lib/ssh/key-scan.ts'
import { assertFailure } from '../tools/assert-refused.ts'

const [newKey, oldKey] = [fakePublicKeyBlob('new'), fakePublicKeyBlob('old')]
const rsa = fakePublicKeyBlob('more', 'ssh-rsa')
const line = (names: string, key = oldKey) =>
  `${names} ${key === rsa ? 'ssh-rsa' : 'ssh-ed25519'} ${key.toString('base64')}\n`
const entry = (address: string, port = 22) => ({ address, port, user: 'root' })
const at = (address: string, ...keys: readonly Buffer[]): SshKeyScanResult => ({
  endpoint: entry(address),
  keys,
  why: null,
})
const silent = (address: string): SshKeyScanResult => ({ endpoint: entry(address), keys: [], why: 'connect ETIMEDOUT' })

interface Given {
  readonly keys?: readonly Buffer[]
  readonly text?: string
  readonly replace?: readonly string[]
  readonly from?: string
}

/** Pins the host keys of pve1. If `from` (known_hosts text) is given, the user confirms no fingerprint. */
function trustPve1(shown: readonly SshKeyScanResult[], { keys = [newKey], text = '', replace = [], from }: Given = {}) {
  const known = { known: parseKnownHosts(from ?? ''), file: 'mine' }
  const confirmed = from === undefined ? new Map([['pve1', keys.map(sshKeyFingerprint)]]) : new Map()
  const request = { optional: [], hosts: ['pve1'], confirmed, from: from === undefined ? null : known, replace }
  return pinHostKeys(request, new Map([['pve1', shown]]), text, parseKnownHosts(text))
}

test('only the confirmed key is pinned, for every address of the host, including unreachable ones', () => {
  const { text, add } = trustPve1([at('192.0.2.1', newKey, rsa), silent('2001:db8::1')])
  assert.is(
    text,
    line('192.0.2.1', newKey).replace('\n', ' pve1\n') + line('2001:db8::1', newKey).replace('\n', ' pve1\n'),
  )
  assert.is(add.length, 2)
})

test('a key that is already pinned is not written twice', () => {
  const text = `# mine\n${line('pve1,192.0.2.1', newKey)}`
  assert.is(trustPve1([at('192.0.2.1', newKey)], { text }).text, text)
})

test('a confirmed key of another type is added next to the pinned one', () => {
  const text = line('192.0.2.1', rsa)
  assert.is(
    trustPve1([at('192.0.2.1', newKey, rsa)], { text }).text,
    `${text}${line('192.0.2.1', newKey).replace('\n', ' pve1\n')}`,
  )
})

test('--replace removes the old key for every address of the host, and nothing else', () => {
  const text = `# mine\n${line('192.0.2.1')}${line('192.0.2.2')}${line('2001:db8::1')}`
  const shown = [at('192.0.2.1', newKey), silent('2001:db8::1')]
  const { text: after, drop } = trustPve1(shown, { text, replace: ['pve1'] })
  assert.ok(after.startsWith(`# mine\n${line('192.0.2.2')}192.0.2.1 `))
  assert.is(drop.length, 2)
  for (const address of ['192.0.2.1', '2001:db8::1'])
    assert.is(parseKnownHosts(after).keysFor(address, 22).checkKey(oldKey), 'changed')
})

interface Refusal {
  readonly code: FailureCode
  readonly data: readonly string[]
  readonly where: string
  readonly next: string
}

const refusals: readonly (readonly [
  why: string,
  shown: readonly SshKeyScanResult[],
  given: Given,
  expected: Refusal,
])[] = [
  [
    'a fingerprint that matches no key',
    [at('192.0.2.1', oldKey)],
    {},
    {
      code: 'fingerprint-mismatch',
      data: [`no host key ${sshKeyFingerprint(newKey)}`, `presents ${sshKeyFingerprint(oldKey)} (ssh-ed25519)`],
      where: 'pve1',
      next: 'ssh-keygen -lf',
    },
  ],
  [
    'a key that differs from the pinned one',
    [at('192.0.2.1', newKey)],
    { text: line('192.0.2.1') },
    {
      code: 'host-key-changed',
      data: [
        `${sshKeyFingerprint(oldKey)} (ssh-ed25519) at 192.0.2.1`,
        `presents ${sshKeyFingerprint(newKey)} (ssh-ed25519)`,
      ],
      where: 'pve1',
      next: '--replace pve1',
    },
  ],
  [
    "a different key at one of the host's addresses",
    [at('192.0.2.1', newKey), at('192.0.2.2', oldKey)],
    {},
    {
      code: 'host-key-changed',
      data: [
        '192.0.2.2',
        `${sshKeyFingerprint(oldKey)} (ssh-ed25519) instead of ${sshKeyFingerprint(newKey)} (ssh-ed25519)`,
      ],
      where: 'pve1',
      next: '192.0.2.2 is an address of pve1',
    },
  ],
  [
    'a host that does not answer',
    [silent('192.0.2.1')],
    {},
    { code: 'host-unreachable', data: ['192.0.2.1: connect ETIMEDOUT'], where: 'pve1', next: 'sshd' },
  ],
  [
    'a revoked key',
    [at('192.0.2.1', newKey)],
    { text: `@revoked ${line('*', newKey)}` },
    {
      code: 'host-key-revoked',
      data: [sshKeyFingerprint(newKey)],
      where: 'pve1',
      next: 'rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh',
    },
  ],
  [
    'replacing a key that a wildcard pattern pins',
    [at('192.0.2.1', newKey)],
    { text: line('192.0.2.*'), replace: ['pve1'] },
    {
      code: 'known-hosts-malformed',
      data: ['line 1', '192.0.2.1', '"192.0.2.*"'],
      where: 'known_hosts',
      next: 'remove that line',
    },
  ],
  [
    'a key that differs from the one in the --from file',
    [at('192.0.2.1', newKey)],
    { from: line('192.0.2.1') },
    {
      code: 'host-key-changed',
      data: ['mine', 'pve1 (192.0.2.1)', `presents ${sshKeyFingerprint(newKey)}`],
      where: 'pve1',
      next: 'quorate trust pve1=SHA256:…',
    },
  ],
]
for (const [why, shown, given, { code, data, where, next }] of refusals) {
  test(`trust refuses ${why}, and pins nothing`, () => {
    const error = failureOf(() => trustPve1(shown, given))
    assertFailure(error.failure, code, data)
    assert.equal([error.failure.where, error.failure.now], [where, 'nothing was pinned for any host'])
    assert.match(error.failure.next, next)
    assert.is(error.exit, 4)
  })
}

test('--from imports a key that the file lists by address or by name, and no other', () => {
  const pinned = line('192.0.2.1', newKey).replace('\n', ' pve1\n')
  assert.is(trustPve1([at('192.0.2.1', newKey, rsa)], { from: line('192.0.2.1', newKey) }).text, pinned)
  assert.is(trustPve1([at('192.0.2.1', newKey, rsa)], { from: line('pve1', newKey) }).text, pinned)
  assert.is(trustPve1([at('192.0.2.1', newKey, rsa)], { from: line('192.0.2.9', newKey) }).text, '')
})

const real = sshKeyFingerprint(newKey)

test('a fingerprint is found in what ssh-keygen prints', () => {
  assert.equal(
    [...parseFingerprintArgs([`pve1=256 ${real} root@pve1 (ED25519)`, 'pve2']).confirmed],
    [['pve1', [real]]],
  )
  const text = `# from the consoles\n\npve1 256 ${real} root@pve1 (ED25519)\r\npve2=${real}\npve1 ${sshKeyFingerprint(oldKey)}\n`
  assert.equal(
    [...parseFingerprintFile(text, 'f')],
    [
      ['pve1', [real, sshKeyFingerprint(oldKey)]],
      ['pve2', [real]],
    ],
  )
})

const wrong: readonly (readonly [text: string, message: string])[] = [
  ['pve1=SHA256:abc', 'this is not a fingerprint (pve1=SHA256:abc)'],
  [`pve1=${real}A`, 'this is not a fingerprint'],
  ['pve1=', 'this is not a fingerprint'],
  ['pve1=MD5:16:27:ac:a5:76:28:2d:36:63:1b:56:4d:eb:df:a6:48', 'this is an MD5 fingerprint, which can be forged'],
]
for (const [text, message] of wrong) {
  test(`${text} is refused as a fingerprint`, () => {
    const error = failureOf(() => parseFingerprintArgs([text]))
    assert.match(error.message, message)
    assert.match(error.message, /SHA256:.* 43 characters/)
    assert.is(error.exit, 2)
  })
}

function failureOf(does: () => unknown): FailureError {
  try {
    does()
  } catch (error) {
    if (error instanceof FailureError) return error
    throw error
  }
  throw new Error('it should have been refused')
}

test.run()
