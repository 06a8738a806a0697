import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { Json } from '../../renderers/renderer.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { withLabValue } from '../renderers/with-lab-value.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'

const { lab } = parseAndValidateLab(readLabSourceFiles('docs/examples/demo'), 'lab', renderers)
const all = [
  'keepalived.services.password',
  ...['pve1', 'pve2', 'pve3'].flatMap((node) => [`tinc.cluster.${node}`, `tinc.services.${node}`]),
]

/** Renders the example lab with "old" as the ciphertext of every secret except the given ones. */
function withSecrets(next: Readonly<Record<string, string>>, from = lab): LabRendering {
  if (from === null) throw new Error('the example lab has errors')
  const fingerprints = { ...Object.fromEntries(all.map((id) => [id, 'old'])), ...next }
  return renderLab(from, renderers, fingerprints).rendering
}

function planned(before: LabRendering, after: LabRendering) {
  return planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: [] })
}

test('the example lab has the secrets that this test changes', () => {
  assert.equal(Object.keys(withSecrets({}).secrets).toSorted(), all.toSorted())
})

const password = { 'keepalived.services.password': 'new' }

test('a changed VRRP password is changed on all its hosts in one step', () => {
  const result = planned(withSecrets({}), withSecrets(password))
  if (result.kind !== 'rollout') throw new Error('it was refused')
  const steps = result.rollout.waves.flat()
  assert.is(steps.length, 1)
  assert.equal(Object.keys(steps[0]?.lockstep?.stop ?? {}), ['pve2', 'pve3'])
})

test('changing a shared secret is refused unless its service changes all hosts in lockstep', () => {
  const without = renderers.map((each) =>
    each.service === 'keepalived' ? { ...each, transition: () => ({ kind: 'rolling' }) as const } : each,
  )
  const [before, after] = [withSecrets({}), withSecrets(password)]
  const result = planRollout(before, after, listRenderedFileChanges(before, after), without, { last: [] })
  if (result.kind !== 'refused') throw new Error('it was planned')
  assert.is(result.refusals.length, 1)
  assert.match(result.refusals[0]?.why ?? '', /keepalived\.services\.password.* pve1, pve2, pve3 /)
})

test('a changed VPN key is changed in one step: its peers get the public half, then its host the private one', () => {
  const result = planned(withSecrets({}), withSecrets({ 'tinc.cluster.pve2': 'new' }))
  if (result.kind !== 'rollout') throw new Error('it was refused')
  const steps = result.rollout.waves.flat()
  assert.is(steps.length, 1)
  assert.equal(steps[0]?.lockstep, { inCharge: 'pve2', isLast: true, stop: {}, apartSeconds: 5 })
  const told = steps[0]?.writes.map(({ host, acts }) => [host, acts.length > 0] as const)
  assert.equal(
    told?.toSorted(([a], [b]) => (a < b ? -1 : 1)),
    [
      ['pve1', false],
      ['pve2', true],
      ['pve3', false],
    ],
  )
  assert.ok(steps[0]?.interrupts.includes('net:cluster@pve2'))
  assert.not.ok(steps[0]?.interrupts.includes('net:cluster@pve1'), 'its peers keep their sessions')
})

test('a key can move between the lab and its host, but for only one host per commit', () => {
  if (lab === null) throw new Error('the example lab has errors')
  const made = (keys: Json) =>
    withSecrets({}, withLabValue(lab, ['services', 'tinc', 'networks', 'cluster', 'keys'], keys))
  const one = made({ pve2: 'on-host' })
  for (const result of [planned(withSecrets({}), one), planned(one, withSecrets({}))]) {
    if (result.kind !== 'rollout') throw new Error(result.refusals[0]?.why)
    const steps = result.rollout.waves.flat()
    assert.equal(
      steps.map(({ lockstep }) => lockstep),
      [{ inCharge: 'pve2', isLast: true, stop: {}, apartSeconds: 5 }],
    )
  }
  const whole = planned(withSecrets({}), made('on-host'))
  if (whole.kind !== 'refused') throw new Error('it was planned')
  assert.match(whole.refusals[0]?.waysOut.join(' ') ?? '', 'keys: { HOST: on-host }')
  assert.equal(
    listRenderedFileChanges(made({ pve1: 'on-host', pve2: 'on-host', pve3: 'on-host' }), made('on-host')),
    [],
  )
})

