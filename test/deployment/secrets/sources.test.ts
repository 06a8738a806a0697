import { createPrivateKey, createPublicKey, generateKeyPairSync, randomBytes, X509Certificate } from 'node:crypto'
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { fillPlaceholders } from '../../../scripts/lib/bundle/fill-placeholders.ts'
import { loadSopsSecrets } from '../../../scripts/lib/secrets/sources.ts'
import { createFakeSecrets } from '../../../scripts/lib/secrets/fake-secrets.ts'
import { ageLines, writeSopsText, type SopsEntries } from '../../secrets/sops-writer.ts'
import { expectFailureMessage } from '../../tools/assert-refused.ts'
import { createTempFolder } from '../../tools/folders.ts'

const test = suite<{ folder: string; path: string | undefined }>('secrets')
test.before.each((context) => {
  context.folder = createTempFolder()
  context.path = process.env['PATH']
})
test.after.each(({ path }) => {
  process.env['PATH'] = path
  delete process.env['SOPS_AGE_KEY']
})

const forPgp = writeSopsText([['a', 'x']], { metadata: ['pgp:', '    - fp: 85D77543B3D624B63CEA9E6DBC17301B491B3F21'] })

const declared = (...ids: readonly string[]) =>
  Object.fromEntries(ids.map((id) => [id, { kind: 'text' as const, fingerprint: 'x' }]))

/** Writes a secrets.yaml that can be decrypted with an age identity from the environment. */
async function withSecrets(folder: string, secrets: SopsEntries): Promise<void> {
  const [identity, key] = [await generateIdentity(), randomBytes(32)]
  process.env['SOPS_AGE_KEY'] = identity
  const age = await ageLines([await identityToRecipient(identity)], key)
  await writeFile(join(folder, 'secrets.yaml'), writeSopsText(secrets, { key, age }))
}

/**
 * Writes a secrets.yaml without an age recipient, and puts a fake sops first on PATH. The fake prints `prints`, or
 * fails with `fails`.
 */
async function withSops(folder: string, prints: unknown, fails = ''): Promise<void> {
  const bin = join(folder, 'bin')
  await mkdir(bin)
  await writeFile(join(folder, 'secrets.yaml'), forPgp)
  await writeFile(join(folder, 'answer'), typeof prints === 'string' ? prints : JSON.stringify(prints))
  const fail = fails === '' ? '' : `echo '${fails}' >&2; exit 128`
  await writeFile(join(bin, 'sops'), `#!/bin/sh\necho "$*" > '${folder}/called'\n${fail}\ncat '${folder}/answer'\n`)
  await chmod(join(bin, 'sops'), 0o755)
  process.env['PATH'] = `${bin}:${process.env['PATH']}`
}

test('a fake key pair is a matching 2048-bit RSA pair', () => {
  const secrets = createFakeSecrets()
  const key = secrets.value('tinc.cluster.pve1', 'rsa-key-pair', 'private')
  const publicHalf = secrets.value('tinc.cluster.pve1', 'rsa-key-pair', 'public')
  assert.match(key, /^-----BEGIN RSA PRIVATE KEY-----\n/)
  assert.match(publicHalf, /^-----BEGIN RSA PUBLIC KEY-----\n/)
  assert.is(createPublicKey(createPrivateKey(key)).export({ type: 'pkcs1', format: 'pem' }), publicHalf)
  assert.is(createPrivateKey(key).asymmetricKeyDetails?.modulusLength, 2048)
})

test('a fake certificate is valid for OpenSSL and matches its key', () => {
  const pem = createFakeSecrets().value('haproxy.certificates.front', 'certificate-and-key', 'whole')
  const certificate = new X509Certificate(pem)
  assert.ok(certificate.checkPrivateKey(createPrivateKey(pem)))
  assert.ok(certificate.verify(certificate.publicKey))
  const hole = { secret: 'x', kind: 'certificate-and-key', half: 'whole' } as const
  assert.is(fillPlaceholders([hole], createFakeSecrets(new Map([['certificate-and-key x', pem]])), {}), pem)
})

test('fake secrets are stable within a run, differ between secrets and runs, and are valid for their kinds', () => {
  const secrets = createFakeSecrets()
  for (const kind of ['text', 'vrrp-password'] as const) {
    const value = secrets.value('a', kind, 'whole')
    assert.is(secrets.value('a', kind, 'whole'), value)
    assert.is.not(secrets.value('b', kind, 'whole'), value)
    assert.is.not(createFakeSecrets().value('a', kind, 'whole'), value)
    assert.is(fillPlaceholders([{ secret: 'a', kind, half: 'whole' }], secrets, {}), value)
  }
})

test('the secret values that were used are listed for masking, longest first', () => {
  const secrets = createFakeSecrets()
  assert.equal(secrets.usedValues(), [])
  const short = secrets.value('a', 'vrrp-password', 'whole')
  const long = secrets.value('b', 'text', 'whole')
  assert.equal(secrets.usedValues(), [long, short])
})

