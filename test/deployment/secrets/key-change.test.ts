/** Replacing the key of a VPN host, on simulated hosts. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { tinc } from '../../../renderers/tinc/index.ts'
import type { SecretValueProvider } from '../../../scripts/lib/bundle/fill-placeholders.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { createFakeSecrets } from '../../../scripts/lib/secrets/fake-secrets.ts'
import { startTestBench, type TestBench } from '../bench.ts'
import { deployWithDisturbance, type Disturbance } from '../faults/disturbance.ts'
import { renderMeshLab, withUnhealthyProbes } from '../labs/small-lab.ts'
import { findLeftovers, waitForLeasesAndTimers } from '../host-inventory.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const hosts = ['n1', 'n2', 'n3'] as const
const key = 'tinc.mesh.n2'

/** The state before or after the change. The lab is the same, except for the value of one key. */
interface Side {
  readonly rendering: LabRendering
  readonly secrets: SecretValueProvider
}

const test = suite<{ bench: TestBench; sides: { old: Side; young: Side } }>('a new key')

test.before(async (context) => {
  const made = new Map<string, string>()
  const old = { rendering: rendered('old'), secrets: createFakeSecrets(made) }
  for (const host of hosts) old.secrets.value(`tinc.mesh.${host}`, 'rsa-key-pair', 'private')
  const others = [...made].filter(([id]) => !id.endsWith(key))
  context.sides = { old, young: { rendering: rendered('young'), secrets: createFakeSecrets(new Map(others)) } }
  context.bench = await startTestBench(old.rendering, 40, [tinc], { keepaliveMs: 150 })
  const { exit, failure } = await context.bench.deploy(old.rendering, { secrets: old.secrets })
  assert.is(exit, 0, JSON.stringify(failure))
})
test.after(({ bench }) => bench.close())

/**
 * For each host, which side's key it has: the private key on n2, and n2's public key on its peers. "none" if neither
 * side matches.
 */
function keysOf(bench: TestBench, sides: { old: Side; young: Side }): readonly string[] {
  return hosts.map((host) => {
    const read = (path: string) => readFileSync(join(bench.lab.folder(host), path), 'utf8')
    const half = host === 'n2' ? 'private' : 'public'
    const text = host === 'n2' ? read('etc/tinc/mesh/rsa_key.priv') : read('etc/tinc/mesh/hosts/n2')
    const found = (['old', 'young'] as const).find((side) =>
      text.includes(sides[side].secrets.value(key, 'rsa-key-pair', half).trim()),
    )
    return found ?? 'none'
  })
}

test('a key change gives the host its new private key and its peers the public key', async ({ bench, sides }) => {
  const begin = bench.events.length
  await expectSuccess(bench.deploy(sides.young.rendering, { secrets: sides.young.secrets }))
  assert.equal(keysOf(bench, sides), ['young', 'young', 'young'])
  assert.ok(bench.events.slice(begin).some((event) => event.kind === 'phase' && event.phase === 'confirmed'))
  const again = await bench.deploy(sides.young.rendering, { secrets: sides.young.secrets })
  assert.equal(
    Object.values(again.hosts).map(({ outcome: end }) => end),
    ['unchanged', 'unchanged', 'unchanged'],
  )
})

test('re-encrypting the secrets changes nothing, although the ciphertexts of several keys differ', async ({
  bench,
  sides,
}) => {
  const again = rendered('again', 'again')
  const outcome = await expectSuccess(bench.deploy(again, { secrets: sides.young.secrets }))
  assert.equal(outcome.steps, [])
})

test('a key change that fails its probes is rolled back on all hosts', async ({ bench, sides }) => {
  const outcome = await bench.deploy(withUnhealthyProbes(sides.old.rendering), { secrets: sides.old.secrets })
  assert.is(outcome.exit, 3, JSON.stringify(outcome))
  assert.equal(keysOf(bench, sides), ['young', 'young', 'young'])
  for (const host of hosts) assert.is(outcome.hosts[host]?.outcome, 'reverted')
  await expectSuccess(bench.deploy(sides.young.rendering, { secrets: sides.young.secrets }))
})

/**
 * n3 is omitted because it is a peer like n1. A failure before a message is equivalent to one after the previous
 * message. Messages alternate between a kill and a restart; with QUORATE_EVERY_CASE=1 each message is tested with both.
 */
const cases = (['n1', 'n2'] as const).flatMap((host) =>
  ['arm', 'activate', 'prepare', 'confirm']
    .filter((verb) => host !== 'n2' || verb !== 'prepare')
    .flatMap((verb, index): readonly Disturbance[] =>
      (['killed', 'restarted'] as const)
        .filter((_fault, turn) => isExhaustiveRun || turn === index % 2)
        .map((fault) => ({ kind: 'fault', fault, when: 'after', at: { host, verb, nth: 1 } })),
    ),
)

test('after a kill or reboot at any message of a key change, the next run gives all hosts matching keys', async ({
  bench,
  sides,
}) => {
  for (const each of cases) {
    const side = keysOf(bench, sides)[0] === 'old' ? 'young' : 'old'
    const how = { secrets: sides[side].secrets, leaseSeconds: 45 }
    const lab = { bench, clock: bench.lab.clock, note: () => {} }
    const { wasInjected } = await deployWithDisturbance(lab, each, sides[side].rendering, how)
    const what = JSON.stringify(each)
    assert.ok(wasInjected, what)
    await waitForLeasesAndTimers(bench.lab, hosts)
    const last = await bench.deploy(sides[side].rendering, how)
    assert.is(last.exit, 0, `${what}: ${JSON.stringify(last.failure)}`)
    assert.equal(keysOf(bench, sides), [side, side, side], what)
    for (const host of hosts) assert.equal(findLeftovers(bench.lab.folder(host)), [], what)
  }
})

function rendered(fingerprint: string, others = 'x'): LabRendering {
  const ids = hosts.map((host) => [`tinc.mesh.${host}`, host === 'n2' ? fingerprint : others])
  return renderMeshLab(hosts, Object.fromEntries(ids))
}

test.run()
