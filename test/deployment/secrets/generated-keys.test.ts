/** Key pairs that are generated on their hosts, starting with the first deployment. Runs on simulated hosts. */
import { createPrivateKey, createPublicKey } from 'node:crypto'
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { tinc } from '../../../renderers/tinc/index.ts'
import type { SshHostConnector } from '../../../scripts/lib/ssh/remote.ts'
import { listEncodedFormsOfSecret } from '../../../scripts/lib/secrets/mask.ts'
import { readHostFile, startTestBench, type TestBench } from '../bench.ts'
import { deployWithDisturbance } from '../faults/disturbance.ts'
import { renderMeshLab } from '../labs/small-lab.ts'
import { testLeaseSeconds } from '../labs/watched-lab.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { findSystemProgram } from '../../tools/system-path.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'

const hosts = ['n1', 'n2'] as const
const own = renderMeshLab(hosts, {}, { keys: 'on-host' })

const test = suite<{ bench: TestBench }>('keys that are generated on their hosts')
const withOpenssl = testUnlessSkipped(findSystemProgram('openssl') === null ? 'openssl not installed' : null, test)

test.before(async (context) => {
  context.bench = await startTestBench(own, 40, [tinc], { keepaliveMs: 150 })
})
test.after(({ bench }) => bench.close())

const keyOf = (bench: TestBench, host: string) =>
  readHostFile(bench, host, `var/lib/quorate/keys/tinc.mesh.${host}.pem`)

/** Asserts that every host uses the private key that it generated, and that all hosts have the public key. */
function assertMatching(bench: TestBench): void {
  for (const host of hosts) {
    const key = keyOf(bench, host)
    assert.is(readHostFile(bench, host, 'etc/tinc/mesh/rsa_key.priv'), key, host)
    const half = createPublicKey(createPrivateKey(key)).export({ type: 'pkcs1', format: 'pem' })
    for (const each of hosts)
      assert.ok(readHostFile(bench, each, `etc/tinc/mesh/hosts/${host}`).includes(half), `${host} on ${each}`)
  }
}

/** Records all traffic between the deployer and the hosts. */
function recordTraffic(connect: SshHostConnector, traffic: string[]): SshHostConnector {
  return async (host, way) => {
    const remote = await connect(host, way)
    return {
      ...remote,
      async exec(command, stdin, ms, parts) {
        const ran = await remote.exec(command, stdin, ms, parts)
        traffic.push(command, stdin, ran.stdout, ran.stderr)
        return ran
      },
      put(files, ms) {
        traffic.push(...files.map(({ content }) => content.toString('latin1')))
        return remote.put(files, ms)
      },
    }
  }
}

withOpenssl(
  "a dry run generates no key, a killed run's keys are reused, and no private key is ever transmitted",
  async ({ bench }) => {
    const plan = await expectSuccess(bench.deploy(own, { apply: false }))
    assert.throws(() => keyOf(bench, 'n1'), /ENOENT/)
    const killed = { kind: 'fault', fault: 'killed', when: 'after', at: { host: 'n1', verb: 'keys', nth: 1 } } as const
    const { wasInjected } = await deployWithDisturbance({ bench, clock: bench.lab.clock, note: () => {} }, killed, own)
    assert.ok(wasInjected)
    await bench.lab.clock.sleep(testLeaseSeconds * 1000)
    const made = keyOf(bench, 'n1')
    const traffic: string[] = []
    const outcome = await expectSuccess(bench.deploy(own, { connect: recordTraffic(bench.connect, traffic) }))
    assert.is(outcome.rollout, plan.rollout, 'the deployed rollout is the reviewed one')
    assert.is(keyOf(bench, 'n1'), made)
    assertMatching(bench)
    const all = [...traffic, JSON.stringify(bench.events), JSON.stringify(outcome)].join('\n')
    for (const host of hosts) {
      // The first lines contain the modulus, which is also part of the public key.
      const lines = keyOf(bench, host).split('\n')
      const privateLines = lines.slice(8, -2).join('\n')
      assert.ok(all.includes(lines[3]?.slice(10, 40) ?? ''), 'the public modulus appears in the recorded traffic')
      for (const { text } of listEncodedFormsOfSecret(privateLines))
        assert.not.ok(all.includes(text), `the private key of ${host} was transmitted`)
    }
  },
)

withOpenssl('a second deployment has nothing to do', async ({ bench }) => {
  const again = await bench.deploy(own)
  assert.equal(again.steps, [])
  assert.equal(
    Object.values(again.hosts).map(({ outcome }) => outcome),
    ['unchanged', 'unchanged'],
  )
})

withOpenssl('a reinstalled host is refused until --accept-key, and then gets a new key', async ({ bench }) => {
  const before = keyOf(bench, 'n2')
  const root = bench.lab.folder('n2')
  await bench.lab.node('n2').kill()
  for (const path of ['var/lib/quorate', 'etc/tinc/mesh', 'etc/systemd/system']) {
    rmSync(join(root, path), { recursive: true })
  }
  mkdirSync(join(root, 'etc/systemd/system'))
  await bench.lab.node('n2').boot()
  const refused = await bench.deploy(own)
  assert.is(refused.exit, 4)
  assert.match(refused.failure?.what ?? '', /^n2 has lost its key "tinc\.mesh\.n2", which was deployed as SHA256:/)
  assert.throws(() => keyOf(bench, 'n2'), /ENOENT/)
  await expectSuccess(bench.deploy(own, { acceptKey: ['tinc.mesh.n2'] }))
  assert.is.not(keyOf(bench, 'n2'), before)
  assertMatching(bench)
})

test.run()
