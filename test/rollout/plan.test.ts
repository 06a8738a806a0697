import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostEffect, Renderer } from '../../renderers/renderer.ts'
import type { Step } from '../../scripts/lib/rollout/rollout.ts'
import { assertContract } from '../contracts/contract.ts'
import {
  planChange,
  expectRefusals,
  transitionOnlyRenderer,
  expectRollout,
  rolloutShape,
  threeNodeGroups,
  threeNodeRendering,
} from './lab.ts'
import { type GroupSketch, type PartSketch, sketchRendering } from './sketch.ts'

const quiet: HostEffect = { acts: [], interrupts: [], maxSeconds: 0 }

function nodes(names: readonly string[], text: string): ReturnType<typeof sketchRendering> {
  const parts = names.map((host): PartSketch => {
    const effect = { interrupts: [`tinc.cluster@${host}`], maxSeconds: 5 }
    return { host, part: 'tinc.cluster', layer: 4, files: text, effect }
  })
  const stay = names.map((host): PartSketch => ({ host, part: 'corosync', layer: 8, reach: 'cluster' }))
  const groups = threeNodeGroups(names).filter((group) => ['tinc.cluster', 'corosync'].includes(group.id))
  return sketchRendering([...parts, ...stay], groups)
}

test('no changes make an empty rollout', () => {
  assert.equal(expectRollout(threeNodeRendering(), threeNodeRendering()).waves, [])
})

test('a first deployment starts with the interfaces, and checks each group after its last member', () => {
  const rollout = expectRollout(sketchRendering([]), threeNodeRendering())
  const steps = rollout.waves.flat()
  assert.equal(
    steps.map((step) => step.part),
    [
      ...Array.from({ length: 3 }, () => 'interfaces'),
      ...Array.from({ length: 3 }, () => 'keepalived'),
      ...Array.from({ length: 3 }, () => 'tinc.cluster'),
      'corosync',
    ],
  )
  assert.equal(
    steps.map((step) => step.whole.join()),
    ['', '', 'interfaces', '', '', 'keepalived.services', '', '', 'tinc.cluster', 'corosync'],
  )
  assert.ok(steps.every((step) => step.gate.length === 0 && step.interrupts.length === 0 && step.groups.length === 0))
})

test("the least risky changes go first, one host at a time: router, corosync's VPN, interfaces", () => {
  const next = threeNodeRendering({ interfaces: 'new', keepalived: 'new', 'tinc.cluster': 'new' })
  assert.equal(rolloutShape(expectRollout(threeNodeRendering(), next)), [
    ['keepalived@pve3'],
    ['keepalived@pve2'],
    ['keepalived@pve1'],
    ['tinc.cluster@pve1'],
    ['tinc.cluster@pve2'],
    ['tinc.cluster@pve3'],
    ['interfaces@pve2'],
    ['interfaces@pve3'],
    ['interfaces@pve1'],
  ])
})

test("the interfaces of a router's master change after those of its backups, and the step says why", () => {
  const rollout = expectRollout(threeNodeRendering(), threeNodeRendering({ interfaces: 'new' }))
  assert.equal(rolloutShape(rollout).at(-1), ['interfaces@pve1'])
  assert.match(rollout.waves.at(-1)?.[0]?.because.join() ?? '', /pve1 is changed last.*active member of keepalived/)
})

test('a host listed in "last" changes last in its layer, and the step says why', () => {
  const rollout = expectRollout(threeNodeRendering(), threeNodeRendering({ 'tinc.cluster': 'new' }), {
    last: ['pve1'],
  })
  assert.equal(rolloutShape(rollout), [['tinc.cluster@pve2'], ['tinc.cluster@pve3'], ['tinc.cluster@pve1']])
  assert.match(rollout.waves[2]?.[0]?.because.join() ?? '', /pve1 is changed last/)
})

