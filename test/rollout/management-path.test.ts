import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { formatSshEndpoints } from '../../scripts/lib/bundle/ssh-route.ts'
import type { LabRendering, SshRoute } from '../../scripts/lib/bundle/rendering.ts'
import { findHostsRunningThisProcess } from '../../scripts/lib/rollout/planner-options.ts'
import type { Rollout, Step } from '../../scripts/lib/rollout/rollout.ts'
import { expectRefusals, expectRollout, rolloutShape, threeNodeRendering } from './lab.ts'
import { sketchRendering, type PartSketch } from './sketch.ts'

const address = (host: string) => `192.0.2.${host.charCodeAt(host.length - 1)}`

/** Gives every host an SSH route with one address on its public network, unless `ways` overrides it. */
function reached(side: LabRendering, ways: Readonly<Record<string, Partial<SshRoute>>> = {}): LabRendering {
  const hosts = Object.entries(side.hosts).map(([host, bundle]) => {
    const carriers = [{ net: `net:public@${host}`, interface: 'vmbr0' }]
    return [host, { ...bundle, way: { ...bundle.way, addresses: [address(host)], carriers, ...ways[host] } }] as const
  })
  return { ...side, hosts: Object.fromEntries(hosts) }
}

const touched = (rollout: Rollout) =>
  rollout.waves.flat().flatMap(({ part, ways }) => ways.map(({ host }) => `${part}@${host}`))
const wayOf = (step: Step | undefined) => {
  const [way] = step?.ways ?? []
  return way === undefined
    ? null
    : {
        keeps: formatSshEndpoints(way.keeps),
        opens: formatSshEndpoints(way.opens),
        closes: formatSshEndpoints(way.closes),
      }
}

test('a step affects SSH access if it interrupts the interface that the route uses', () => {
  const next = threeNodeRendering({ interfaces: 'new', 'tinc.cluster': 'new', keepalived: 'new' })
  const rollout = expectRollout(reached(threeNodeRendering()), reached(next), { last: ['pve1'] })
  assert.equal(touched(rollout), ['interfaces@pve2', 'interfaces@pve3', 'interfaces@pve1'])
  const [way] = rollout.waves.flat().at(-1)?.ways ?? []
  assert.equal(way?.carriers, [{ net: 'net:public@pve1', interface: 'vmbr0' }])
})

const access = (hosts: readonly string[], files: string, layer: PartSketch['layer'] = 5) =>
  sketchRendering(hosts.map((host): PartSketch => ({ host, part: 'sshd', layer, files })))

test('a step in a layer that controls access affects SSH access, even if it interrupts nothing', () => {
  const step = (layer: PartSketch['layer']) =>
    expectRollout(reached(access(['a'], 'old', layer)), reached(access(['a'], 'new', layer)))
  assert.equal(touched(step(5)), ['sshd@a'])
  assert.equal(touched(step(7)), ['sshd@a'])
  assert.equal(touched(step(9)), ['sshd@a'])
  assert.equal(touched(step(4)), [])
})

test('a step in any layer affects SSH access if it interrupts the management network', () => {
  const side = (files: string, interrupts: string) =>
    reached(sketchRendering([{ host: 'a', part: 'tuning', layer: 1, files, effect: { interrupts: [interrupts] } }]))
  const through = (id: string) => touched(expectRollout(side('old', id), side('new', id)))
  assert.equal(through('net:public@a'), ['tuning@a'])
  assert.equal(through('net:cluster@a'), [])
})

test('a change that affects SSH access goes to one host first, and the other hosts wait for it', () => {
  const hosts = ['a', 'b', 'c', 'd']
  const [before, after] = [access(hosts, 'old'), access(hosts, 'new')]
  const rollout = expectRollout(reached(before), reached(after), { last: ['a'] })
  assert.equal(rolloutShape(rollout), [['sshd@b'], ['sshd@c', 'sshd@d', 'sshd@a']])
  assert.equal(rollout.waves[0]?.[0]?.because, [
    'the sshd change goes to b first; if that breaks SSH access, c, d, a are left unchanged',
  ])
  // Without SSH routes, there is no access to protect.
  assert.is(expectRollout(before, after).waves.length, 1)
  const motd = (files: string) => reached(access(hosts, files, 1))
  assert.is(expectRollout(motd('old'), motd('new')).waves.length, 1)
})

