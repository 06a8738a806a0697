/** Group members that join and leave. A member is not probed before its peers know it, or after it has left. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Group, GroupMember, Probe } from '../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../../scripts/lib/bundle/rendering.ts'
import { addRemovedNodes } from '../../../scripts/lib/hosts/state/removals.ts'
import {
  buildGroupHealthCheckSpec,
  type RolloutProgressLookup,
} from '../../../scripts/lib/hosts/groups/rollout-checks.ts'
import { startTestBench } from '../../deployment/bench.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { unneededForNodeTests, copyDemoLab } from '../../deployment/labs/demo-copy.ts'
import { renderers } from '../../../renderers/index.ts'
import { useAndClose } from '../../tools/closing.ts'

const ping = (peer: string): Probe => ({ title: peer, run: ['ping', peer], exit: [0], withinSeconds: 30 })

function member(host: string, peers: readonly string[]): GroupMember {
  const up = peers.filter((peer) => peer !== host).map(ping)
  return { id: `vpn@${host}`, host, votes: 1, needs: [], provides: [], up }
}

function group(hosts: readonly string[]): Group {
  const members = hosts.map((host) => member(host, hosts))
  return { id: 'vpn', kind: 'pool', minimum: 1, soakSeconds: 0, members, agree: [] }
}

function bundles(hosts: readonly string[]): Readonly<Record<string, HostConfigBundle>> {
  return Object.fromEntries(
    hosts.map((host) => [host, { host, groups: [group(hosts)] } as unknown as HostConfigBundle]),
  )
}

const listProbes = (world: RolloutProgressLookup) =>
  buildGroupHealthCheckSpec('vpn', world)?.members.map(
    ({ host, up }) => `${host}: ${up.map(({ title }) => title).join(' ')}`,
  )

const world = (before: readonly string[], after: readonly string[], updated: readonly string[], completed = false) => ({
  before: bundles(before),
  after: bundles(after),
  isUpdated: (host: string) => updated.includes(host),
  isTouched: (host: string) => updated.includes(host),
  hasChangeStarted: ({ host }: Pick<GroupMember, 'host'>) => updated.includes(host),
  isCompleted: () => completed,
})

test('while a node joins, only the old members are probed, and only for each other', () => {
  assert.equal(listProbes(world(['a', 'b'], ['a', 'b', 'c'], [])), ['a: b', 'b: a'])
  assert.equal(listProbes(world(['a', 'b'], ['a', 'b', 'c'], ['a', 'c'])), ['a: b', 'b: a'])
})

test("a removed probe runs until the member's first step, and an unchanged probe always runs", () => {
  const withLinks = (numbers: readonly number[]) => {
    const up = numbers.map((number) => ping(`link${number}`))
    const members = ['a', 'b'].map((host) => ({ ...member(host, []), up: [...up, ping('quorum')] }))
    const bundle = (host: string) => ({ host, groups: [{ ...group([]), members }] }) as unknown as HostConfigBundle
    return { a: bundle('a'), b: bundle('b') }
  }
  const between = { ...world(['a', 'b'], ['a', 'b'], []), before: withLinks([0, 1]), after: withLinks([0, 2]) }
  assert.equal(listProbes(between), ['a: link0 link1 quorum', 'b: link0 link1 quorum'])
  const begun = { ...between, hasChangeStarted: () => true }
  assert.equal(listProbes(begun), ['a: link0 quorum', 'b: link0 quorum'])
  assert.equal(listProbes({ ...begun, isCompleted: () => true }), ['a: link0 link2 quorum', 'b: link0 link2 quorum'])
  assert.equal(listProbes({ ...begun, after: {} }), ['a: link0 link1 quorum', 'b: link0 link1 quorum'])
})

test('a host whose address changes is probed at its current address', () => {
  const at = (addresses: Readonly<Record<string, string>>) => {
    const hosts = Object.entries(addresses)
    const up = (own: string) =>
      hosts
        .filter(([peer]) => peer !== own)
        .map(([peer, address]): Probe => ({ ...ping(address), peers: [peer], addressed: true }))
    const members = hosts.map(([host]) => ({ ...member(host, []), up: up(host) }))
    return Object.fromEntries(
      hosts.map(([host]) => [host, { host, groups: [{ ...group([]), members }] } as unknown as HostConfigBundle]),
    )
  }
  const [old, one, all] = [
    at({ a: 'a1', b: 'b1', c: 'c1' }),
    at({ a: 'a2', b: 'b1', c: 'c1' }),
    at({ a: 'a2', b: 'b2', c: 'c2' }),
  ]
  // b and c have no changes, so they are up to date from the start.
  const alone = { ...world([], [], ['b', 'c']), before: old, after: one, isTouched: () => false }
  assert.equal(listProbes(alone), ['a: b1 c1', 'b: c1 a1', 'c: b1 a1'])
  assert.equal(listProbes({ ...alone, isUpdated: () => true }), ['a: b1 c1', 'b: c1 a2', 'c: b1 a2'])
  const inTurn = (updated: readonly string[]) => ({ ...world([], [], updated), before: old, after: all })
  assert.equal(listProbes(inTurn(['a'])), ['a: b1 c1', 'b: c1', 'c: b1'])
  assert.equal(listProbes(inTurn(['a', 'b'])), ['a: b2 c1', 'b: a2 c1', 'c: '])
  assert.equal(listProbes({ ...inTurn([]), isTouched: (host) => host === 'a' }), ['a: b1 c1', 'b: c1', 'c: b1'])
})

test('once the step that completes the group has run, every member is probed for all others', () => {
  assert.equal(listProbes(world(['a', 'b'], ['a', 'b', 'c'], ['a', 'b', 'c'], true)), ['a: b c', 'b: a c', 'c: a b'])
})

test('a leaving member is no longer probed once its host is updated', () => {
  assert.equal(listProbes(world(['a', 'b', 'c'], ['a', 'b'], ['c'])), ['a: b c', 'b: a c'])
  assert.equal(listProbes(world(['a', 'b', 'c'], ['a', 'b'], ['a', 'b', 'c'], true)), ['a: b', 'b: a'])
})

test('on unconfigured hosts, no member is probed before the group is complete', () => {
  assert.equal(listProbes(world([], ['a', 'b'], ['a'])), [])
  assert.equal(listProbes(world([], ['a', 'b'], ['a', 'b'], true)), ['a: b', 'b: a'])
})

test('a fourth node can join and leave two VPNs, and a whole VPN can be removed from the lab', async () => {
  // corosync is left out, because it only accepts a new node through its own commands.
  const { edit, addFourthNode, rendered } = copyDemoLab('services/corosync.yaml', ...unneededForNodeTests)
  const three = await rendered()
  addFourthNode()
  const four = await rendered()
  await useAndClose(startTestBench(four, 20, renderers), async (bench) => {
    await expectSuccess(bench.deploy(three))
    const outcome = await expectSuccess(bench.deploy(four))
    assert.equal(
      Object.values(outcome.hosts).map(({ outcome: end }) => end),
      ['applied', 'applied', 'applied', 'applied'],
    )
    assert.ok(outcome.steps.every(({ outcome: end }) => end === 'confirmed'))
    const back = await expectSuccess(bench.deploy(addRemovedNodes(three, four.hosts)))
    assert.is(back.hosts['pve4']?.outcome, 'applied')
    assert.not.ok(existsSync(join(bench.lab.folder('pve4'), 'etc/tinc/cluster/tinc.conf')))
    const same = await bench.deploy(addRemovedNodes(three, four.hosts))
    assert.equal([...new Set(Object.values(same.hosts).map(({ outcome: end }) => end))], ['unchanged'])
    await expectSuccess(bench.deploy(four))
    for (const node of [1, 2, 3, 4]) edit(`nodes/pve${node}.yaml`, / {2}services: .*\n/, '')
    edit('services/tinc.yaml', / {2}services:\n {4}port: 656\n/, '')
    edit('networks.yaml', /services:\n(?: {2}.*\n)+/, '')
    // Gives every host an additional step, so that no host counts as updated before that step.
    edit('networks.yaml', 'mtu: 1400', 'mtu: 1380')
    const gone = await expectSuccess(bench.deploy(await rendered()))
    assert.ok(gone.steps.length >= 4)
  })
})

test.run()
