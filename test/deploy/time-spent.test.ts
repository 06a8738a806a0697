import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployEvent, RolloutStepPhase } from '../../scripts/lib/hosts/event.ts'
import { trackDeploymentTimeByActivity } from '../../scripts/lib/engine/time-spent.ts'

test('the time of steps that are monitored in parallel is counted once', () => {
  let now = 0
  const heard: DeployEvent[] = []
  const spent = trackDeploymentTimeByActivity(
    { now: () => now, sleep: () => Promise.resolve(), after: () => () => {} },
    (event) => {
      heard.push(event)
    },
  )
  const tell = (at: number, step: number, phase: RolloutStepPhase) => {
    now = at * 1000
    spent.report({ kind: 'phase', step, steps: 2, hosts: [`n${step}`], phase, detail: '', isRollback: false })
  }
  now = 4000
  spent.report({ kind: 'planned', rollout: { format: 1, digest: '', lab: 'x', waves: [] }, steps: 2 })
  tell(6, 1, 'activated')
  tell(8, 2, 'activated')
  tell(18, 1, 'probed')
  tell(20, 2, 'probed')
  tell(21, 2, 'confirmed')
  assert.is(spent.text(), '21 s: 4 s to inspect and plan, 14 s to monitor changes, 3 s for the rest')
  assert.is(heard.length, 6)
})

/** Returns the time summary of a run that reported these events at these times (in seconds). */
function summarize(...events: readonly (readonly [at: number, event: DeployEvent])[]): string {
  let now = 0
  const clock = { now: () => now * 1000, sleep: () => Promise.resolve(), after: () => () => {} }
  const spent = trackDeploymentTimeByActivity(clock, () => {})
  for (const [at, event] of events) {
    now = at
    spent.report(event)
  }
  return spent.text()
}

const planned: DeployEvent = { kind: 'planned', rollout: { format: 1, digest: '', lab: 'x', waves: [] }, steps: 2 }
const phase = (name: RolloutStepPhase, step = 1): DeployEvent => {
  return { kind: 'phase', step, steps: 2, hosts: ['n1'], phase: name, detail: '', isRollback: false }
}

test('the time summary lists installing packages, creating guests and uploading files separately', () => {
  assert.is(
    summarize(
      [2, { kind: 'inspected', hosts: [], unreachable: [], driftCount: 0 }],
      [32, { kind: 'installing', host: 'n1', detail: 'Setting up web' }],
      [33, planned],
      [73, { kind: 'guest', host: 'dns1', isCreation: true, detail: 'answers after 40 s' }],
      [74, phase('staged')],
      [76, phase('validated')],
      [77, phase('activated')],
      [89, phase('probed')],
      [90, phase('confirmed')],
    ),
    '90 s: 3 s to inspect and plan, 30 s to install packages, 40 s to create guests, 3 s to upload and validate files, 12 s to monitor changes, 2 s for the rest',
  )
})

test('staging ahead counts as monitoring time, and all time after a failure counts as rollback time', () => {
  const failed: DeployEvent = { kind: 'failed', step: 1, steps: 2, hosts: ['n1'], why: 'web is not active' }
  assert.is(
    summarize([1, planned], [2, phase('activated')], [5, phase('staged', 2)], [12, failed], [20, phase('probed')]),
    '20 s: 1 s to inspect and plan, 10 s to monitor changes, 8 s to roll back, 1 s for the rest',
  )
})

test('after a successful retry nothing counts as a rollback, and a destruction is no creation', () => {
  const failed: DeployEvent = { kind: 'failed', step: 1, steps: 2, hosts: ['n1'], why: 'the file has changed' }
  const destroyed: DeployEvent = { kind: 'guest', host: 'wiki', detail: 'destroyed' }
  assert.is(
    summarize(
      [1, planned],
      [2, failed],
      [5, phase('staged')],
      [6, phase('activated')],
      [9, phase('probed')],
      [49, destroyed],
    ),
    '49 s: 1 s to inspect and plan, 40 s for other work on guests, 3 s to monitor changes, 3 s to roll back, 2 s for the rest',
  )
})

test.run()