test('if every host is listed in "last", no step claims to be last', () => {
  const rollout = expectRollout(threeNodeRendering(), threeNodeRendering({ 'tinc.cluster': 'new' }), {
    last: ['pve1', 'pve2', 'pve3'],
  })
  const said = rollout.waves.flatMap((wave) => wave.flatMap(({ because }) => because))
  assert.equal(
    said.filter((why) => /changed last/.test(why)),
    [],
  )
})

test('a VPN that carries a quorum is raised to layer 6, and the step says why', () => {
  const step = expectRollout(threeNodeRendering(), threeNodeRendering({ 'tinc.cluster': 'new' })).waves[0]?.[0]
  assert.is(step?.layer, 6)
  assert.match(step?.because.join() ?? '', /tinc\.cluster .*quorum depends on it/)
})

test('a step on one of three voters leaves two votes and none to spare', () => {
  const step = expectRollout(threeNodeRendering(), threeNodeRendering({ 'tinc.cluster': 'new' })).waves[0]?.[0] as Step
  assert.equal(step.groups[0], { group: 'corosync', kind: 'quorum', before: 3, during: 2, needs: 2, margin: 0 })
  assert.equal(step.gate, ['corosync', 'tinc.cluster'])
  assert.equal(step.affects, ['pve1'])
  assert.equal(step.interrupts, ['corosync@pve1', 'net:cluster@pve1', 'tinc.cluster@pve1'])
})

test('five votes leave one host to spare', () => {
  const names = ['a', 'b', 'c', 'd', 'e']
  const step = expectRollout(nodes(names, 'old'), nodes(names, 'new')).waves[0]?.[0]
  assert.is(step?.groups.find((margin) => margin.group === 'corosync')?.margin, 1)
})

test('two nodes without a third vote are refused, with the group, the vote counts and possible fixes', () => {
  const found = expectRefusals(nodes(['a', 'b'], 'old'), nodes(['a', 'b'], 'new'))
  assert.is(found.length, 2)
  assert.is(found[0]?.group, 'corosync')
  assert.is(found[0]?.why, 'changing tinc.cluster on a reduces corosync from 2 to 1 of 2 votes (needs 2)')
  assert.match(found[0]?.waysOut.join('; ') ?? '', /one more vote.*--accept-outage corosync/)
  assertContract('rollout', { format: 1, kind: 'refused', refusals: found })
})

test('an accepted outage is rolled out one host at a time, with a negative margin', () => {
  const rollout = expectRollout(nodes(['a', 'b'], 'old'), nodes(['a', 'b'], 'new'), { acceptOutage: ['corosync'] })
  assert.equal(rolloutShape(rollout), [['tinc.cluster@a'], ['tinc.cluster@b']])
  assert.is(rollout.waves[0]?.[0]?.groups[0]?.margin, -1)
})

test('accepting an outage of one group accepts no other', () => {
  const order = { acceptOutage: ['tinc.cluster'] }
  assert.is(expectRefusals(nodes(['a', 'b'], 'old'), nodes(['a', 'b'], 'new'), order)[0]?.group, 'corosync')
})

test('a cluster-wide file on disk is written everywhere in one step, and activated on the first host not in "last"', () => {
  const rollout = expectRollout(threeNodeRendering(), threeNodeRendering({ corosync: 'new' }), { last: ['pve1'] })
  assert.equal(rolloutShape(rollout), [['corosync@pve2+pve3+pve1']])
  const writes = rollout.waves[0]?.[0]?.writes ?? []
  assert.equal(
    writes.map((write) => [write.changes.length, write.acts.length]),
    [
      [1, 1],
      [1, 0],
      [1, 0],
    ],
  )
})

function shared(text: string, hosts: readonly string[]) {
  const parts = hosts.map((host): PartSketch => ({
    host,
    part: 'conf',
    reach: 'cluster',
    store: 'pmxcfs',
    files: text,
  }))
  return sketchRendering(parts)
}

