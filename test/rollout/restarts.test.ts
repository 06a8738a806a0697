/** A guest restart is an ordinary step. Guests that depend on each other restart one at a time. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { PlannerOptions } from '../../scripts/lib/rollout/planner-options.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { renderGuestLab, guestLabYaml } from '../deployment/labs/guest-lab.ts'

const dns = (vmid: number, more: string) =>
  `type: lxc\nvmid: ${vmid}\nnode: pve${vmid - 110}\naddresses: { public: 192.0.2.${vmid} }\ncreate: { ${more} }\n`

/** Two name servers in containers, one on each node. */
const lab = (more: string, files: Readonly<Record<string, string | null>> = {}) =>
  renderGuestLab({
    'guests/wiki.yaml': null,
    'guests/dns1.yaml': dns(111, more),
    'guests/dns2.yaml': dns(112, more),
    'services/dnsmasq.yaml': 'network: public\nservers: { dns1: {}, dns2: {} }\n',
    ...files,
  })
const old = lab('cores: 1')

function planned(before: LabRendering, after: LabRendering, order: Partial<PlannerOptions> = {}) {
  const result = planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: [], ...order })
  if (result.kind === 'refused') throw new Error(result.refusals.map(({ why }) => why).join('; '))
  return result.rollout
}

test('guests of one group restart one at a time, and the plan names what each restart interrupts', () => {
  const rollout = planned(old, lab('cores: 1, features: [keyctl, nesting]'))
  assert.equal(
    rollout.waves.map((wave) => wave.map(({ restarts }) => restarts)),
    [[['dns1']], [['dns2']]],
  )
  const [first] = rollout.waves.flat()
  assert.ok(first?.interrupts.includes('dnsmasq@dns1'), first?.interrupts.join())
  assert.equal(
    first?.groups.filter(({ group }) => group.startsWith('dnsmasq')).map(({ before, during }) => [before, during]),
    [[2, 1]],
  )
  assert.equal(first?.writes[0]?.acts, [{ run: ['pct', 'reboot', '111'] }])
  const names = { columns: 200, from: null, to: null, lines: () => null }
  const text = formatRolloutPlan({ kind: 'rollout', rollout }, names)
  assert.match(text, /pct reboot VMID +dns1, dns2: dnsmasq/)
  assert.match(text, /dns1 will reboot.* features /)
})

test('a change that a running guest can apply needs no restart', () => {
  const steps = planned(old, lab('cores: 2, boot: false')).waves.flat()
  assert.equal([steps.length, steps.flatMap(({ restarts = [], interrupts }) => [...restarts, ...interrupts])], [2, []])
})

test('if restarts are postponed or manual, the plan names the pending change and the reboot command', () => {
  const postponed = planned(old, lab('cores: 1, features: [keyctl]'), { postponeRestarts: true }).waves.flat()
  const byHand = planned(old, lab('cores: 1, features: [keyctl], restart: false')).waves.flat()
  for (const steps of [postponed, byHand]) {
    assert.equal(
      steps.flatMap(({ restarts = [], writes }) => [...restarts, ...writes.flatMap(({ acts }) => acts)]),
      [],
    )
    const why = 'dns1 keeps running, and the change to features takes effect at its next reboot (pct reboot 111)'
    assert.ok(steps[0]?.because.includes(why), steps[0]?.because.join('; '))
  }
})

test('a guest restarts before its services change, because they may need its new settings', () => {
  const after = lab('cores: 1, features: [keyctl, nesting]', {
    'lab.yaml': `${guestLabYaml}domain: lab.example\n`,
  })
  const steps = planned(old, after).waves.flat()
  const restart = steps.findIndex(({ restarts }) => restarts?.includes('dns1'))
  const own = steps.findIndex(({ writes }) => writes.some(({ host }) => host === 'dns1'))
  assert.ok(restart !== -1 && own > restart, steps.map(({ part, writes }) => `${part} on ${writes[0]?.host}`).join())
})

test('moving a guest to another node removes no file', () => {
  const after = lab('cores: 1', { 'guests/dns1.yaml': dns(111, 'cores: 1').replace('pve1', 'pve2') })
  const changes = listRenderedFileChanges(old, after).filter(({ kind }) => kind === 'removed')
  assert.equal(changes, [])
})

test.run()
