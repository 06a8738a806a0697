/**
 * Compares the full error messages for rejected files with secrets/refusals.txt. QUORATE_UPDATE_GOLDENS=1 regenerates
 * that file.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { decryptSopsFile } from '../../scripts/lib/secrets/sops-cipher.ts'
import * as refusals from '../../scripts/lib/secrets/errors.ts'
import { parseSopsFile } from '../../scripts/lib/secrets/sops-file.ts'
import { formatCliError } from '../../scripts/quorate.ts'
import { assertGolden } from '../tools/golden.ts'
import { encryptSopsValue, writeSopsText } from './sops-writer.ts'

const key = Buffer.alloc(32, 7)
const text = writeSopsText(
  [
    ['first', 'hunter2secret'],
    ['tinc', [['pve1', 'another-secret']]],
  ],
  { key },
)
const [first = '', second = ''] = text.match(/ENC\[.*?\]/g) ?? []
/** Replaces the first base64 character with a different one. */
const flipped = first.replace(/data:(.)/, (_, was: string) => `data:${was === 'A' ? 'B' : 'A'}`)
const tag = /tag:(.)/.exec(first)![1] === 'A' ? 'B' : 'A'

const tampered: Readonly<Record<string, string>> = {
  'a value moved to another key': text.replace(second, first),
  'a bit of a ciphertext flipped': text.replace(first, flipped),
  'a bit of a tag flipped': text.replace(first, first.replace(/tag:./, `tag:${tag}`)),
  'a value cut short': text.replace(first, first.slice(0, -9)),
  'a value in clear': text.replace(first, 'hunter2secret'),
  'an old value put back': text.replace(first, encryptSopsValue('hunter1secret', key, 'first:')),
  'a secret taken away': text.replace(/^first: .*\n/, ''),
  'secrets in another order': text.replace(/^(first: .*\n)(tinc:\n.*\n)/, '$2$1'),
  'another lastmodified': text.replace('2026-01-02', '2026-01-03'),
  'the lastmodified cut': text.replace(/ *lastmodified: .*\n/, ''),
  'the MAC cut': text.replace(/ *mac: .*\n/, ''),
  'the MAC cut short': text.replace(/(mac: .{40}).*/, '$1]'),
  'a MAC of its own': text.replace(
    /mac: .*/,
    `mac: ${encryptSopsValue('0'.repeat(128), Buffer.alloc(32), '2026-01-02T03:04:05Z')}`,
  ),
  'no metadata': text.replace(/^sops:[^]*/m, ''),
  'no YAML': `${text}\n\t- [`,
}
const recipients = ['age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kdmyn4hjqnzv3cs', `age1pq1${'q'.repeat(1900)}`]
const before: Readonly<Record<string, FailureError>> = {
  'no identity': refusals.missingAgeIdentityError('lab/secrets.yaml', ['SOPS_AGE_KEY', '~/keys.txt'], recipients),
  "somebody else's identity": refusals.notAnAgeRecipientError('lab/secrets.yaml', recipients.slice(0, 1), recipients),
  'a malformed identity': refusals.malformedAgeIdentityError('SOPS_AGE_KEY'),
  'a damaged data key': refusals.damagedSopsDataKeyError('lab/secrets.yaml', recipients[0]!),
  'a command that fails': refusals.ageKeyCommandFailedError('it exited with 1'),
  'bytes that are no text': refusals.nonUtf8SecretError('lab/secrets.yaml:3', 'a.b'),
}

function refusalOf(changed: string): FailureError {
  assert.is.not(changed, text)
  try {
    decryptSopsFile(parseSopsFile(changed, 'lab/secrets.yaml'), key)
  } catch (error) {
    if (error instanceof FailureError) return error
    throw error
  }
  return assert.unreachable(`it was read:\n${changed}`) as never
}

test('the unmodified file is decrypted', () => {
  assert.equal(
    [...decryptSopsFile(parseSopsFile(text, 'lab/secrets.yaml'), key)],
    [
      ['first', 'hunter2secret'],
      ['tinc.pve1', 'another-secret'],
    ],
  )
})

test('a tampered file is refused, and the error gives the change, the line and the next step', async () => {
  const seen = Object.entries(tampered).map(([name, changed]) => [name, refusalOf(changed)] as const)
  const others = ['a value in clear', 'no metadata', 'no YAML']
  for (const [name, refusal] of seen) {
    assert.is(refusal instanceof refusals.TamperedSecretsError, !others.includes(name), name)
  }
  const all = [...seen, ...Object.entries(before)]
  const parts = all.map(([name, refusal]) => {
    assert.is(refusal.exit, 4)
    return `# ${name}\n${formatCliError(refusal, true).text.replace(/^FailureError[^]*/m, '')}`
  })
  const report = parts.join('\n')
  assert.not.match(report, /hunter|another-secret|AGE-SECRET-KEY-1[A-Z0-9]/)
  assertGolden('secrets/refusals.txt', report)
})

test.run()
