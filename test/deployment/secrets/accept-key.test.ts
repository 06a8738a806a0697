/**
 * Compares the keys generated on hosts with the deployed keys: which mismatches are refused, and how a lost host's key
 * is read from its peers.
 */
import { createHash, generateKeyPairSync } from 'node:crypto'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { publicKeyToFingerprint } from '../../../scripts/lib/bundle/host-generated-keys.ts'
import type { HostConfigBundle } from '../../../scripts/lib/bundle/rendering.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { loadHostKeyPairs } from '../../../scripts/lib/engine/step/files/generated-keys.ts'
import { defaultDeployOptions, type DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { renderMeshLab } from '../labs/small-lab.ts'
import { expectFailure, assertFailure } from '../../tools/assert-refused.ts'

const hosts = ['n1', 'n2', 'n3'] as const
const target = renderMeshLab(hosts, {}, { keys: 'on-host' })
const idOf = (host: string) => `tinc.mesh.${host}`

function newPublicKey(): string {
  const { publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  return publicKey.export({ type: 'pkcs1', format: 'der' }).toString('base64')
}
const publicKeys = { n1: newPublicKey(), n2: newPublicKey(), n3: newPublicKey() }
const other = newPublicKey()

/** The bundle that was deployed to a host. */
function deployed(host: string, known: Readonly<Record<string, string>> = publicKeys): HostConfigBundle {
  const { parts, ...bundle } = target.hosts[host] as HostConfigBundle
  const pins = Object.fromEntries(
    Object.entries(known).map(([peer, half]) => [idOf(peer), publicKeyToFingerprint(half)]),
  )
  const pin = (ids: object) => Object.fromEntries(Object.keys(ids).map((id) => [id, pins[id] ?? 'on-host']))
  return {
    ...bundle,
    parts: parts.map((part) => ({
      ...part,
      files: part.files.map((file) => ({ ...file, secrets: pin(file.secrets) })),
    })),
  }
}

function hostFacts(
  host: keyof typeof publicKeys,
  half: string | null = publicKeys[host],
  manifest: HostConfigBundle | null = deployed(host),
) {
  const keys = half === null ? {} : { [idOf(host)]: { hash: createHash('sha256').digest('hex'), publicHalf: half } }
  return [host, { host, manifest, keys } as unknown as HostFacts] as const
}

async function loadKeys(facts: readonly (readonly [string, HostFacts])[], more: Partial<DeployRequest> = {}) {
  const request = { ...defaultDeployOptions, target, secrets: null, apply: false, ...more } as DeployRequest
  return await Promise.resolve(loadHostKeyPairs(request, new Map(facts)))
}

function refusal(facts: readonly (readonly [string, HostFacts])[], more: Partial<DeployRequest> = {}) {
  return expectFailure(() => loadKeys(facts, more))
}

test('peers get the public keys that were deployed, and a private key never leaves its host', async () => {
  const request = await loadKeys([hostFacts('n1'), hostFacts('n2'), hostFacts('n3')])
  assert.equal(request.target.hosts['n1'], deployed('n1'))
  const pem = request.secrets?.value(idOf('n2'), 'rsa-key-pair', 'public') ?? ''
  assert.is(pem.split('\n').slice(1, -2).join(''), publicKeys.n2)
  assert.throws(() => request.secrets?.value(idOf('n2'), 'rsa-key-pair', 'private'), /never leaves its host/)
})

for (const [what, fact, said] of [
  [
    'a changed host-generated key',
    hostFacts('n2', other),
    /^the key "tinc\.mesh\.n2" on n2 differs .*: SHA256:\S+ instead of SHA256:/,
  ],
  [
    'a lost host-generated key',
    hostFacts('n2', null),
    /^n2 has lost its key "tinc\.mesh\.n2", which was deployed as SHA256:/,
  ],
  ['a changed key on a reinstalled host', hostFacts('n2', other, null), /^the key "tinc\.mesh\.n2" on n2 differs/],
] as const) {
  test(`${what} is refused until it is accepted with --accept-key`, async () => {
    const facts = [hostFacts('n1'), fact, hostFacts('n3')]
    const { failure, exit } = await refusal(facts)
    assert.is(exit, 4)
    assert.match(failure.what, said)
    assert.match(failure.next, '--accept-key tinc.mesh.n2')
    assert.is((await refusal(facts, { acceptKey: [idOf('n1')] })).exit, 2)
    assert.is((await refusal(facts, { acceptKey: [idOf('n2')], only: ['n2'] })).exit, 2)
    const { target: wanted } = await loadKeys(facts, { acceptKey: [idOf('n2')] })
    assert.not.equal(wanted.hosts['n1'], deployed('n1'))
  })
}

test('accepting one changed key accepts no other', async () => {
  const facts = [hostFacts('n1'), hostFacts('n2', other), hostFacts('n3', other)]
  const { failure, exit } = await refusal(facts, { acceptKey: [idOf('n2')] })
  assert.equal([exit, failure.what.includes(idOf('n2')), failure.what.includes(idOf('n3'))], [4, false, true])
})

test("a lost host's public key is taken from its peers, and the run is refused if they lack it or disagree", async () => {
  const without = { without: ['n3'] }
  const request = await loadKeys([hostFacts('n1'), hostFacts('n2')], without)
  assert.equal(request.target.hosts['n1'], deployed('n1'))
  const unknown = await refusal([hostFacts('n1', publicKeys.n1, null), hostFacts('n2', publicKeys.n2, null)], without)
  assertFailure(unknown.failure, 'generated-key-unknown', ['"tinc.mesh.n3"'])
  const two = [hostFacts('n1'), hostFacts('n2', publicKeys.n2, deployed('n2', { ...publicKeys, n3: other }))]
  assert.match((await refusal(two, without)).failure.what, 'its peers disagree')
})

test.run()
