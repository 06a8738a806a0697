/**
 * Kills the deployer while the nodes form a cluster, before and after the first message of each kind to each node. To
 * kill it at every message, which takes several times as long:
 *
 * QUORATE_EVERY_CASE=1 npm run -s test:unit -- forming-kills
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { interceptMessages } from '../../deployment/intercept-messages.ts'
import { deployWithDisturbance, type MessageSelector } from '../../deployment/faults/disturbance.ts'
import { fullQuorumVotes, startFreshCluster, queryQuorumVotes } from '../../deployment/labs/fresh-cluster.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'

const pace = 20
const leaseSeconds = 45

/** Lists the messages that turn the nodes into a cluster, without the read-only queries in between. */
async function messages(): Promise<readonly MessageSelector[]> {
  const { bench, whole } = await startFreshCluster(pace)
  const all: MessageSelector[] = []
  try {
    const connect = interceptMessages(bench.connect, ({ host, verb, nth }, send) => {
      // The number of cluster-moved polls varies between runs, and polling changes nothing.
      if (verb.startsWith('cluster-') && (verb !== 'cluster-moved' || nth === 1)) all.push({ host, verb, nth })
      return send()
    })
    const outcome = await bench.deploy(whole, { connect })
    assert.is(outcome.exit, 0, JSON.stringify(outcome.failure, null, 2))
    return all
  } finally {
    await bench.close()
  }
}

test('if the deployer is killed at any point of forming a cluster, the next run forms it', async () => {
  const all = await messages()
  const verbs = new Set(all.map(({ verb }) => verb))
  assert.ok(['cluster-enter', 'cluster-move', 'cluster-let', 'cluster-known'].every((verb) => verbs.has(verb)))
  const cases = all
    // The third node joins in the same way as the second.
    .filter(({ host, verb, nth }) => isExhaustiveRun || (nth === 1 && verb !== 'cluster-moved' && host !== 'pve3'))
    .flatMap((at) => (['before', 'after'] as const).map((when) => ({ at, when })))
    // A kill before a message is the same as a kill after the previous one, except for the first message.
    .filter(({ when }, index) => when === 'after' || index === 0)
  const faults: string[] = []
  for (const { at, when } of cases) {
    const { bench, whole } = await startFreshCluster(pace)
    try {
      const lab = { bench, clock: bench.lab.clock, note: () => {} }
      const { wasInjected, outcome: first } = await deployWithDisturbance(
        lab,
        { kind: 'fault', fault: 'killed', when, at },
        whole,
      )
      await bench.lab.clock.sleep((leaseSeconds + 5) * 1000)
      const outcome = await bench.deploy(whole)
      const votes = await queryQuorumVotes(bench, whole)
      const words = `${when} ${at.verb} ${at.nth} to ${at.host}`
      if (!wasInjected) faults.push(`${words}: the message was never sent (${first?.failure?.what})`)
      else if (outcome.exit !== 0) faults.push(`${words}: ${outcome.failure?.what}`)
      else if (votes.join() !== fullQuorumVotes.join()) faults.push(`${words}: ${votes.join('; ')}`)
    } finally {
      await bench.close()
    }
  }
  assert.equal(faults, [])
})

test.run()
