/** One destruction from its refusal to its report. Each test continues where the previous one ended. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { classifyDeploymentResult } from '../../../scripts/lib/review/text/deployment-status.ts'
import { formatDeploymentOutcome } from '../../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { destroyCache2, startPoolLab, type PoolBench } from './pool-lab.ts'

let bench: PoolBench
test.before(async () => void (bench = await startPoolLab({ 'nodes/pve2.yaml': null })))
test.after(() => bench.close())

async function assertSpared(): Promise<void> {
  const { failure, exit } = await bench.deploy()
  assertFailure(failure, 'group-unhealthy', ['shut down cache2', 'custom.cache would drop to 0', 'cache1'])
  assert.equal([exit, failure?.now, bench.isRunning('cache2')], [4, 'nothing was changed on any host', true])
}

test('the last healthy member of a group is not destroyed', async () => {
  bench.breakMember('cache1')
  await bench.commit(destroyCache2)
  await assertSpared()
})

test('--without spares the guest that it names, and the dry run says so', async () => {
  const isAnnounced = async (flags: object) =>
    (await bench.deploy({ apply: false, ...flags })).effects?.some(({ kind }) => kind === 'guest-destroyed') === true
  assert.equal(
    [await isAnnounced({ acceptOutage: ['custom.cache'] }), await isAnnounced({ without: ['cache2'] })],
    [true, false],
  )

  const { exit, warnings, destroyed } = await bench.deploy({ without: ['cache2'] })
  assert.equal([exit, destroyed, bench.isRunning('cache2')], [0, undefined, true])
  assert.match(warnings?.join() ?? '', 'cache2 is not destroyed yet')
})

test('the group still counts on the guest after it has left the lab', assertSpared)

test('the report names the destroyed guest, and the backup that is on the storage', async () => {
  bench.repairMember('cache1')
  const { printed, ...outcome } = await bench.deploy()
  assertContract('outcome', outcome)

  const listed = bench.sh('pve1', 'pvesh get /nodes/pve1/storage/safe/content --vmid 122 --output-format json')
  const [backup = ''] = /safe:backup\/[^"]+/.exec(listed) ?? []
  assert.equal([bench.isRunning('cache2'), bench.read('pve1', 'etc/pve/nodes/pve1/lxc/122.conf')], [false, ''])
  assert.equal(outcome.destroyed, { cache2: { vmid: 122, backup } })
  assert.is(outcome.operations?.find(({ id }) => id === 'destroy-guest:cache2')?.outcome, 'done')

  const text = formatDeploymentOutcome(outcome, true)
  assert.match(text, /^1 destroyed, /)
  assert.match(text, `cache2  destroyed; a revert restores ${backup}`)
  assert.match(printed, '1 operation done in')
  assert.is(classifyDeploymentResult({ outcome, exit: '0', commit: null }).kind, 'deployed')
})

test.run()
