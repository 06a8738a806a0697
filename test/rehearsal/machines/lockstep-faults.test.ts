/** Changes the VRRP password on real machines while nodes are powered off and on. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { withLabRepository, rehearsalLeftovers, runRehearseCommand, twinTest } from './rehearse.ts'

const edits = [['services/keepalived.yaml', '    password: true\n', '']] as const

twinTest(
  'a killed deployer and node reboots during a VRRP change never give the VIP two owners or leave hosts mixed',
  () =>
    withLabRepository('docs/examples/demo', edits, async (folder) => {
      const faults = ['node-rebooted:pve2@1.activated', 'node-rebooted:pve1@1.activated', 'deployer-killed@1.probed']
      const { report, log } = await runRehearseCommand(folder, '--fault', ...faults)
      assert.equal(report.violations, [], log.slice(-3000))
      assert.is(report.faults.length, faults.length)
      assert.equal(rehearsalLeftovers(), [])
    }),
)

test.run()