test('a file on pmxcfs is written by one host; the others only record it', () => {
  const step = expectRollout(shared('old', ['a', 'b']), shared('new', ['a', 'b'])).waves[0]?.[0]
  assert.equal(
    step?.writes.map((write) => write.changes.length),
    [1, 0],
  )
})

test('a leaving host does not delete the shared file that the remaining hosts use', () => {
  const step = expectRollout(shared('old', ['a', 'b']), shared('old', ['b'])).waves[0]?.[0]
  assert.equal(
    step?.writes.map((write) => write.changes.length),
    [0],
  )
})

test('a refused transition becomes a refusal with its reason and its manual procedure', () => {
  const none = transitionOnlyRenderer('tinc', {
    kind: 'refuse',
    why: 'the cipher changes',
    manual: 'stop all, change all, start all',
  })
  const found = expectRefusals(threeNodeRendering(), threeNodeRendering({ 'tinc.cluster': 'new' }), {}, [none])
  assert.equal(found, [
    {
      group: null,
      service: 'tinc',
      part: 'tinc.cluster',
      host: 'pve1',
      why: 'the cipher changes',
      waysOut: ['stop all, change all, start all'],
    },
  ])
})

test('a refused transition does not block a rollout in which its service is unchanged', () => {
  const none = transitionOnlyRenderer('tinc', { kind: 'refuse', why: '', manual: '' })
  assert.is(planChange(threeNodeRendering(), threeNodeRendering({ keepalived: 'new' }), {}, [none]).kind, 'rollout')
})

test("a transition's effects replace the files' own effects on the hosts that it names", () => {
  const effects = { pve1: { 'tinc.cluster': quiet } }
  const rollout = expectRollout(threeNodeRendering(), threeNodeRendering({ 'tinc.cluster': 'new' }), {}, [
    transitionOnlyRenderer('tinc', { kind: 'rolling', effects }),
  ])
  assert.equal(
    rollout.waves.flat().map((step) => step.interrupts.length),
    [0, 3, 3],
  )
})

test('settings from another renderer version are not compared, and the hosts change one at a time', () => {
  const side = (files: string, version: number) =>
    sketchRendering(['a', 'b'].map((host) => ({ host, part: 'motd', files, version })))
  const broken = transitionOnlyRenderer('motd', { kind: 'refuse', why: 'never asked', manual: '' }, 2)
  assert.equal(rolloutShape(expectRollout(side('old', 1), side('new', 2), {}, [broken])), [['motd@a'], ['motd@b']])
  const same = transitionOnlyRenderer('motd', { kind: 'rolling' }, 1)
  assert.equal(rolloutShape(expectRollout(side('old', 1), side('new', 1), {}, [same])), [['motd@a', 'motd@b']])
})

test('an as-found file is replaced on one host at a time', () => {
  const side = (files: string, asFound?: true) =>
    sketchRendering(['a', 'b'].map((host) => ({ host, part: 'motd', files, ...(asFound ? { asFound } : {}) })))
  const told = new Set<string>()
  const motd: Renderer = {
    ...transitionOnlyRenderer('motd', { kind: 'rolling' }),
    transition: (_before, _after, _secrets, found) => {
      told.add([...(found ?? [])].join())
      return { kind: 'rolling' }
    },
  }
  const rollout = expectRollout(side('old', true), side('new'), {}, [motd])
  assert.equal(rolloutShape(rollout), [['motd@a'], ['motd@b']])
  assert.match(rollout.waves[0]?.[0]?.because.join() ?? '', /motd has as-found files.*one at a time/)
  assert.equal(rolloutShape(expectRollout(side('old', true), side('old'), {}, [motd])), [])
  assert.equal([...told], ['a,b'])
})

test('changing a cluster-wide file from another renderer version is refused', () => {
  const side = (files: string, version: number) =>
    sketchRendering(['a', 'b'].map((host) => ({ host, part: 'conf', files, version, reach: 'cluster' as const })))
  assert.match(
    expectRefusals(side('old', 1), side('new', 2), {}, [transitionOnlyRenderer('conf', { kind: 'rolling' }, 2)])[0]
      ?.why ?? '',
    /version/,
  )
})

