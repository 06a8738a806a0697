/** A run that finds everything up to date writes nothing. If another run may be active, it takes the lease first. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const one = renderSmallLab({ body: 'one' })

/** Deploys the current state again. Returns the commands that were sent and the outcome. */
async function again(bench: TestBench, token = 'again') {
  const verbs: string[] = []
  let begun = 0
  const connect = interceptMessages(bench.connect, async ({ verb }, send) => {
    verbs.push(verb)
    return send()
  })
  const { exit, hosts, steps, rollout } = await bench.deploy(one, {
    connect,
    token,
    onFirstWrite: () => Promise.resolve(void (begun += 1)),
  })
  const outcomes = new Set(Object.values(hosts).map(({ outcome }) => outcome))
  return { verbs: [...new Set(verbs)], exit, outcomes: [...outcomes], steps, begun, isPlanned: rollout !== null }
}

test('if every host is up to date and no other run has interfered, the run only inspects and takes no lease', () =>
  useAndClose(startDeployedBench(one, 20, [webRenderer]), async (bench) => {
    const nothing = { exit: 0, outcomes: ['unchanged'], steps: [], isPlanned: true }
    assert.equal(await again(bench), { ...nothing, verbs: ['inspect'], begun: 0 })

    // Simulates another run that started and finished while the hosts were being inspected.
    const file = join(bench.lab.folder('n2'), 'var/lib/quorate/fence')
    writeFileSync(file, '900000 other\n')
    const careful = await again(bench, 'careful')
    assert.equal(careful, { ...nothing, verbs: ['inspect', 'lease take', 'fence', 'lease drop'], begun: 1 })
    assert.equal((await again(bench)).verbs, ['inspect'], 'the fencing numbers are equal again')

    // A killed run staged a step.
    const generation = join(bench.lab.folder('n3'), 'var/lib/quorate/generations/900000-s0001')
    mkdirSync(generation)
    writeFileSync(join(generation, 'staged'), '')
    assert.ok((await again(bench, 'late')).verbs.includes('discard'))
  }))

test('a run does not report that all hosts are up to date while another run holds the lease', () =>
  useAndClose(startDeployedBench(one, 20, [webRenderer]), async (bench) => {
    const two = renderSmallLab({ body: 'two' })
    let concurrentRun: Awaited<ReturnType<typeof again>> | undefined
    const connect = interceptMessages(bench.connect, async ({ verb, host, nth }, send) => {
      if (verb === 'open' && host === 'n1' && nth === 1) concurrentRun = await again(bench, 'company')
      return send()
    })
    await expectSuccess(bench.deploy(two, { connect, token: 'first' }))
    assert.is(concurrentRun?.exit, 5)
  }))

test.run()
