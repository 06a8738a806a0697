/** Only a step that interrupts something healthy is held. deploy/hold.test.ts runs whole deployments. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { refuseRepeatedFailure } from '../../../scripts/lib/deploy/refusals/repeated-failure.ts'
import { asFailure } from '../../../scripts/lib/failure.ts'
import { fakeSession } from '../../deployment/raw-calls.ts'
import { namedProbe } from '../../engine/scripted-gate.ts'
import { expectRollout } from '../../rollout/lab.ts'
import { sketchRendering, type PartSketch } from '../../rollout/sketch.ts'
import { fakeCheckout } from '../../tools/fake-checkout.ts'

const acts = [{ run: ['restart'] }]
const groups = ['app', 'dns'].map((id) => ({ id, minimum: 0, members: [{ id: `${id}@a` }] }))

/** The step of "app" on the host "a" has failed, and another commit would repeat it. */
async function isHeld(
  part: Partial<PartSketch>,
  { isNew = false, probeExit = '0', downMembers = [] as string[] } = {},
) {
  const render = (...versions: string[]) =>
    sketchRendering(
      versions.map((files) => ({ host: 'a', part: 'app', files, ...part })),
      groups,
    )
  const [before, after] = [isNew ? render() : render('old'), render('new')]
  for (const deployed of before.hosts['a']!.parts) Object.assign(deployed, { probe: [namedProbe('app')] })

  const records = [
    ['ran', '0', probeExit, '0', '0'],
    ['said', ''],
  ]
  const run = {
    apply: true,
    commit: 'b'.repeat(40),
    hold: { rendering: after },
    progress: { checks: { refusals: [] } },
    session: fakeSession(() => Promise.resolve({ records, refused: null })),
    checkout: fakeCheckout(after),
  }
  const failed = { commit: 'a'.repeat(40), fence: 1, steps: [{ 'a:/etc/app': 'new' }] }
  const facts = new Map([['a', { host: 'a', generations: [], failedRunRecord: JSON.stringify(failed) }]])
  const rollout = expectRollout(before, after, { downMembers })
  const state = { rollout, facts, downMembers, before: before.hosts, assumed: before.hosts, lost: new Set() }
  const refusal = await refuseRepeatedFailure(run as never, state as never).catch(asFailure)
  return refusal?.failure.code === 'deployment-held'
}

test('a changed item is held only if it has actions and is healthy', async () => {
  assert.ok(await isHeld({ effect: { acts } }))
  assert.not(await isHeld({ effect: { acts } }, { probeExit: '1' }))
  assert.not(await isHeld({}))
})

test('a new item is held only if it interrupts another service, or changes a network or who may log in', async () => {
  assert.not(await isHeld({ effect: { acts, interrupts: ['app@a'] } }, { isNew: true }))
  assert.ok(await isHeld({ effect: { acts, interrupts: ['dns@a'] } }, { isNew: true }))
  assert.ok(await isHeld({ effect: { acts }, layer: 9 }, { isNew: true }))
})

test('the repair of a member is not held, unless it also interrupts a healthy one', async () => {
  const downMembers = ['app@a']
  assert.not(await isHeld({ effect: { acts, interrupts: ['app@a'] } }, { downMembers }))
  assert.ok(await isHeld({ effect: { acts, interrupts: ['app@a', 'dns@a'] } }, { downMembers }))
})

test.run()
