/** Keys, pins and fingerprints that cannot be used are refused as wrong usage, before any host is contacted. */
import { generateKeyPairSync } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import { createConnectorFromOptions } from '../../../scripts/lib/ssh/trust/access.ts'
import { parseHostKeyTrustRequest } from '../../../scripts/lib/ssh/trust/trust-request.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { renderSmallLab } from '../../deployment/labs/small-lab.ts'
import { createTempFolder } from '../../tools/folders.ts'

const test = suite<{ lab: string }>('options for SSH')
test.before.each((context) => {
  context.lab = createTempFolder()
  writeFileSync(join(context.lab, 'known_hosts'), '')
})

test('a lab without known_hosts is refused', ({ lab }) =>
  assertRefused(createConnectorFromOptions({}, { lab: join(lab, 'other') }, 'agent'), 'known-hosts-missing', [], 2))

test('a known_hosts file with a malformed line is refused', ({ lab }) => {
  writeFileSync(join(lab, 'known_hosts'), 'n1\n')
  return assertRefused(createConnectorFromOptions({}, { lab }, 'agent'), 'known-hosts-malformed', ['line 1'], 2)
})

test('a known_hosts file with an unknown marker is refused', ({ lab }) => {
  writeFileSync(join(lab, 'known_hosts'), '@trusted n1 ssh-ed25519 AAAA\n')
  return assertRefused(createConnectorFromOptions({}, { lab }, 'agent'), 'known-hosts-malformed', ['"@trusted"'], 2)
})

test('a run with neither --identity nor an agent is refused', ({ lab }) =>
  assertRefused(createConnectorFromOptions({}, { lab }, undefined), 'ssh-key-missing', [], 2))

test('an --identity that does not exist is refused', ({ lab }) =>
  assertRefused(
    createConnectorFromOptions({}, { lab, identity: join(lab, 'id') }, 'agent'),
    'ssh-key-unreadable',
    ['ENOENT'],
    2,
  ))

test('a public key is refused as --identity', ({ lab }) => {
  writeFileSync(join(lab, 'id.pub'), 'ssh-ed25519 AAAA\n')
  return assertRefused(
    createConnectorFromOptions({}, { lab, identity: join(lab, 'id.pub') }, 'agent'),
    'ssh-key-invalid',
    [],
    2,
  )
})

test('a private key with a passphrase is refused as --identity', ({ lab }) => {
  const { privateKey } = generateKeyPairSync('ed25519')
  const encrypted = privateKey.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'secret' })
  writeFileSync(join(lab, 'id'), encrypted)
  return assertRefused(
    createConnectorFromOptions({}, { lab, identity: join(lab, 'id') }, 'agent'),
    'ssh-key-encrypted',
    [],
    2,
  )
})

const rendering = renderSmallLab({ body: 'one' })
const fingerprint = `SHA256:${'A'.repeat(43)}`

test('a host key is not replaced without a fingerprint', () =>
  assertRefused(parseHostKeyTrustRequest({ positionals: [], replace: ['n1'] }, rendering), 'usage', ['n1'], 2))

test('a host that is not in the lab is not trusted', () =>
  assertRefused(parseHostKeyTrustRequest({ positionals: ['n9'], replace: [] }, rendering), 'unknown-host', ['"n9"'], 2))

test('--replace is refused for a host that is not in the lab', () =>
  assertRefused(parseHostKeyTrustRequest({ positionals: [], replace: ['n9'] }, rendering), 'unknown-host', ['"n9"'], 2))

test('--fingerprint is refused for several hosts', () =>
  assertRefused(
    parseHostKeyTrustRequest({ positionals: ['n1', 'n2'], fingerprint, replace: [] }, rendering),
    'usage',
    [],
    2,
  ))

test('a list of fingerprints that does not exist is refused', ({ lab }) =>
  assertRefused(
    parseHostKeyTrustRequest({ positionals: [], confirmed: join(lab, 'list'), replace: [] }, rendering),
    'file-unreadable',
    ['ENOENT'],
    2,
  ))

test.run()
