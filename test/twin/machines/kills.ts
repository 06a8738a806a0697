/** Kills of deployment/faults/every-message.test.ts on real machines, around arming, telling and confirming. */
import * as assert from 'uvu/assert'
import type { Edit } from '../edited-lab.ts'
import { inRepository, leftBehind, rehearse, twin } from './rehearse.ts'

const phases = ['gated', 'armed', 'activated', 'probed', 'confirmed'] as const
/** Where something is half done. Before and behind that a fault meets hosts that are alike, which simulated ones show as well. */
export const halfway: readonly (typeof phases)[number][] = ['armed', 'activated', 'probed']
const custom = 'services/custom.yaml'
const motd = 'files/n2/etc/motd'

/** A change, and the lab that it starts from. */
export interface Change {
  readonly what: string
  readonly base: readonly Edit[]
  readonly edits: readonly Edit[]
}

/** One host gets a file. */
export const ofOneHost: Change = {
  what: 'of one host that gets a file',
  base: [
    [
      custom,
      'firewall:',
      'motd:\n  title: A greeting\n  hosts: [n2]\n  layer: monitoring\n  files: [/etc/motd]\n\nfirewall:',
    ],
    [motd, null, 'one\n'],
  ],
  edits: [[motd, 'one', 'two']],
}

/** All hosts get another corosync.conf. */
export const ofAllHosts: Change = {
  what: 'of all hosts that get another corosync.conf',
  base: [],
  edits: [['services/corosync.yaml', 'token: 3000', 'token: 4000']],
}

/** One fault at each of these phases of a step. */
export function killsIn({ what, base, edits }: Change, kill: string, at: readonly string[] = phases): void {
  const faults = at.map((phase) => `${kill}@1.${phase}`)
  twin(`${kill} when a step ${what} is ${at.join(', ')}: after one more ordinary run every host is wholly new`, () =>
    inRepository(
      'test/labs/trio',
      edits,
      async (folder) => {
        const { report, log } = await rehearse(folder, '--fault', ...faults)
        assert.equal(report.violations, [], log.slice(-3000))
        assert.is(report.faults.length, faults.length)
        const ends = report.faults.map(({ name, rollout }) => `${name}: ${rollout}`)
        const held = new Set(Object.values(report.hosts))
        held.delete('unchanged')
        assert.equal([...held], ['new'], ends.join('\n'))
        process.stdout.write(`\n${faults.length} kills, 0 violations\n`)
        assert.equal(leftBehind(), [])
      },
      base,
    ),
  )
}
