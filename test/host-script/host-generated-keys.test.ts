/** Key pairs that the host script generates, using the real sh and openssl. */
import { createPrivateKey, createPublicKey, generateKeyPairSync } from 'node:crypto'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { inspectHost } from '../../scripts/lib/hosts/state/inspect.ts'
import type { KeyPairGeneratedOnHost } from '../../scripts/lib/hosts/state/facts.ts'
import { HostRefusedCallError } from '../../scripts/lib/hosts/call-errors.ts'
import { uploadAndStageHostFiles, type FileStagingRequest } from '../../scripts/lib/hosts/client/stage.ts'
import {
  suiteWithHost,
  contentSha256,
  createLocalHost,
  minimalManifest,
  type LocalHost,
} from '../deployment/local-host.ts'
import { useAndClose } from '../tools/closing.ts'
import { rawWrite } from '../deployment/raw-calls.ts'
import { findSystemProgram } from '../tools/system-path.ts'
import { testUnlessSkipped } from '../tools/unless.ts'

const test = suiteWithHost('host script: generated keys')
const withOpenssl = testUnlessSkipped(findSystemProgram('openssl') === null ? 'openssl not installed' : null, test)

const id = 'tinc.mesh.n1'
const place = `/var/lib/quorate/keys/${id}.pem`

const make = (host: LocalHost, name = id) => rawWrite(host.session, 'host', 'keys', [], [['key', name]], 60_000)
const known = async (host: LocalHost): Promise<KeyPairGeneratedOnHost | undefined> =>
  (await inspectHost('host', host.session, { paths: [], requiredPaths: [], serials: [], keys: [id] })).keys[id]

withOpenssl('two concurrent calls generate one key, and return only its public key and a hash', async ({ host }) => {
  assert.is(await known(host), undefined)
  const answers = await Promise.all([make(host), make(host)])
  const pem = host.read(place) ?? ''
  const key = createPrivateKey(pem)
  const publicHalf = createPublicKey(key).export({ type: 'pkcs1', format: 'der' }).toString('base64')
  assert.match(pem, /^-----BEGIN RSA PRIVATE KEY-----\n/)
  assert.is(key.asymmetricKeyDetails?.modulusLength, 2048)
  for (const { records } of answers) assert.equal(records, [['key', id, contentSha256(pem), publicHalf]])
  assert.equal(await known(host), { hash: contentSha256(pem), publicHalf })
  const folder = join(host.root, 'var/lib/quorate/keys')
  assert.equal(
    [folder, join(folder, `${id}.pem`)].map((path) => statSync(path).mode & 0o777),
    [0o700, 0o600],
  )
})

withOpenssl(
  'after a kill at any point of key generation, the next run leaves one complete key and no other file',
  async () => {
    let kills = 0
    for (let at = 1, killed = true; killed; at++) {
      killed = await useAndClose(createLocalHost(), async (host) => {
        host.killAt(at)
        await make(host).catch(() => {})
        const isKilled = host.wasKilled()
        if (isKilled) kills++
        const before = host.read(place)
        await make(host)
        const pem = host.read(place) ?? ''
        assert.ok(createPrivateKey(pem))
        assert.ok(before === null || before === pem, 'a key that was generated is kept')
        assert.equal(readdirSync(join(host.root, 'var/lib/quorate/keys')), [`${id}.pem`])
        return isKilled
      })
    }
    assert.ok(kills > 3)
  },
)

withOpenssl('a manually created key is adopted, unless it is too short', async ({ host }) => {
  const pem = (modulusLength: number) =>
    generateKeyPairSync('rsa', { modulusLength }).privateKey.export({ type: 'pkcs1', format: 'pem' })
  const byHand = pem(2048)
  host.write('/etc/web/good.priv', byHand, 0o600)
  host.write('/etc/web/short.priv', pem(1024), 0o600)
  const input = [
    ['key', 'good', '/etc/web/good.priv'],
    ['key', 'short', '/etc/web/short.priv'],
    ['key', 'none', '/etc/web/none.priv'],
  ]
  await rawWrite(host.session, 'host', 'keys', [], input, 60_000)
  const made = ['good', 'short', 'none'].map((name) => host.read(`/var/lib/quorate/keys/${name}.pem`) ?? '')
  assert.is(made[0], byHand)
  assert.equal(
    made.map((key) => createPrivateKey(key).asymmetricKeyDetails?.modulusLength),
    [2048, 2048, 2048],
  )
})

for (const name of ['../lease', '.x', 'a/b', 'a b']) {
  test(`${JSON.stringify(name)} is refused as a key name`, async ({ host }) => {
    const refused = await make(host, name).catch((error: unknown) => error)
    assert.instance(refused, HostRefusedCallError)
    assert.match((refused as Error).message, 'invalid key name')
  })
}

const wanted = (hash: string): FileStagingRequest => ({
  host: 'host',
  generation: 'g1',
  files: [
    {
      path: '/etc/web/key.priv',
      mode: '0600',
      owner: 'root:root',
      store: 'disk',
      expectedHash: 'absent',
      op: 'put',
      hash,
      renderHash: contentSha256('key'),
      source: `keys/${id}.pem`,
      serial: null,
    },
  ],
  actions: [],
  copyRestoreActions: [],
  record: { manifest: minimalManifest, deployed: '{"commit":null}\n' },
})

withOpenssl(
  "a generated private key is installed from the host's own copy, which survives a discarded generation",
  async ({ host }) => {
    await make(host)
    const pem = host.read(place) ?? ''
    await uploadAndStageHostFiles(host.session, wanted(contentSha256(pem)))
    await rawWrite(host.session, 'host', 'discard', ['g1'], [], 10_000)
    assert.is(host.read(place), pem)
    await uploadAndStageHostFiles(host.session, wanted(contentSha256(pem)))
    for (const verb of ['arm', 'activate', 'confirm'])
      await rawWrite(host.session, 'host', verb, verb === 'arm' ? ['g1', '600'] : ['g1'], [], 60_000)
    assert.is(host.read('/etc/web/key.priv'), pem)
  },
)

withOpenssl('staging is refused if the generated key does not have the expected hash', async ({ host }) => {
  await make(host)
  const refused = await uploadAndStageHostFiles(host.session, wanted(contentSha256('another'))).catch(
    (error: unknown) => error,
  )
  assert.match((refused as Error).message, '/etc/web/key.priv was corrupted during the upload')
})

test.run()
