import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { createDeployProgressFormatter } from '../../scripts/lib/review/text/deployment-text.ts'
import { formatDeploymentOutcome } from '../../scripts/lib/review/text/outcome-text.ts'

const now = () => Date.UTC(2026, 0, 1, 21, 4, 11)
const rollout = { format: 1, digest: '3f9c2ab1'.padEnd(64, '0'), lab: 'lab', waves: [] } as const
const at = { step: 1, steps: 5, hosts: ['pve3'], isRollback: false } as const
const events: readonly DeployEvent[] = [
  { kind: 'inspected', hosts: ['pve1', 'pve2', 'pve3'], unreachable: [], driftCount: 0 },
  { kind: 'lease', hosts: ['pve1', 'pve2', 'pve3'], fence: 41, seconds: 600 },
  { kind: 'planned', rollout, steps: 5 },
  { kind: 'phase', ...at, phase: 'staged', detail: '1 file' },
  { kind: 'phase', ...at, phase: 'validated', detail: 'keepalived accepts it' },
  { kind: 'phase', ...at, phase: 'gated', detail: 'corosync whole' },
  { kind: 'phase', ...at, phase: 'armed', detail: '25 s' },
  { kind: 'phase', ...at, phase: 'activated', detail: 'reload keepalived.service' },
  { kind: 'failed', ...at, why: 'corosync@pve2 is not a member' },
  { kind: 'reverted', step: 1, steps: 5, host: 'pve3', detail: 'rolled back by quorate' },
  { kind: 'waiting', detail: 'all groups are healthy' },
]

const expected = `21:04:11  inspect   3 hosts · no drift
21:04:11  lock      held on pve1 pve2 pve3 until 21:14
21:04:11  pve3      1/5 staged 1 file · keepalived accepts it · safety check passed (corosync whole) · rollback timer set, 25 s
21:04:11  pve3      1/5 reload keepalived.service
21:04:11  pve3      1/5 failed: corosync@pve2 is not a member
21:04:11  pve3      1/5 rolled back by quorate
21:04:11            all groups are healthy
`

test('progress has one line per step and stage, and keeps the stages before a failure', () => {
  const text = createDeployProgressFormatter({ now, groups: false })
  assert.is(events.map((event) => text.lines(event)).join('') + text.close(), expected)
})

test('on GitHub, the rollout is printed in a log group that is closed at the end', () => {
  const text = createDeployProgressFormatter({ now, groups: true })
  const printed = events.map((event) => text.lines(event)).join('') + text.close()
  assert.is(printed.split('::group::rollout 3f9c2ab1, 5 steps\n').length, 2)
  assert.ok(printed.endsWith('::endgroup::\n'))
})

test("a host's output cannot inject a line, a colour or a workflow command", () => {
  const text = createDeployProgressFormatter({ now, groups: true })
  const printed = text.lines({ kind: 'failed', ...at, why: 'a\n::error::b\u001b[31m\u202e' })
  assert.is(printed.split('\n').length, 2)
  assert.not.match(printed, /\u001b|\u202e|\n::/)
})

test('a failure shows its cause, its location, the current state and the next step', () => {
  const outcome: DeployOutcome = {
    format: 1,
    lab: 'lab',
    rollout: null,
    commit: null,
    exit: 3,
    hosts: {
      pve1: { outcome: 'unchanged', detail: 'up to date' },
      pve2: { outcome: 'reverted', detail: 'step 3 rolled back' },
    },
    steps: [{ id: 3, outcome: 'reverted', detail: 'x' }],
    failure: {
      code: 'group-unhealthy',
      what: 'no address',
      where: 'step 3',
      now: 'pve2: rolled back by quorate',
      next: 'fix it',
    },
  }
  assert.is(
    formatDeploymentOutcome(outcome, true),
    `error: rolled back: all changes from this run were undone (exit 3)
  why   no address
  where step 3
  now   pve2: rolled back by quorate
  next  fix it
  pve1  unchanged  up to date
  pve2  reverted   step 3 rolled back
`,
  )
  assert.match(formatDeploymentOutcome({ ...outcome, failure: null, exit: 0 }, true), /^1 unchanged, 1 reverted\n/)
})

test.run()