test('a reinstalled host gets new keys in all its VPNs, one VPN at a time', () => {
  const whole = withSecrets({})
  const before = {
    ...whole,
    hosts: Object.fromEntries(Object.entries(whole.hosts).filter(([host]) => host !== 'pve2')),
  }
  const result = planned(before, withSecrets({ 'tinc.cluster.pve2': 'new', 'tinc.services.pve2': 'new' }))
  if (result.kind !== 'rollout') throw new Error(result.refusals[0]?.why)
  const moved = result.rollout.waves.flat().filter(({ service }) => service === 'tinc')
  assert.equal(
    moved.map(({ part, lockstep }) => [part, lockstep?.inCharge]),
    [
      ['tinc.services', 'pve2'],
      ['tinc.cluster', 'pve2'],
    ],
  )
})

test("a dead node's replacement may have a new key and a new address, and its peers reload", () => {
  if (lab === null) throw new Error('the example lab has errors')
  const whole = withSecrets({})
  const before = {
    ...whole,
    hosts: Object.fromEntries(Object.entries(whole.hosts).filter(([host]) => host !== 'pve2')),
  }
  const path = ['hosts', 'pve2', 'addresses', 'public', 'addresses', 0, 'ip']
  const elsewhere = withSecrets({ 'tinc.cluster.pve2': 'new' }, withLabValue(lab, path, '203.0.113.77'))
  const result = planned(before, elsewhere)
  if (result.kind !== 'rollout') throw new Error(result.refusals[0]?.why)
  const step = result.rollout.waves.flat().find(({ part }) => part === 'tinc.cluster')
  const told = step?.writes.map(({ host, acts }) => [host, acts.at(-1)] as const)
  const unit = 'tinc@cluster.service'
  assert.equal(Object.fromEntries(told ?? []), {
    pve1: { unit, do: 'reload' },
    pve2: { unit, do: 'restart' },
    pve3: { unit, do: 'reload' },
  })
  const two = withLabValue(withLabValue(lab, path, '203.0.113.77'), ['hosts', 'pve3', ...path.slice(2)], '192.0.2.77')
  const both = planned(before, withSecrets({ 'tinc.cluster.pve2': 'new' }, two))
  assert.is(both.kind, 'refused', 'another host may not change address in the same commit')
})

test('a shared certificate is renewed on one host at a time, each with a reload', async () => {
  const front = await loadTestLab('front')
  const sides = ['old', 'new'].map(
    (fingerprint) => renderLab(front, renderers, { 'haproxy.certificates.front': fingerprint }).rendering,
  )
  const result = planned(sides[0]!, sides[1]!)
  if (result.kind !== 'rollout') throw new Error(result.refusals[0]?.why)
  assert.equal(
    result.rollout.waves.map((wave) =>
      wave.flatMap(({ writes }) => writes.map(({ host, acts }) => [host, acts.at(-1)])),
    ),
    [[['edge2', { unit: 'haproxy.service', do: 'reload' }]], [['edge1', { unit: 'haproxy.service', do: 'reload' }]]],
  )
})

for (const [what, secrets] of [
  ['two keys of one VPN', { 'tinc.cluster.pve2': 'new', 'tinc.cluster.pve3': 'new' }],
  ['keys of two VPNs', { 'tinc.cluster.pve2': 'new', 'tinc.services.pve2': 'new' }],
] as const) {
  test(`changing ${what} at the same time is refused`, () => {
    const result = planned(withSecrets({}), withSecrets(secrets))
    if (result.kind !== 'refused') throw new Error('it was planned')
    assert.match(result.refusals[0]?.why ?? '', 'change at the same time')
    assert.match(result.refusals[0]?.waysOut.join(' ') ?? '', 'one key per commit')
  })
}

test('unchanged secrets cause no refusal', () => {
  assert.is(planned(withSecrets({}), withSecrets({})).kind, 'rollout')
})

test('a first deployment is not refused, because no host has an old secret', () => {
  const nothing: LabRendering = { format: 1, lab: 'example', hosts: {}, contents: {}, secrets: {} }
  assert.is(planned(nothing, withSecrets({})).kind, 'rollout')
})

test.run()