test('secrets for an age recipient are decrypted without sops, and are addressed by their dotted path', async ({
  folder,
}) => {
  process.env['PATH'] = '/nonexistent'
  await withSecrets(folder, [
    ['keepalived', [['services', 'hunter2!']]],
    ['number', 12345678],
  ])
  const secrets = await loadSopsSecrets(folder, declared('keepalived.services', 'number'))
  assert.is(secrets.value('keepalived.services', 'text', 'whole'), 'hunter2!')
  assert.is(secrets.value('number', 'text', 'whole'), '12345678')
})

test('every value in the secrets file is masked, used or not, and a key in both its stored and its deployed format', async ({
  folder,
}) => {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const [pkcs8, pkcs1] = (['pkcs8', 'pkcs1'] as const).map((type) => privateKey.export({ type, format: 'pem' }))
  await withSecrets(folder, [
    ['a', 'hunter2!'],
    ['unused', 'another'],
    ['flag', true],
    ['key', pkcs8!],
  ])
  const keys = { key: { kind: 'rsa-key-pair' as const, fingerprint: 'x' } }
  const { allValues } = await loadSopsSecrets(folder, { ...declared('a'), ...keys })
  assert.equal(allValues, [
    { id: 'a', value: 'hunter2!' },
    { id: 'unused', value: 'another' },
    { id: 'key', value: pkcs8 },
    { id: 'key', value: pkcs1 },
  ])
})

test('a file that is not encrypted with age is decrypted by sops, which is called without a shell', async ({
  folder,
}) => {
  await withSops(folder, { keepalived: { services: 'hunter2!' }, number: 12345678 })
  const secrets = await loadSopsSecrets(folder, declared('keepalived.services', 'number'))
  assert.is(secrets.value('keepalived.services', 'text', 'whole'), 'hunter2!')
  assert.is(secrets.value('number', 'text', 'whole'), '12345678')
  assert.is(
    (await readFile(join(folder, 'called'), 'utf8')).trim(),
    `--decrypt --input-type yaml --output-type json ${folder}/secrets.yaml`,
  )
})

test('a lab that declares no secret needs neither sops nor a file', async ({ folder }) => {
  process.env['PATH'] = '/nonexistent'
  assert.equal((await loadSopsSecrets(folder, {})).usedValues(), [])
})

test('if sops is needed but missing, the error says how to install it', async ({ folder }) => {
  await writeFile(join(folder, 'secrets.yaml'), forPgp)
  process.env['PATH'] = '/nonexistent'
  const message = await expectFailureMessage(async () => loadSopsSecrets(folder, declared('a')))
  assert.match(message, /"sops" .*encrypted with pgp, not with age.* not installed/)
  assert.match(message, /https:\/\/github\.com\/getsops\/sops\/releases/)
})

test('if sops fails, its error message is shown', async ({ folder }) => {
  await withSops(folder, {}, 'no identity matched')
  assert.match(await expectFailureMessage(async () => loadSopsSecrets(folder, declared('a'))), /no identity matched/)
})

test('the output of sops is never quoted, even if it cannot be parsed', async ({ folder }) => {
  await withSops(folder, 'hunter2: not JSON')
  const message = await expectFailureMessage(async () => loadSopsSecrets(folder, declared('a')))
  assert.match(message, /printed no JSON/)
  assert.not.match(message, /hunter2/)
})

test('one error names every declared secret that has no value', async ({ folder }) => {
  await withSecrets(folder, [
    ['a', 'x'],
    ['b', ''],
  ])
  assert.match(
    await expectFailureMessage(async () => loadSopsSecrets(folder, declared('a', 'b', 'c.d'))),
    /"b", "c\.d"/,
  )
  assert.match(
    await expectFailureMessage(async () => loadSopsSecrets(join(folder, 'elsewhere'), declared('a'))),
    /"a" has no value/,
  )
})

test('a key pair is derived from a private key in any PEM form; a short or non-RSA key is refused without being shown', async ({
  folder,
}) => {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const { privateKey: small } = generateKeyPairSync('rsa', { modulusLength: 1024 })
  const { privateKey: curve } = generateKeyPairSync('ed25519')
  const [pkcs8, short, other] = [privateKey, small, curve].map((key) => key.export({ type: 'pkcs8', format: 'pem' }))
  await withSecrets(folder, [
    ['key', pkcs8!],
    ['short', short!],
    ['other', other!],
    ['junk', 'hunter2'],
  ])
  const secrets = await loadSopsSecrets(folder, declared('key', 'short', 'other', 'junk'))
  assert.is(secrets.value('key', 'rsa-key-pair', 'private'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
  assert.is(
    secrets.value('key', 'rsa-key-pair', 'public'),
    createPublicKey(privateKey).export({ type: 'pkcs1', format: 'pem' }),
  )
  for (const id of ['short', 'other', 'junk']) {
    const message = await expectFailureMessage(() => secrets.value(id, 'rsa-key-pair', 'public'))
    assert.match(message, /is not an RSA private key/)
    assert.not.match(message, /hunter2|BEGIN/)
  }
})

test.run()
