/** A voter that runs on no host of the lab is never probed itself. It is counted if the other voters are healthy. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Group, GroupMember } from '../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../../scripts/lib/bundle/rendering.ts'
import {
  checkGroupMinimum,
  probeGroupHealth,
  describeUnhealthyGroup,
} from '../../../scripts/lib/hosts/groups/group-health.ts'
import { buildGroupHealthCheckSpec } from '../../../scripts/lib/hosts/groups/rollout-checks.ts'
import { omitAbsentGroupMembers } from '../../../scripts/lib/engine/step/group-specs.ts'
import type { Session } from '../../../scripts/lib/hosts/session.ts'

const member = (id: string, host: string): GroupMember => ({ id, host, votes: 1, needs: [], provides: [], up: [] })
const device = member('device@far', '')
const quorum: Group = {
  id: 'quorum',
  kind: 'quorum',
  minimum: 2,
  soakSeconds: 0,
  members: [member('vote@a', 'a'), member('vote@b', 'b'), device],
  agree: [],
}
const bundles = Object.fromEntries(
  ['a', 'b'].map((host) => [host, { host, groups: [quorum] } as unknown as HostConfigBundle]),
)
const world = {
  before: bundles,
  after: bundles,
  isUpdated: () => false,
  isTouched: () => false,
  hasChangeStarted: () => false,
  isCompleted: () => false,
}
const noSession = null as unknown as Session
const healthy = {
  down: new Map<string, string>(),
  unreachable: new Map<string, string>(),
  disagreements: [],
  agreedValues: new Map<string, string>(),
}

test('a voter without a host is a member of its group, but is never probed', async () => {
  const view = buildGroupHealthCheckSpec('quorum', world)!
  assert.equal(
    view.members.map(({ id }) => id),
    ['vote@a', 'vote@b', 'device@far'],
  )
  const health = await probeGroupHealth({ ...view, members: [device] }, noSession, new Set())
  assert.is(describeUnhealthyGroup({ ...view, members: [device] }, health, new Set()), null)
})

test('a voter without a host provides the majority after a node is lost, unless a step interrupts a voter', () => {
  const lost = new Set(['b'])
  const view = omitAbsentGroupMembers(buildGroupHealthCheckSpec('quorum', world)!, {
    missing: [],
    removedMembers: [],
    lost,
  })
  const health = { ...healthy, down: new Map([['vote@b', 'assumed to be down']]) }
  assert.is(checkGroupMinimum(view, health, []), null)
  assert.is(checkGroupMinimum(view, health, ['device@far']), 'quorum would drop to 1, below its minimum of 2')
  assert.is(checkGroupMinimum(view, health, ['vote@a']), 'quorum would drop to 1, below its minimum of 2')
})

test.run()
