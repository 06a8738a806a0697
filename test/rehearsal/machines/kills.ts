/**
 * Repeats the kills of deployment/faults/every-message.test.ts on real machines, around arming, activation and
 * confirmation.
 */
import * as assert from 'uvu/assert'
import type { LabEdit } from '../edited-lab.ts'
import { withLabRepository, rehearsalLeftovers, runRehearseCommand, twinTest } from './rehearse.ts'

const phases = ['gated', 'armed', 'activated', 'probed', 'confirmed'] as const
/**
 * The phases in which a step is half done. In earlier and later phases the hosts are all in the same state, which
 * simulated hosts cover equally well.
 */
export const halfDonePhases: readonly (typeof phases)[number][] = ['armed', 'activated', 'probed']
const custom = 'services/custom.yaml'
const motd = 'files/n2/etc/motd'

/** A change, and the edits that produce the lab before it. */
export interface KillScenario {
  readonly what: string
  readonly base: readonly LabEdit[]
  readonly edits: readonly LabEdit[]
}

/** Changes a file on one host. */
export const singleHostChange: KillScenario = {
  what: 'changes a file on one host',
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

/** Changes corosync.conf on all hosts. */
export const allHostsChange: KillScenario = {
  what: 'changes corosync.conf on all hosts',
  base: [],
  edits: [['services/corosync.yaml', 'token: 3000', 'token: 4000']],
}

/** Defines a test that injects the fault `kill` once in each of these phases of a step. */
export function defineKillTest(
  { what, base, edits }: KillScenario,
  kill: string,
  at: readonly string[] = phases,
): void {
  const faults = at.map((phase) => `${kill}@1.${phase}`)
  twinTest(`the next run completes a step that ${what}, after ${kill} in phase ${at.join(', ')}`, () =>
    withLabRepository(
      'test/labs/trio',
      edits,
      async (folder) => {
        const { report, log } = await runRehearseCommand(folder, '--fault', ...faults)
        assert.equal(report.violations, [], log.slice(-3000))
        assert.is(report.faults.length, faults.length)
        const results = report.faults.map(({ name, rollout }) => `${name}: ${rollout}`)
        const hostStates = new Set(Object.values(report.hosts))
        hostStates.delete('unchanged')
        assert.equal([...hostStates], ['new'], results.join('\n'))
        process.stdout.write(`\n${faults.length} kills, 0 violations\n`)
        assert.equal(rehearsalLeftovers(), [])
      },
      base,
    ),
  )
}