test('a removed part runs its onRemove actions and interrupts its member, after the parts that needed it', () => {
  const farewell = { acts: [{ unit: 'old', do: 'stop' as const }] }
  const user = (files: string): PartSketch => ({ host: 'a', part: 'user', layer: 8, files })
  const before = sketchRendering(
    [{ host: 'a', part: 'old', layer: 1, onRemove: farewell }, user('old')],
    [
      { id: 'old', minimum: 0, members: [{ id: 'old@a', provides: ['net:x@a'] }] },
      { id: 'user', minimum: 0, members: [{ id: 'user@a', needs: [['net:x@a']] }] },
    ],
  )
  const after = sketchRendering([user('new')], [{ id: 'user', minimum: 0, members: [{ id: 'user@a' }] }])
  const rollout = expectRollout(before, after)
  assert.equal(rolloutShape(rollout), [['user@a'], ['old@a']])
  assert.equal(rollout.waves[1]?.[0]?.writes[0]?.acts, farewell.acts)
  assert.ok(rollout.waves[1]?.[0]?.interrupts.includes('old@a'))
})

test('a VPN waits for the change that creates its new bridge', () => {
  const base = (files: string): PartSketch => ({ host: 'a', part: 'base', layer: 8, files })
  const group = (provides: readonly string[]): GroupSketch => ({
    id: 'base',
    minimum: 0,
    members: [{ id: 'base@a', provides }],
  })
  const user: GroupSketch = { id: 'vpn', minimum: 0, members: [{ id: 'vpn@a', needs: [['bridge:new@a']] }] }
  const before = sketchRendering([base('old')], [group(['bridge:old@a'])])
  const both = [base('new'), { host: 'a', part: 'vpn', layer: 4 } as const]
  const steps = (provides: readonly string[]) =>
    rolloutShape(expectRollout(before, sketchRendering(both, [group(provides), user])))
  assert.equal(steps(['bridge:old@a', 'bridge:new@a']), [['base@a'], ['vpn@a']])
  assert.equal(steps(['bridge:old@a']), [['vpn@a'], ['base@a']], 'otherwise the lower layer goes first')
  const bare: GroupSketch = { id: 'vpn', minimum: 0, members: [{ id: 'vpn@a' }] }
  const ran = sketchRendering([base('old'), { host: 'a', part: 'vpn', layer: 4, files: 'old' }], [group([]), bare])
  const joined = sketchRendering(both, [group(['bridge:new@a']), user])
  assert.equal(
    rolloutShape(expectRollout(ran, joined)),
    [['base@a'], ['vpn@a']],
    'one that ran without a bridge waits as well',
  )
})

test("removing a file from a part that stays runs the file's onChange actions", () => {
  const effect = { acts: [{ unit: 'serve', do: 'reload' as const }] }
  const side = (files: Record<string, string>) => sketchRendering([{ host: 'a', part: 'serve', files, effect }])
  const step = expectRollout(side({ '/etc/a': 'x', '/etc/b': 'x' }), side({ '/etc/a': 'x' })).waves[0]?.[0]
  assert.equal(step?.writes[0]?.acts, effect.acts)
})

test('a joining node is set up before its peers change, and the whole group is checked after the last peer', () => {
  const rollout = expectRollout(nodes(['a', 'b', 'c'], 'old'), nodes(['a', 'b', 'c', 'd'], 'new'))
  const steps = rollout.waves.flat().filter((step) => step.part === 'tinc.cluster')
  assert.is(steps[0]?.writes[0]?.host, 'd')
  assert.equal(
    steps.map((step) => step.completes.includes('tinc.cluster')),
    [false, false, false, true],
  )
})

