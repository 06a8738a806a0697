/**
 * Tests the quorum device: when its votes count, how nodes are probed for it, and which changes must be made manually.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { corosync } from '../../../renderers/corosync/index.ts'
import type { Json, Lab } from '../../../renderers/renderer.ts'
import { renderers } from '../../../renderers/index.ts'
import type { BaseRevisionComparison } from '../../../scripts/lib/bundle/revisions/compare-with-base.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { formatManualTasks } from '../../../scripts/lib/review/text/rollout-text.ts'
import { formatReviewVerdict } from '../../../scripts/lib/review/verdict.ts'
import { buildRehearsalRequest } from '../../../scripts/lib/rehearsal/build-request.ts'
import { omitQuorumDevice } from '../../../scripts/lib/rehearsal/adapt-rendering.ts'
import { assertContract } from '../../contracts/contract.ts'
import { expectRollout } from '../../rollout/lab.ts'
import { withLabValue } from '../with-lab-value.ts'
import { loadTestLab } from '../lab-folder.ts'

const duo = await loadTestLab('duo')
const example = await loadTestLab('example')
const device = ['services', 'corosync', 'device']
const onProxmox = (lab: Lab): Lab => {
  const hosts = Object.entries(lab.hosts).map(([name, host]) => [name, { ...host, platform: 'proxmox' as const }])
  return { ...lab, hosts: Object.fromEntries(hosts) }
}
const group = (lab: Lab) => corosync.groups(corosync.settings(lab))[0]
const change = (before: Lab, after: Lab) => {
  const way = corosync.transition(corosync.settings(before), corosync.settings(after))
  return way.kind === 'rolling' || way.kind === 'lockstep' ? way.kind : `${way.why} | ${way.manual}`
}

test('an external quorum device is a voter that every running node must be able to reach', () => {
  assert.is(group(duo)?.minimum, 2)
  assert.equal(group(duo)?.members.at(-1), {
    id: 'qdevice@192.0.2.53',
    host: '',
    votes: 1,
    needs: [],
    needsWhile: { 'corosync@left': ['net:lan@left'], 'corosync@right': ['net:lan@right'] },
    provides: [],
    up: [],
  })
  const three = group(withLabValue(example, device, { host: '192.0.2.53', network: 'public', algorithm: 'lms' }))
  assert.equal(
    [three?.minimum, three?.members.at(-1)?.votes],
    [3, 2],
    'with lms, the device has one vote fewer than the nodes',
  )
})

test('a node can be replaced while the device stays, and removing the device does not wait for that node', () => {
  const lab = onProxmox(duo)
  const { right: _, ...held } = corosync.settings(lab)
  assert.is(corosync.transition(held, corosync.settings(lab)).kind, 'rolling')
  const way = corosync.transition(held, corosync.settings(withLabValue(lab, device, undefined)))
  assert.ok(way.kind === 'by-hand' && way.manual.includes('pvecm delnode right; pvecm qdevice remove'))
  assert.not.match(way.kind === 'by-hand' ? (way.done.stdout ?? '') : '= right', '= right')
})

test('a device on a host of the lab depends on that host', () => {
  const { right, ...rest } = duo.hosts
  const witness = { ...rest['left']!, name: 'witness', id: 3, addresses: { lan: rest['left']!.addresses['lan']! } }
  const links: Json = ['cable']
  const lab = withLabValue(
    { ...duo, hosts: { ...rest, right: right!, witness } },
    ['services', 'corosync', 'links'],
    links,
  )
  const named = withLabValue(lab, [...device, 'host'], 'witness')
  assert.equal(corosync.problems(named), [])
  assert.equal(group(named)?.members.at(-1)?.needs, [['net:lan@witness']])
  assert.is(group(named)?.members.at(-1)?.id, 'qdevice@witness')
  assert.is(corosync.settings(named)['left']?.cluster.device?.address, '192.0.2.11')
})

test('the corosync authkey is a manual prerequisite only on Debian with encryption', () => {
  const needs = (lab: Lab) => corosync.parts('left', corosync.settings(lab)['left']!)[0]?.needs.byHand
  assert.match(needs(duo)?.['/etc/corosync/authkey'] ?? '', 'corosync-keygen')
  assert.is(needs(withLabValue(duo, ['services', 'corosync', 'crypto'], false)), undefined)
  assert.is(needs(onProxmox(duo)), undefined)
})

test('a rehearsal runs with two_node instead of the device, whose address is in none of its files', () => {
  const { rendering } = renderLab(duo, renderers, {})
  assertContract('rendering', rendering)
  const { hosts, contents, quorumDevice } = omitQuorumDevice(rendering, renderers)
  const twoNode = withLabValue(withLabValue(duo, device, undefined), ['services', 'corosync', 'twoNode'], true)
  const expected = renderLab(twoNode, renderers, {}).rendering
  assert.equal([hosts, quorumDevice], [expected.hosts, undefined])
  for (const [digest, text] of Object.entries(expected.contents)) assert.equal(contents[digest], text)
  assert.equal(omitQuorumDevice(expected, renderers), expected)
})

test('a lab with a device is not rehearsed if its renderer is unknown', async () => {
  const { rendering } = renderLab(duo, renderers, {})
  const sides = { before: rendering, after: rendering, labs: [duo], base: { commit: null }, renderers: [] }
  const tool = { quorate: [], imageFolder: '/nonexistent', onImageBuild: () => {} }
  const asked = buildRehearsalRequest(
    { lab: 'test/labs/duo', fault: [], eachNode: false, acceptOutage: [], keep: false },
    sides as unknown as BaseRevisionComparison,
    tool,
  )
  const failure = await asked.then(
    () => null,
    (error: unknown) => error,
  )
  assert.instance(failure, FailureError)
  assert.match((failure as FailureError).failure.what, 'corosync needs qdevice@192.0.2.53')
})

test("a node's gate fails if the device is dead, not voting or not registered", () => {
  const probes = group(duo)?.members[0]?.up ?? []
  const asked = probes.find(({ title }) => title === 'the quorum device is alive and votes at corosync@left')
  const counted = probes.find(({ title }) => title === 'corosync@left counts all 3 votes')
  assert.is(counted?.peers?.join(), 'right')
  assert.is(asked?.peers, undefined, 'asked also while a node is missing')
  const isHealthy = (own: string, other = 'A,V,NMW') => new RegExp(asked?.stdout ?? '', 'm').test(rows(own, other))
  assert.ok(isHealthy('A,V,NMW'))
  for (const state of ['A,NV,NMW', 'NA,NV,NMW', 'NA,V,NMW', 'NR']) assert.not.ok(isHealthy(state), state)
})

test("the device's unit starts after corosync's, and the prerequisite gives the exact certificate command", () => {
  const parts = (lab: Lab, host: string) => corosync.parts(host, corosync.settings(lab)[host]!)
  const [, unit, witness] = parts(duo, 'left')
  assert.ok(unit!.id < witness!.id, `${unit!.id} ${witness!.id}`)
  assert.equal(witness?.files[0]?.onChange.acts.at(-1), { unit: 'corosync-qdevice.service', do: 'start' })
  assert.equal(witness?.onRemove.interrupts, ['qdevice@192.0.2.53'])
  assert.equal(Object.values(witness?.needs.byHand ?? {}), [
    'on one node: corosync-qdevice-net-certutil -Q -n duo 192.0.2.53 10.5.0.11 10.5.0.12',
  ])
  assert.equal(Object.values(parts(onProxmox(duo), 'left')[2]?.needs.byHand ?? {}), [
    'on one node, once the nodes are one cluster: pvecm qdevice setup 192.0.2.53 (where they are none yet, deploy first without "device:" in services/corosync.yaml)',
  ])
  assert.is(parts(withLabValue(duo, [...device, 'tls'], 'off'), 'left')[2]?.needs.byHand, undefined)
  assert.is(parts(withLabValue(duo, device, undefined), 'left').length, 2)
})

test('adding, removing or changing a device prints a procedure, and adding a node next to a device is refused', () => {
  const without = withLabValue(duo, device, undefined)
  assert.is(change(duo, withLabValue(duo, ['services', 'corosync', 'token'], 5000)), 'rolling')
  assert.match(change(without, duo), /192\.0\.2\.53 is added.*certutil -Q -n duo.*enable --now corosync-qdevice/)
  assert.match(
    change(onProxmox(without), onProxmox(duo)),
    /pvecm qdevice setup 192\.0\.2\.53.*run quorate deploy --apply/,
  )
  assert.match(change(duo, without), /192\.0\.2\.53 is removed.*disable --now corosync-qdevice/)
  assert.match(change(onProxmox(duo), onProxmox(without)), 'pvecm qdevice remove')
  assert.match(
    change(duo, withLabValue(duo, [...device, 'tls'], 'required')),
    /changes: .*tls on\) → .*tls required\).*; then /,
  )
  const { right: _, ...left } = duo.hosts
  assert.match(change({ ...duo, hosts: left }, duo), 'a node is added or removed while the cluster has a quorum device')
})

test('the plan and the comment do not ask for a manual step if the deployment adds the device', () => {
  const [before, after] = [withLabValue(duo, device, undefined), duo].map(
    (lab) => renderLab(lab, renderers, {}).rendering,
  )
  const rollout = expectRollout(before!, after!, {}, renderers)
  const plan = { kind: 'rollout', rollout } as const
  assertContract('rollout', { format: 1, ...plan })
  assert.match(formatManualTasks(rollout), /^before the first step, for corosync: the quorum device/)
  const verdict = formatReviewVerdict({
    lab: 'duo',
    requirements: [],
    problems: [],
    changes: { diffs: [] } as never,
    plan,
    rehearsal: null,
    code: [],
  })
  assert.is(verdict, '⚠️ Reconfigures corosync first.')
})

test("the completion probe compares the running corosync's nodes and device with the lab", () => {
  const way = corosync.transition(corosync.settings(withLabValue(duo, device, undefined)), corosync.settings(duo))
  if (way.kind !== 'by-hand') throw new Error(way.kind)
  const isDone = (text: string) => new RegExp(way.done.stdout ?? '', 'm').test(text)
  assert.ok(isDone(cmap))
  for (const [from, to] of [
    ['name (str) = right', 'name (str) = rigth'],
    ['node.1.nodeid (u32) = 2', 'node.1.nodeid (u32) = 3'],
    ['10.5.0.12', '10.5.0.120'],
    ['ring2_addr', 'ring1_addr'],
    ['quorum_votes (u32) = 1', 'quorum_votes (u32) = 2'],
    ['net.host (str) = 192.0.2.53', 'net.host (str) = 192.0.2.54'],
    ['= ffsplit', '= lms'],
    ['quorum.provider', 'nodelist.node.2.name (str) = third\nquorum.provider'],
  ] as const) {
    assert.ok(cmap.includes(from))
    assert.not.ok(isDone(cmap.replace(from, to)), to)
  }
  const back = corosync.transition(corosync.settings(duo), corosync.settings(withLabValue(duo, device, undefined)))
  const isGone = (text: string) => new RegExp((back.kind === 'by-hand' && back.done.stdout) || '!', 'm').test(text)
  assert.not.ok(isGone(cmap))
  assert.ok(isGone(cmap.replaceAll(/^quorum\.device.*\n/gm, '')))
})

/** The output of corosync-cmapctl 3.1.7. */
const cmap = `nodelist.local_node_pos (u32) = 0
nodelist.node.0.name (str) = left
nodelist.node.0.nodeid (u32) = 1
nodelist.node.0.quorum_votes (u32) = 1
nodelist.node.0.ring0_addr (str) = 10.5.0.11
nodelist.node.0.ring2_addr (str) = 192.0.2.11
nodelist.node.1.name (str) = right
nodelist.node.1.nodeid (u32) = 2
nodelist.node.1.quorum_votes (u32) = 1
nodelist.node.1.ring0_addr (str) = 10.5.0.12
nodelist.node.1.ring2_addr (str) = 192.0.2.12
quorum.device.model (str) = net
quorum.device.net.algorithm (str) = ffsplit
quorum.device.net.host (str) = 192.0.2.53
quorum.device.net.tls (str) = on
quorum.device.votes (u32) = 1
quorum.provider (str) = corosync_votequorum
`

/** The members as corosync-quorumtool 3.1.7 -s prints them on node 1. */
function rows(own: string, other: string): string {
  return `    Nodeid      Votes    Qdevice Name
         1          1    ${own} left (local)
         2          1    ${other} right
         0          1            Qdevice
`
}

test.run()
