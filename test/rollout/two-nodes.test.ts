/** Tests what a two-node cluster can and cannot do with one vote. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { Lab } from '../../renderers/renderer.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { buildPlannerModel } from '../../scripts/lib/rollout/planner-model.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { withLabValue } from '../renderers/with-lab-value.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'
import { planChange, expectRollout } from './lab.ts'

const witnessed = await loadTestLab('duo')
const plain = withLabValue(witnessed, ['services', 'corosync', 'device'], undefined)
const duo = withLabValue(plain, ['services', 'corosync', 'twoNode'], true)
const rendered = (lab: Lab) => renderLab(lab, renderers, {}).rendering
/** Lowers the MTU, which makes ifreload take down both links of a node. */
const slower = (lab: Lab) => rendered(withLabValue(lab, ['networks', 'lan', 'mtu'], 1400))
const patient = (lab: Lab) => rendered(withLabValue(lab, ['services', 'corosync', 'token'], 5000))

function margins(lab: Lab, after: typeof slower, order = {}) {
  const steps = expectRollout(rendered(lab), after(lab), order, renderers).waves.flat()
  return steps.map(({ writes, groups }) => {
    const { before, during, needs, margin } = groups.find(({ group }) => group === 'corosync') ?? {}
    return [writes.map(({ host }) => host).join('+'), before, during, needs, margin]
  })
}

test('with two_node, the nodes can change one at a time, because one vote is enough', () => {
  assert.equal(margins(duo, slower), [
    ['left', 2, 1, 1, 0],
    ['right', 2, 1, 1, 0],
  ])
  assert.equal(margins(duo, patient), [['left+right', 2, 2, 1, 1]])
})

test('with two_node and one node lost, a step that interrupts the other node is refused', () => {
  const changes = listRenderedFileChanges(rendered(duo), slower(duo)).filter(({ host }) => host === 'left')
  const plan = planChange(rendered(duo), slower(duo), { lost: ['right'] }, renderers, changes)
  assert.is(plan.kind, 'refused')
  const [refusal] = plan.kind === 'refused' ? plan.refusals : []
  assert.match(refusal?.why ?? '', 'corosync from 1 to 0 of 2 votes (needs 1)')
  assert.match(refusal?.waysOut[0] ?? '', /bring the other node back first.*wait_for_all/)
})

test('two nodes without two_node are refused, and the refusal suggests twoNode', () => {
  const plan = planChange(rendered(plain), slower(plain), {}, renderers)
  assert.is(plan.kind, 'refused')
  const [refusal] = plan.kind === 'refused' ? plan.refusals : []
  assert.match(refusal?.why ?? '', 'corosync from 2 to 1 of 2 votes (needs 2)')
  assert.match(refusal?.waysOut[0] ?? '', 'twoNode: true  in services/corosync.yaml')
})

test('with a quorum device, two of three votes remain while a node is interrupted', () => {
  assert.equal(margins(witnessed, slower), [
    ['left', 3, 2, 2, 0],
    ['right', 3, 2, 2, 0],
  ])
  assert.equal(margins(witnessed, patient), [['left+right', 3, 3, 2, 1]])
})

test("the device's vote is lost if a running node cannot reach the device", () => {
  const step = (away: readonly string[]) => world.interruption(away)
  const world = buildPlannerModel(rendered(witnessed), rendered(witnessed))
  assert.ok(step(['net:lan@left']).has('qdevice@192.0.2.53'))
  assert.not.ok(step(['net:lan@left']).has('corosync@left'), 'the other link is still up')
  assert.not.ok(
    step(['net:lan@left', 'net:cable@left']).has('qdevice@192.0.2.53'),
    'a node that is down does not need the device',
  )
  assert.ok(world.interruption(['net:lan@left'], 'degraded').has('qdevice@192.0.2.53'))
})

test('with one node lost, a step that interrupts the other node is refused despite the quorum device', () => {
  const order = { lost: ['right'] }
  const only = (after: LabRendering) =>
    listRenderedFileChanges(rendered(witnessed), after).filter(({ host }) => host === 'left')
  const plan = planChange(rendered(witnessed), slower(witnessed), order, renderers, only(slower(witnessed)))
  assert.is(plan.kind, 'refused')
  const [refusal] = plan.kind === 'refused' ? plan.refusals : []
  assert.match(refusal?.why ?? '', 'corosync from 2 to 1 of 3 votes (needs 2)')
  assert.match(refusal?.waysOut[0] ?? '', 'bring back who is away first')
})

test.run()