test('a rollout that completes an unfinished one is not gated by the incomplete group', () => {
  const whole = (hosts: readonly string[]) =>
    hosts.flatMap((host): PartSketch[] => [
      { host, part: 'corosync', reach: 'cluster', layer: 8 },
      { host, part: 'corosync.unit', layer: 8 },
    ])
  const group = threeNodeGroups(['a', 'b', 'c']).filter(({ id }) => id === 'corosync')
  const half = sketchRendering(
    whole(['a', 'b', 'c']).filter((part) => part.part === 'corosync'),
    group,
  )
  const rollout = expectRollout(half, sketchRendering(whole(['a', 'b', 'c']), group))
  assert.ok(rollout.waves.flat().every((step) => step.gate.length === 0))
  assert.equal(rollout.waves.at(-1)?.at(-1)?.completes, ['corosync'])
})

test('a lost host has no vote, so five voters can still change, but three cannot', () => {
  const names = ['a', 'b', 'c', 'd', 'e']
  const five = expectRollout(nodes(names, 'old'), nodes(names, 'new'), {
    lost: ['e'],
    acceptOutage: ['tinc.cluster'],
  })
  const step = five.waves[0]?.[0]
  assert.equal(step?.groups[0], { group: 'corosync', kind: 'quorum', before: 4, during: 3, needs: 3, margin: 0 })
  assert.equal(step?.missing, ['corosync@e', 'tinc.cluster@e'])
  const found = expectRefusals(threeNodeRendering(), threeNodeRendering({ 'tinc.cluster': 'new' }), {
    lost: ['pve3'],
  })
  assert.ok(found.some(({ why }) => why.includes('corosync from 2 to 1 of 3 votes (needs 2)')))
})

test('if lost hosts leave a group without a majority, a step that affects the group is refused', () => {
  const found = expectRefusals(threeNodeRendering(), threeNodeRendering({ 'tinc.cluster': 'new' }), {
    lost: ['pve2', 'pve3'],
  })
  assert.ok(found.some(({ group }) => group === 'corosync'))
})

test('the interruption times of different actions add up, and those of the same action do not', () => {
  const effects = [
    { unit: 'a', do: 'reload' },
    { unit: 'b', do: 'restart' },
  ] as const
  const side = (text: string) => {
    const one = sketchRendering([{ host: 'h', part: 'p', files: { '/1': text, '/2': text, '/3': text } }])
    const part = one.hosts['h']?.parts[0]
    const files = part?.files.map((file, index) => {
      const onChange = { acts: [effects[index === 2 ? 1 : 0]], interrupts: [], maxSeconds: 3 }
      return { ...file, onChange }
    })
    return { ...one, hosts: { h: { ...one.hosts['h'], parts: [{ ...part, files }] } } } as typeof one
  }
  assert.is(expectRollout(side('old'), side('new')).waves[0]?.[0]?.maxSeconds, 6)
})

test('the rollout document matches its contract, and its digest changes with its content', () => {
  const rollout = expectRollout(threeNodeRendering(), threeNodeRendering({ keepalived: 'new' }))
  assertContract('rollout', { format: 1, kind: 'rollout', rollout })
  assert.match(rollout.digest, /^[0-9a-f]{64}$/)
  assert.is.not(rollout.digest, expectRollout(threeNodeRendering(), threeNodeRendering({ keepalived: 'other' })).digest)
})

/** Voters that are down while their own file changes. */
function voters(votes: Readonly<Record<string, number>>, text: string, parts: readonly string[] = ['vote']) {
  const all = Object.values(votes).reduce((sum, each) => sum + each, 0)
  const own = Object.keys(votes).flatMap((host) =>
    parts.map((part): PartSketch => {
      const effect = { interrupts: [`vote@${host}`] }
      return { host, part, layer: 8, files: text, effect, onRemove: effect, settings: text }
    }),
  )
  const members = Object.entries(votes).map(([host, each]) => {
    return { id: `vote@${host}`, votes: each, needs: [[`net:x@${host}`]] }
  })
  return { parts: own, group: { id: 'vote', kind: 'quorum' as const, minimum: Math.floor(all / 2) + 1, members } }
}

