/**
 * Kills the deployer while a new server replaces a failed node: before and after the guest configurations are moved,
 * the old node is removed, and the new node joins. To kill it at every message that changes the cluster, which
 * takes many times as long:
 *
 * QUORATE_EVERY_CASE=1 npm run -s test:unit -- replace-kills
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { SshHostConnector } from '../../../scripts/lib/ssh/remote.ts'
import { interceptMessages, neverSettles, type HostMessage } from '../../deployment/intercept-messages.ts'
import { fullQuorumVotes, queryQuorumVotes } from '../../deployment/labs/fresh-cluster.ts'
import {
  runNodeReplacement,
  startNodeReplacementLab,
  type NodeReplacementLab,
} from '../../deployment/labs/replaced-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'

const pace = 20
const leaseSeconds = 60

type At = Pick<HostMessage, 'host' | 'verb' | 'nth'>

const keyVerbs = ['cluster-rescue', 'cluster-tell', 'cluster-move', 'cluster-settled']

async function messages(): Promise<readonly At[]> {
  const lab = await startNodeReplacementLab(pace)
  const all: At[] = []
  try {
    const connect = interceptMessages(lab.bench.connect, ({ host, verb, nth }, send) => {
      // The number of cluster-moved polls varies between runs, and polling changes nothing.
      if (verb.startsWith('cluster-') && (verb !== 'cluster-moved' || nth === 1)) all.push({ host, verb, nth })
      return send()
    })
    assert.is((await runNodeReplacement(lab, connect)).exit, 0)
    return all
  } finally {
    await lab.close()
  }
}

/** Runs a deployer that is killed at this message. */
async function killedAt(lab: NodeReplacementLab, at: At, when: 'before' | 'after'): Promise<void> {
  let isDead = false
  await new Promise<void>((resolve, reject) => {
    const connect: SshHostConnector = interceptMessages(lab.bench.connect, async (message, send) => {
      if (isDead) return neverSettles
      if (message.host !== at.host || message.verb !== at.verb || message.nth !== at.nth) {
        const answer = await send()
        return isDead ? neverSettles : answer
      }
      if (when === 'after') await send()
      isDead = true
      resolve()
      return neverSettles
    })
    runNodeReplacement(lab, connect).then(
      () => reject(new Error(`${at.verb} ${at.nth} to ${at.host} never came`)),
      reject,
    )
  })
}

test('if the deployer is killed at any point of replacing a dead node, the next run completes the replacement', async () => {
  const all = await messages()
  assert.ok(keyVerbs.every((verb) => all.some((at) => at.verb === verb)))
  const cases = all
    .filter(({ verb, nth }) => isExhaustiveRun || (nth === 1 && keyVerbs.includes(verb)))
    .flatMap((at) => (['before', 'after'] as const).map((when) => ({ at, when })))
  const faults: string[] = []
  for (const { at, when } of cases) {
    await useAndClose(startNodeReplacementLab(pace), async (lab) => {
      await killedAt(lab, at, when)
      await lab.bench.lab.clock.sleep((leaseSeconds + 5) * 1000)
      const outcome = await runNodeReplacement(lab)
      const votes = await queryQuorumVotes(lab.bench, lab.target)
      const words = `${when} ${at.verb} ${at.nth} to ${at.host}`
      if (outcome.exit !== 0) faults.push(`${words}: ${outcome.failure?.what}`)
      else if (votes.join() !== fullQuorumVotes.join()) faults.push(`${words}: ${votes.join('; ')}`)
      const kept = join(lab.bench.lab.folder('pve1'), 'etc/pve/replaced/pve2/lxc/110.conf')
      if (!existsSync(kept)) faults.push(`${words}: the definition of 110 is lost`)
    })
  }
  assert.equal(faults, [])
})

test.run()
