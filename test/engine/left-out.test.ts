/** Which reason counts if a run has several to leave out a host. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  describeLeftOutHost,
  findNodeInMaintenance,
  forgetReason,
  isLeftOut,
  leaveOutHosts,
  mapLeftOutHosts,
  type LeftOutInput,
} from '../../scripts/lib/engine/left-out.ts'

const maintenance = { kind: 'maintenance', node: 'pve1' } as const
const replaced = { kind: 'replaced' } as const

const listDetails = (run: LeftOutInput) =>
  [...mapLeftOutHosts(run)].map(([host, reason]) => `${host}: ${describeLeftOutHost(reason)?.detail}`)

test('maintenance counts before a replacement, and both before the request, in whichever order they are found', () => {
  const findings = [
    [['pve1', 'wiki'], maintenance],
    [['wiki', 'mail'], replaced],
  ] as const

  for (const order of [findings, findings.toReversed()]) {
    const run = { without: ['pve1', 'mail', 'chat', 'shop'], skipReasons: { shop: 'unreachable' }, progress: {} }
    for (const [hosts, reason] of order) leaveOutHosts(run.progress, hosts, reason)

    assert.equal(listDetails(run), [
      'pve1: skipped (maintenance)',
      'mail: skipped (another guest has its VMID)',
      'chat: skipped (--without)',
      'shop: skipped (unreachable)',
      'wiki: skipped (maintenance)',
    ])
  }
})

test('a reason that is forgotten leaves the other reasons and the request in place', () => {
  const run = { without: ['mail'], progress: {} }
  leaveOutHosts(run.progress, ['pve1'], maintenance)
  leaveOutHosts(run.progress, ['wiki', 'mail'], replaced)
  assert.ok(isLeftOut(run, 'wiki'))

  forgetReason(run.progress, 'replaced')
  assert.not.ok(isLeftOut(run, 'wiki'))
  assert.equal(listDetails(run), ['mail: skipped (--without)', 'pve1: skipped (maintenance)'])
  assert.is(findNodeInMaintenance(run.progress), 'pve1')
})

test.run()