/** A VPN that takes down its network while it changes. */
function vpn(name: string, texts: Readonly<Record<string, string>>) {
  const hosts = Object.keys(texts)
  const parts = Object.entries(texts).map(([host, files]): PartSketch => {
    return { host, part: name, layer: 4, files, effect: { interrupts: [`${name}@${host}`] } }
  })
  const members = hosts.map((host) => ({ id: `${name}@${host}`, provides: [`net:${name}@${host}`] }))
  return { parts, group: { id: name, minimum: 0, members } }
}

interface Service {
  readonly parts: readonly PartSketch[]
  readonly group: GroupSketch
}

function lab(...services: readonly Service[]) {
  return sketchRendering(
    services.flatMap(({ parts }) => parts),
    services.map(({ group }) => group),
  )
}

test('while the votes change, both the old and the new majority must hold', () => {
  const old = lab(voters({ a: 1, b: 1, c: 1 }, 'old'))
  const found = expectRefusals(old, lab(voters({ a: 3, b: 1, c: 1 }, 'new')))
  // Without host a, two of the old three votes are enough, but two of the new five are not.
  assert.equal(
    found.map(({ why }) => why),
    ['changing vote on a reduces vote from 5 to 2 of 5 votes (needs 3)'],
  )
})

test('a group keeps its old votes and minimum until it changes itself', () => {
  const nets = (text: string) => vpn('x', { a: text, b: 'x', c: 'x' })
  const old = lab(nets('old'), voters({ a: 2, b: 2, c: 3 }, 'old'))
  const step = expectRollout(old, lab(nets('new'), voters({ a: 1, b: 1, c: 1 }, 'new'))).waves[0]?.[0]
  const vote = { group: 'vote', kind: 'quorum', before: 7, during: 5, needs: 4, margin: 0 }
  assert.equal(step?.groups[0], vote)
  const pool = (minimum: number, text: string) => {
    const { parts, group } = vpn('x', { a: text, b: text })
    return sketchRendering(parts, [{ ...group, minimum }])
  }
  assert.match(expectRefusals(pool(2, 'old'), pool(1, 'new'))[0]?.why ?? '', 'from 2 to 1 of 2 members (needs 2)')
})

test("a service's lower minimum applies at once, and a higher one after the run", () => {
  const side = (minimum: number, files: string, member: object = {}) => {
    const parts = ['a', 'b'].map((host) => ({ host, part: 'dns', files, effect: { interrupts: [`dns@${host}`] } }))
    return sketchRendering(parts, [
      { id: 'dns', minimum, members: parts.map(({ host }) => ({ id: `dns@${host}`, ...member })) },
    ])
  }
  const probed = { endpoint: { address: '192.0.2.1', port: 53, nodes: [] } }
  for (const member of [{}, probed]) {
    assert.is(expectRollout(side(1, 'old', member), side(2, 'new', member)).waves.length, 2)
    assert.is(expectRollout(side(2, 'old', member), side(1, 'new', member)).waves.length, 2)
    assert.match(expectRefusals(side(2, 'old', member), side(2, 'new', member))[0]?.why ?? '', '(needs 2)')
  }
})

test('a group that never had a member does not keep what it needs', () => {
  const proxy = { host: 'a', part: 'proxy', onRemove: { interrupts: ['unit:proxy@a'] } }
  const router = { id: 'router', minimum: 1, members: [{ id: 'router@a', needs: [['unit:proxy@a']] }] }
  const rest = { host: 'a', part: 'motd' }
  const rollout = expectRollout(sketchRendering([proxy, rest], [router]), sketchRendering([rest]))
  assert.equal(rolloutShape(rollout), [['proxy@a']])
})

