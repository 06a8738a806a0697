/**
 * Cuts the link between two nodes for two minutes on real machines. With rerouting enabled, no node loses quorum and
 * only one router is active. An ordinary deployment enables rerouting on a running lab.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabEdit } from '../edited-lab.ts'
import { withLabRepository, rehearsalLeftovers, runRehearseCommand, runTwinProgram, twinTest } from './rehearse.ts'

const lab = 'docs/examples/demo'
/** The second link that check recommends, so that the quorum does not need the VPN while all its hosts change. */
const secondLink: readonly LabEdit[] = [
  [
    'services/corosync.yaml',
    '[cluster]',
    '[{ network: cluster, priority: 20 }, { network: public, priority: 10 }]\ntoken: 8000',
  ],
  ['requirements.yaml', ', onlyFor: corosync', ''],
]
const detours: readonly LabEdit[] = [
  ['services/tinc.yaml', 'port: 655', 'port: 655\n    detours: true'],
  ['services/tinc.yaml', 'port: 656', 'port: 656\n    detours: true'],
  ['services/keepalived.yaml', 'id: 10', 'id: 10\n    missed: 7'],
]
const lease: readonly LabEdit[] = [['services/dnsmasq.yaml', 'lease: 48h', 'lease: 24h']]
/** The outages that the plan asks the user to accept. The quorum is not among them. */
const accepted = ['tinc.cluster', 'tinc.services', 'dnsmasq', 'keepalived.services']

twinTest('enabling rerouting on a running lab loses no vote, and the lab then tolerates a link cut', () =>
  withLabRepository(
    lab,
    detours,
    async (folder) => {
      const faults = ['line-cut:pve1-pve2', 'line-cut:pve1-pve3']
      const { report, log } = await runRehearseCommand(folder, '--accept-outage', ...accepted, '--fault', ...faults)
      assert.equal(report.violations, [], log.slice(-3000))
      assert.is(report.groups.find(({ id }) => id === 'corosync')?.fewest, 3)
      assert.equal(
        report.faults.map(({ name, host }) => `${name}:${host}`),
        faults,
      )
      assert.equal(rehearsalLeftovers(), [])
    },
    secondLink,
  ),
)

twinTest('with rerouting, the lab tolerates a link cut while a step is armed', () =>
  withLabRepository(
    lab,
    lease,
    async (folder) => {
      const { report, log } = await runRehearseCommand(folder, '--fault', 'line-cut:pve2-pve3@1')
      assert.equal(report.violations, [], log.slice(-3000))
      assert.is(report.faults.length, 1)
    },
    [...detours, ['services/corosync.yaml', 'links:', 'token: 8000\nlinks:']],
  ),
)

twinTest('without rerouting, a link cut costs a node its quorum, which is a violation', () =>
  withLabRepository(lab, lease, async (folder) => {
    const { report } = await runRehearseCommand(folder, '--fault', 'line-cut:pve1-pve2')
    assert.match(
      report.violations.join('\n'),
      /line-cut on pve1-pve2 after the rollout: corosync@pve[12] had no quorum/,
    )
  }),
)

twinTest('a lost ping takes a corosync link down, unless pingInterval is set', async () => {
  const rarePings: LabEdit = ['services/corosync.yaml', 'pingInterval: 200', 'token: 8000']
  assert.is(await runTwinProgram(lab, 'lost-pings.ts', [...detours, rarePings]), 'passed')
  assert.equal(rehearsalLeftovers(), [])
})

test.run()