test('a new SSH address must answer after the last step that affects access, and an old one may close with the first', () => {
  const both = { b: { addresses: ['192.0.2.1', '192.0.2.2'] } }
  const one = { b: { addresses: ['192.0.2.1'] } }
  const side = (files: string) =>
    sketchRendering([
      { host: 'b', part: 'sshd', layer: 5, files },
      { host: 'b', part: 'interfaces', layer: 7, files },
    ])
  const there = expectRollout(reached(side('old'), one), reached(side('new'), both)).waves.flat()
  assert.equal(there.map(wayOf), [
    { keeps: '192.0.2.1 port 22', opens: '', closes: '' },
    { keeps: '192.0.2.1 port 22', opens: '192.0.2.2 port 22', closes: '' },
  ])
  const back = expectRollout(reached(side('old'), both), reached(side('new'), one)).waves.flat()
  const closing = { keeps: '192.0.2.1 port 22', opens: '', closes: '192.0.2.2 port 22' }
  assert.equal(back.map(wayOf), [closing, closing])
})

test("replacing a host's only SSH endpoint in one commit is refused, unless it is accepted for that host", () => {
  const sides = [
    reached(access(['b', 'c'], 'old')),
    reached(access(['b', 'c'], 'new'), { b: { port: 2222 }, c: { port: 2222, otherPorts: [22] } }),
  ] as const
  const refused = expectRefusals(...sides)
  assert.equal(
    refused.map(({ host, group }) => [host, group]),
    [['b', 'way@b']],
  )
  assert.match(refused[0]?.why ?? '', 'only 192.0.2.98 port 2222')
  assert.equal(expectRefusals(...sides, { acceptOutage: ['way@c', 'b'] }), refused)
  const accepted = expectRollout(...sides, { acceptOutage: ['way@b'] })
  assert.equal(wayOf(accepted.waves[0]?.[0]), {
    keeps: '',
    opens: '192.0.2.98 port 2222',
    closes: '192.0.2.98 port 22',
  })
})

test('changing the login user is refused only if a step affects SSH access', () => {
  const admin = { b: { user: 'admin' } }
  assert.is(expectRefusals(reached(access(['b'], 'old')), reached(access(['b'], 'new'), admin)).length, 1)
  assert.is(expectRollout(reached(access(['b'], 'old')), reached(access(['b'], 'old'), admin)).waves.length, 0)
})

test('a new host is reached at the SSH route that the lab gives it', () => {
  const [step] = expectRollout(sketchRendering([]), reached(access(['b'], 'new'))).waves.flat()
  assert.equal(wayOf(step), { keeps: '192.0.2.98 port 22', opens: '', closes: '' })
})

test("if a manifest lists no carriers, the step's layer decides whether it affects SSH access", () => {
  const side = (files: string) => {
    const whole = reached(threeNodeRendering({ interfaces: files }))
    const hosts = Object.entries(whole.hosts).map(([host, { way, ...bundle }]) => {
      const { carriers: _, ...rest } = way
      return [host, { ...bundle, way: rest }] as const
    })
    return { ...whole, hosts: Object.fromEntries(hosts) }
  }
  assert.is(touched(expectRollout(side('old'), side('new'))).length, 3)
})

test("the host that runs quorate is recognized by its name or addresses, and a guest's node counts too", () => {
  const lab = reached(access(['pve1', 'pve2', 'dns1'], 'x'), {
    dns1: { addresses: ['10.0.1.53'], via: ['pve2', 'pve1'] },
  })
  const own = (hostname: string, ...addresses: readonly string[]) =>
    findHostsRunningThisProcess(lab, { hostname, addresses })
  assert.equal(own('pve1'), ['pve1'])
  assert.equal(own('pve1.example.lab'), ['pve1'])
  assert.equal(own('runner', '127.0.0.1', address('pve2')), ['pve2'])
  assert.equal(own('dns1'), ['dns1', 'pve2'])
  assert.equal(own('runner', '10.0.1.53'), ['dns1', 'pve2'])
  assert.equal(own('pve', '127.0.0.1', '192.0.2.1'), [])
})

test('a jump host does not change in the same wave as the hosts behind it', () => {
  const hosts = ['g', 'h', 'i', 'n']
  const through = Object.fromEntries(['g', 'h', 'i'].map((host) => [host, { via: ['n'] }]))
  const side = (files: string) => reached(access(hosts, files), through)
  const rollout = expectRollout(side('old'), side('new'), { last: ['n'] })
  assert.equal(rolloutShape(rollout), [['sshd@g'], ['sshd@h', 'sshd@i'], ['sshd@n']])
})

test('a step that affects SSH access is never merged with other steps', () => {
  const side = (files: string, interrupts: readonly string[]) =>
    reached(
      sketchRendering([
        { host: 'a', part: 'motd', layer: 1, files },
        { host: 'a', part: 'names', layer: 2, files },
        { host: 'a', part: 'tuning', layer: 1, files, effect: { interrupts } },
      ]),
    )
  const steps = (interrupts: readonly string[]) =>
    rolloutShape(expectRollout(side('old', interrupts), side('new', interrupts)))
  assert.equal(steps([]), [['motd@a', 'names@a', 'tuning@a']])
  assert.equal(steps(['net:public@a']), [['motd@a', 'names@a'], ['tuning@a']])
})

test.run()