test('a shrinking pool uses its new minimum from the step that removes a member', () => {
  const side = (...hosts: string[]) => vpn('x', Object.fromEntries(hosts.map((host) => [host, 'x'])))
  const [two, one] = [side('a', 'b'), side('a')]
  const pool = ({ parts, group }: typeof two, minimum: number) => sketchRendering(parts, [{ ...group, minimum }])
  assert.equal(rolloutShape(expectRollout(pool(two, 2), pool(one, 1))), [['x@b']])
})

test('a member that leaves in two steps stops counting after the first', () => {
  const parts = ['vote', 'vote.unit']
  const old = lab(voters({ a: 1, b: 1, c: 1, d: 1 }, 'text', parts))
  const steps = expectRollout(old, lab(voters({ a: 1, b: 1, c: 1 }, 'text', parts))).waves.flat()
  assert.equal(
    steps.map(({ groups }) => groups.map(({ before, during }) => [before, during])),
    [[[4, 3]], [[3, 3]]],
  )
})

test('a new member does not count until its group is complete', () => {
  const next = lab(vpn('x', { a: 'new', b: 'x', c: 'x' }))
  const rollout = expectRollout(lab(vpn('x', { a: 'old', b: 'x' })), next)
  assert.equal(rolloutShape(rollout), [['x@c'], ['x@a']])
  const numbers = rollout.waves.flat().map(({ groups }) => groups.map(({ before, during }) => [before, during]))
  assert.equal(numbers, [[[2, 2]], [[2, 1]]])
})

test('a member that joined earlier in the rollout is interrupted like any other', () => {
  const serve = (...hosts: string[]) => {
    const members = hosts.map((host) => ({ id: `serve@${host}`, needs: [[`net:x@${host}`]] }))
    const parts = hosts.map((host): PartSketch => ({ host, part: 'serve', layer: 1 }))
    return { parts, group: { id: 'serve', minimum: 0, members } }
  }
  const old = lab(vpn('x', { a: 'x', b: 'old' }), serve('a'))
  const rollout = expectRollout(old, lab(vpn('x', { a: 'x', b: 'new' }), serve('a', 'b')))
  assert.equal(rolloutShape(rollout), [['serve@b'], ['x@b']])
  assert.ok(rollout.waves[1]?.[0]?.interrupts.includes('serve@b'))
})

test('a step that interrupts one of two alternative networks is gated by the other', () => {
  const { parts, group } = voters({ a: 1, b: 1, c: 1 }, 'text')
  const members = group.members.map((member) => ({ ...member, needs: [either(member.id)] }))
  const side = (text: string) =>
    lab(vpn('x', { a: text, b: 'x', c: 'x' }), vpn('y', { a: 'y', b: 'y', c: 'y' }), {
      parts,
      group: { ...group, members },
    })
  assert.equal(expectRollout(side('old'), side('new')).waves[0]?.[0]?.gate, ['vote', 'x', 'y'])
})

function either(id: string): readonly string[] {
  const host = id.split('@')[1] ?? ''
  return [`net:x@${host}`, `net:y@${host}`]
}

test('two parts of one member can share a wave, and a dependent part comes after both', () => {
  const carrier = ['base', 'base.unit'].map((part): PartSketch => ({ host: 'a', part, layer: 2 }))
  const after = sketchRendering(
    [...carrier, { host: 'a', part: 'user', layer: 1 }],
    [
      { id: 'base', minimum: 0, members: [{ id: 'base@a', provides: ['net:x@a'] }] },
      { id: 'user', minimum: 0, members: [{ id: 'user@a', needs: [['net:x@a']] }] },
    ],
  )
  assert.equal(rolloutShape(expectRollout(sketchRendering([]), after)), [['base@a', 'base.unit@a'], ['user@a']])
})

test('a step that has failed before runs late, but not after a step that relies on its layer', () => {
  const layers = { open: 0, app: 1, sshd: 5, nic: 7, cluster: 8, revoke: 9 } as const
  const render = (files: string) =>
    sketchRendering(Object.entries(layers).map(([part, layer]) => ({ host: 'a', part, layer, files })))
  const orderAfter = (failed: string) =>
    rolloutShape(expectRollout(render('old'), render('new'), { failedParts: [failed] }))
      .flat()
      .join(' ')
      .replaceAll('@a', '')
  assert.is(orderAfter('app'), 'open sshd nic cluster app revoke')
  assert.is(orderAfter('open'), 'open app sshd nic cluster revoke')
  assert.is(orderAfter('nic'), 'open app sshd nic cluster revoke')
})

