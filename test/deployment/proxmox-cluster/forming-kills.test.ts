/**
 * The deployer is killed while nodes become a cluster: at the first message of each kind to each node, before it is carried out and after it was. At
 * every message, which takes several times as long:
 *
 *   QUORATE_EVERY_CASE=1 npm run -s test:unit -- forming-kills
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { interceptMessages } from '../between.ts'
import { deployWithDisturbance, type MessageSelector } from '../faults/disturbance.ts'
import { fullQuorumVotes, startFreshCluster, queryQuorumVotes } from '../labs/fresh-cluster.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'

const pace = 20
const leaseSeconds = 45

/** All that is said to the nodes to make a cluster of them, and the questions in between that change nothing left out. */
async function messages(): Promise<readonly MessageSelector[]> {
  const { bench, whole } = await startFreshCluster(pace)
  const all: MessageSelector[] = []
  try {
    const connect = interceptMessages(bench.connect, ({ host, verb, nth }, send) => {
      // How often it has to ask whether a move is over differs from run to run, and asking changes nothing.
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

test('whenever the deployer is killed while nodes become a cluster, one more run makes them one', async () => {
  const all = await messages()
  const verbs = new Set(all.map(({ verb }) => verb))
  assert.ok(['cluster-enter', 'cluster-move', 'cluster-let', 'cluster-known'].every((verb) => verbs.has(verb)))
  const cases = all
    // The third node joins as the second did.
    .filter(({ host, verb, nth }) => isExhaustiveRun || (nth === 1 && verb !== 'cluster-moved' && host !== 'pve3'))
    .flatMap((at) => (['before', 'after'] as const).map((when) => ({ at, when })))
    // Before one message is after the one before it, but for the first.
    .filter(({ when }, index) => when === 'after' || index === 0)
  const faults: string[] = []
  for (const { at, when } of cases) {
    const { bench, whole } = await startFreshCluster(pace)
    try {
      const lab = { bench, clock: bench.lab.clock, note: () => {} }
      const { isMet, outcome: first } = await deployWithDisturbance(
        lab,
        { kind: 'fault', fault: 'killed', when, at },
        whole,
      )
      await bench.lab.clock.sleep((leaseSeconds + 5) * 1000)
      const outcome = await bench.deploy(whole)
      const votes = await queryQuorumVotes(bench, whole)
      const words = `${when} ${at.verb} ${at.nth} to ${at.host}`
      if (!isMet) faults.push(`${words}: it never came (${first?.failure?.what})`)
      else if (outcome.exit !== 0) faults.push(`${words}: ${outcome.failure?.what}`)
      else if (votes.join() !== fullQuorumVotes.join()) faults.push(`${words}: ${votes.join('; ')}`)
    } finally {
      await bench.close()
    }
  }
  assert.equal(faults, [])
})

test.run()
