/**
 * Kills each node in turn on real machines, and checks that the result matches the prediction of `quorate failures`.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { withLabRepository, rehearsalLeftovers, runRehearseCommand, twinTest } from './rehearse.ts'

const edits = [['services/dnsmasq.yaml', 'lease: 48h', 'lease: 24h']] as const

twinTest('killing each node leaves every group with the members that the failure analysis predicts', () =>
  withLabRepository('docs/examples/demo', edits, async (folder) => {
    const { exit, report, log } = await runRehearseCommand(folder, '--each-node')
    assert.equal(report.violations, [], log.slice(-3000))
    assert.is(exit, 0)
    assert.equal(
      report.faults.map(({ host }) => host),
      ['pve1', 'pve2', 'pve3'],
    )
    for (const { host, fewest, predicted = [] } of report.faults)
      assert.equal(
        predicted.map(({ group, left }) => ({ group, fewest: left })),
        fewest,
        `without ${host}`,
      )
    assert.equal(rehearsalLeftovers(), [])
  }),
)

test.run()