test('a third voter is added before either of two voters is interrupted, whatever the layers', () => {
  const old = lab(vpn('x', { a: 'old', b: 'old' }), voters({ a: 1, b: 1 }, 'text'))
  const next = lab(vpn('x', { a: 'new', b: 'new', c: 'new' }), voters({ a: 1, b: 1, c: 1 }, 'text'))
  assert.equal(rolloutShape(expectRollout(old, next)), [['x@c'], ['vote@c'], ['x@a'], ['x@b']])
})

test('a part is removed only after the part that needed it has changed, even if that change is deferred', () => {
  const user = (files: string, needs: readonly (readonly string[])[]) => ({
    parts: [{ host: 'a', part: 'user', layer: 2, files, effect: { interrupts: ['vote@a'] } } as const],
    group: { id: 'user', minimum: 0, members: [{ id: 'user@a', needs }] },
  })
  const bridge = {
    parts: [{ host: 'a', part: 'bridge', layer: 1 } as const],
    group: { id: 'bridge', minimum: 0, members: [{ id: 'bridge@a', provides: ['bridge:old@a'] }] },
  }
  const old = lab(
    vpn('x', { a: 'text', b: 'text' }),
    voters({ a: 1, b: 1 }, 'text'),
    user('old', [['bridge:old@a']]),
    bridge,
  )
  const next = lab(vpn('x', { a: 'text', b: 'text', c: 'text' }), voters({ a: 1, b: 1, c: 1 }, 'text'), user('new', []))
  assert.equal(rolloutShape(expectRollout(old, next)), [['x@c'], ['vote@c'], ['user@a'], ['bridge@a']])
})

test('the firewall opens before all other steps, and closes after them', () => {
  const wall = (text: string) =>
    ['a', 'b'].flatMap((host): PartSketch[] => [
      { host, part: 'wall.open', layer: 0, files: text },
      { host, part: 'wall.shut', layer: 9, files: text },
    ])
  const side = (text: string, hosts: Readonly<Record<string, number>>) => {
    const services = [
      vpn('x', Object.fromEntries(Object.keys(hosts).map((host) => [host, text]))),
      voters(hosts, 'text'),
    ]
    return sketchRendering(
      [...wall(text), ...services.flatMap(({ parts }) => parts)],
      services.map(({ group }) => group),
    )
  }
  const waves = rolloutShape(expectRollout(side('old', { a: 1, b: 1 }), side('new', { a: 1, b: 1, c: 1 })))
  assert.equal(waves.slice(0, 1), [['wall.open@a', 'wall.open@b']])
  assert.equal(waves.slice(1, -2), [['x@c'], ['vote@c'], ['x@a'], ['x@b']])
  assert.equal(waves.slice(-2), [['wall.shut@a'], ['wall.shut@b']])
})

test('a lost host is not counted as a further possible failure', () => {
  const side = (text: string) => {
    const hosts = ['a', 'b', 'c']
    const parts = hosts.map((host): PartSketch => {
      const effect = { interrupts: [`serve@${host}`] }
      return { host, part: 'serve', files: host === 'a' ? text : 'text', effect }
    })
    const members = hosts.map((host) => ({ id: `serve@${host}`, needs: [['net:x@b', 'net:x@c']] }))
    return sketchRendering(parts, [{ id: 'serve', minimum: 0, members }])
  }
  // Only b can still fail, because a is already down and c is lost.
  assert.is(expectRollout(side('old'), side('new'), { lost: ['c'] }).waves[0]?.[0]?.groups[0]?.margin, 1)
})

test.run()
