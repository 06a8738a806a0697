/** A deployer that is killed at any message while the next step's files lie ready on their host. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { disturbed } from './disturbance.ts'
import { remainsOn, untilQuiet } from '../remains.ts'
import { hosts, leaseSeconds, other, sides, startWatchedLab, type Side } from '../labs/watched-lab.ts'
import { closing } from '../../tools/closing.ts'
import { someOf } from '../../tools/cases.ts'

/** What is sent to the second host while the first one is watched, and what ends that. */
const messages = [
  ...['open', 'put', 'stage', 'validate'].map((verb) => ({ host: 'n2', verb, nth: 1 })),
  { host: 'n1', verb: 'confirm', nth: 1 },
  { host: 'n2', verb: 'arm', nth: 1 },
]

test('whenever it is killed, the next run finishes, and nothing of the files that were sent ahead is left', () =>
  closing(startWatchedLab(100), async (lab) => {
    // To the hosts a death before a message is one after the message before it.
    for (const at of someOf(messages, 2)) {
      const what = `killed before ${at.host} ${at.verb}`
      const side = other(lab.sideOf('n3') as Side)
      const { isMet } = await disturbed(lab, { kind: 'fault', fault: 'killed', when: 'before', at }, sides[side])
      assert.ok(isMet, what)
      await untilQuiet(lab.bench.lab, hosts)
      assert.is(lab.sideOf('n2'), other(side), `${what}: nothing of them is in place`)
      const next = await lab.bench.deploy(sides[side], { clock: lab.clock, leaseSeconds })
      assert.is(next.exit, 0, `${what}: ${next.failure?.what}`)
      for (const host of hosts) {
        assert.equal(lab.notHeld(host, side), [], `${what}: ${host}`)
        assert.equal(remainsOn(lab.bench.lab.folder(host)), [], `${what}: ${host}`)
      }
    }
  }))

test.run()
