/**
 * Compares the keys generated on hosts with the deployed keys: which mismatches are refused, and how a lost host's key
 * is read from its peers.
 */
import { createHash, generateKeyPairSync } from 'node:crypto'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { publicKeyToFingerprint } from '../../../scripts/lib/bundle/host-generated-keys.ts'
import type { HostConfigBundle } from '../../../scripts/lib/bundle/rendering.ts'
import type { HostFacts } from '../../../scripts/lib/deployment/state/facts.ts'
import { loadHostKeyPairs } from '../../../scripts/lib/deployment/step/files/generated-keys.ts'
import { defaultDeployOptions, type DeployRequest } from '../../../scripts/lib/deployment/request.ts'
import { renderMeshLab } from '../labs/mesh-lab.ts'
import { expectFailure } from '../../tools/failure-of.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const hosts = ['n1', 'n2', 'n3'] as const
const target = renderMeshLab(hosts, {}, { keys: 'on-host' })
const idOf = (host: string) => `tinc.mesh.${host}`

function newHalf(): string {
  const { publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  return publicKey.export({ type: 'pkcs1', format: 'der' }).toString('base64')
}
const halves = { n1: newHalf(), n2: newHalf(), n3: newHalf() }
const other = newHalf()

/** The bundle that was deployed to a host. */
function deployed(host: string, known: Readonly<Record<string, string>> = halves): HostConfigBundle {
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

function says(
  host: keyof typeof halves,
  half: string | null = halves[host],
  manifest: HostConfigBundle | null = deployed(host),
) {
  const keys = half === null ? {} : { [idOf(host)]: { hash: createHash('sha256').digest('hex'), publicHalf: half } }
  return [host, { host, manifest, keys } as unknown as HostFacts] as const
}

async function asked(facts: readonly (readonly [string, HostFacts])[], more: Partial<DeployRequest> = {}) {
  const request = { ...defaultDeployOptions, target, secrets: null, apply: false, ...more } as DeployRequest
  return await Promise.resolve(loadHostKeyPairs(request, new Map(facts)))
}

function refusal(facts: readonly (readonly [string, HostFacts])[], more: Partial<DeployRequest> = {}) {
  return expectFailure(() => asked(facts, more))
}

test('the keys that were deployed are those that peers get', async () => {
  const request = await asked([says('n1'), says('n2'), says('n3')])
  assert.equal(request.target.hosts['n1'], deployed('n1'))
  const pem = request.secrets?.value(idOf('n2'), 'rsa-key-pair', 'public') ?? ''
  assert.is(pem.split('\n').slice(1, -2).join(''), halves.n2)
  assert.throws(() => request.secrets?.value(idOf('n2'), 'rsa-key-pair', 'private'), /never leaves its host/)
})

for (const [what, fact, said] of [
  ['another key', says('n2', other), /^the key "tinc\.mesh\.n2" on n2 differs .*: SHA256:\S+ instead of SHA256:/],
  ['no key any more', says('n2', null), /^n2 has lost its key "tinc\.mesh\.n2", which was deployed as SHA256:/],
  ['another key on an empty disk', says('n2', other, null), /^the key "tinc\.mesh\.n2" on n2 differs/],
] as const) {
  test(`${what} is refused until a person accepts it`, async () => {
    const facts = [says('n1'), fact, says('n3')]
    const { failure, exit } = await refusal(facts)
    assert.is(exit, 4)
    assert.match(failure.what, said)
    assert.match(failure.next, '--accept-key tinc.mesh.n2')
    assert.is((await refusal(facts, { acceptKey: [idOf('n1')] })).exit, 2)
    assert.is((await refusal(facts, { acceptKey: [idOf('n2')], only: ['n2'] })).exit, 2)
    const { target: wanted } = await asked(facts, { acceptKey: [idOf('n2')] })
    assert.not.equal(wanted.hosts['n1'], deployed('n1'))
  })
}

test("a lost host's public half is the one that its peers have; where they have none, or several, nothing goes on", async () => {
  const without = { without: ['n3'] }
  const request = await asked([says('n1'), says('n2')], without)
  assert.equal(request.target.hosts['n1'], deployed('n1'))
  const unknown = await refusal([says('n1', halves.n1, null), says('n2', halves.n2, null)], without)
  assertFailure(unknown.failure, 'generated-key-unknown', ['"tinc.mesh.n3"'])
  const two = [says('n1'), says('n2', halves.n2, deployed('n2', { ...halves, n3: other }))]
  assert.match((await refusal(two, without)).failure.what, 'its peers disagree')
})

test.run()
