/** Changes the VRRP password on real machines, and samples the VIP's owner many times a second. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { withLabRepository, rehearsalLeftovers, runRehearseCommand, twinTest } from './rehearse.ts'

const edits = [['services/keepalived.yaml', '    password: true\n', '']] as const
const router = 'the router 10.0.1.1'

twinTest('removing the VRRP password never gives the VIP two owners, and never interrupts it', () =>
  withLabRepository('docs/examples/demo', edits, async (folder) => {
    const { exit, report, log } = await runRehearseCommand(folder)
    assert.equal(report.violations, [], log.slice(-3000))
    assert.is(exit, 0)
    const pool = report.groups.find(({ id }) => id === 'keepalived.services')
    assert.is(pool?.fewest, 1, 'both backups were stopped at once')
    const [step] = report.steps
    assert.ok(!step?.measured.some(({ id }) => id === router), JSON.stringify(step))
    assert.equal(rehearsalLeftovers(), [])
  }),
)

test.run()
