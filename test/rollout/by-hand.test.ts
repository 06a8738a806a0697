/** Tests service changes that need manual steps. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { RolloutTransition } from '../../renderers/renderer.ts'
import { keepServicesAtOldRevision } from '../../scripts/lib/rollout/steps/withheld-changes.ts'
import { assertContract } from '../contracts/contract.ts'
import {
  planChange,
  expectRefusals,
  transitionOnlyRenderer,
  expectRollout,
  rolloutShape,
  threeNodeRendering,
} from './lab.ts'

const done = { title: 'it is done', run: ['true'], exit: [0], withinSeconds: 0 }
const hand = (rest: 'goes-on' | 'waits'): RolloutTransition => ({
  kind: 'by-hand',
  why: 'a node joins',
  manual: 'add it',
  done,
  rest,
})
const by = (rest: 'goes-on' | 'waits') => [transitionOnlyRenderer('corosync', hand(rest))]
const after = threeNodeRendering({ corosync: 'new', keepalived: 'new' })

test('a service with a pending manual step is held back and reported, while the other services continue', () => {
  const rollout = expectRollout(threeNodeRendering(), after, {}, by('goes-on'))
  assert.equal([...new Set(rolloutShape(rollout).flat())].toSorted(), [
    'keepalived@pve1',
    'keepalived@pve2',
    'keepalived@pve3',
  ])
  assertContract('rollout', { format: 1, kind: 'rollout', rollout })
  assert.equal(rollout.byHand, [{ service: 'corosync', why: 'a node joins', manual: 'add it' }])
  assert.not.equal(
    rollout.digest,
    expectRollout(threeNodeRendering(), threeNodeRendering({ keepalived: 'new' })).digest,
  )
})

test('a manual step that blocks everything gives a refusal with its commands', () => {
  const [refusal] = expectRefusals(threeNodeRendering(), after, {}, by('waits'))
  assert.equal([refusal?.service, refusal?.why, refusal?.waysOut], ['corosync', 'a node joins', ['add it']])
})

test('once the manual step is done, the service changes normally', () => {
  for (const rest of ['goes-on', 'waits'] as const) {
    const rollout = expectRollout(threeNodeRendering(), after, { completedManualServices: ['corosync'] }, by(rest))
    assert.ok(rolloutShape(rollout).flat().includes('corosync@pve1+pve2+pve3'))
    assert.is(rollout.byHand, undefined)
  }
  assert.is(
    planChange(threeNodeRendering(), after, { completedManualServices: ['keepalived'] }, by('waits')).kind,
    'refused',
  )
})

test('an unchanged service needs no manual step', () => {
  assert.is(
    expectRollout(threeNodeRendering(), threeNodeRendering({ keepalived: 'new' }), {}, by('goes-on')).byHand,
    undefined,
  )
})

test('a held-back service keeps its old files, and is not added to a host that did not have it', () => {
  const { pve3, ...two } = threeNodeRendering().hosts
  const held = keepServicesAtOldRevision({ ...after, hosts: two }, after, ['corosync'])
  const parts = (host: string) => held.hosts[host]?.parts.map(({ id }) => id)
  assert.ok(pve3)
  assert.ok(parts('pve1')?.includes('corosync'))
  assert.not.ok(parts('pve3')?.includes('corosync'))
  assert.ok(parts('pve3')?.includes('keepalived'))
  assert.not.ok(held.hosts['pve3']?.groups.some(({ id }) => id === 'corosync'))
  const file = (host: string) => held.hosts[host]?.parts.find(({ id }) => id === 'corosync')?.files[0]
  assert.equal(file('pve1'), two['pve1']?.parts.find(({ id }) => id === 'corosync')?.files[0])
})

test.run()
