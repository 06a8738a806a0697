/** A step may start if it makes nothing worse. Each test also shows where that exception ends. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { GroupMember } from '../../renderers/renderer.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { sketchRendering, withGuests, type GroupSketch, type PartSketch } from '../rollout/sketch.ts'
import { namedProbe, runGates, type GateScene } from './scripted-gate.ts'

/** Each letter is a host. */
interface Service {
  readonly name?: string
  readonly hosts?: string
  readonly changed?: string
  readonly layer?: 1 | 3
  /** The services that its restart interrupts on the same host. */
  readonly interrupts?: readonly string[]
  readonly group?: Partial<GroupSketch> & { readonly external?: object }
  member?(host: string, isNew: boolean): Partial<GroupMember>
}

function render(services: readonly Service[], isNew: boolean, more: Partial<LabRendering> = {}): LabRendering {
  const parts: PartSketch[] = []
  const groups = services.map((service) => {
    const { name = 'dns', hosts = 'ab', changed = hosts, layer = 3, interrupts = [name] } = service
    const members = hosts.split('').map((host) => {
      const files = isNew && changed.includes(host) ? 'new' : 'old'
      const effect = { acts: [{ run: ['restart'] }], interrupts: interrupts.map((each) => `${each}@${host}`) }
      parts.push({ host, part: name, layer, files, settings: files, effect })
      return { id: `${name}@${host}`, up: [namedProbe(`${name}@${host}`)], ...service.member?.(host, isNew) }
    })
    return { id: name, minimum: 1, members, ...service.group }
  })
  return withGuests(sketchRendering(parts, groups), more)
}

const run = (services: readonly Service[], failing: string, more: Partial<GateScene> = {}) =>
  runGates({
    before: render(services, false),
    after: render(services, true),
    failing: new Set(failing.split(' ')),
    ...more,
  })
const course = async (...scene: Parameters<typeof run>) => (await run(...scene)).course

test('members that are down go first and one at a time, even on a jump host, and the digest stays', async () => {
  const [healthy, degraded] = [await run([{ hosts: 'abcde' }], ''), await run([{ hosts: 'abcde' }], 'dns@d dns@e')]
  assert.match(healthy.course, /^a b\+c/)
  assert.equal([degraded.course, degraded.digest], ['d e a b c', healthy.digest])
  assert.is(await course([{}], 'dns@a', { last: ['a'] }), 'a b')
  assert.is(await course([{}], 'dns@a dns@b'), 'a b')
})

test('a step of another service waits for the repair before it interrupts the healthy member', async () => {
  const agent = { name: 'agent', hosts: 'a', layer: 1, interrupts: ['dns'], group: { minimum: 0 } } as const
  assert.is(await course([{ changed: 'b' }, agent], ''), 'a b')
  assert.is(await course([{ changed: 'b' }, agent], 'dns@b'), 'b a')
})

test('repairs come before all other steps, and the more critical layer first', async () => {
  const services: Service[] = [
    { name: 'agent', hosts: 'c', layer: 1, group: { minimum: 0 } },
    { name: 'app', hosts: 'de', layer: 1 },
    { hosts: 'ab' },
  ]
  assert.is(await course(services, 'app@e dns@b'), 'b e c a d')
})

test('a healthy member is interrupted last, because any other step may repair the one that is down', async () => {
  const services: Service[] = [
    { changed: 'a', layer: 1 },
    { name: 'route', hosts: 'b', group: { minimum: 0 } },
  ]
  const failing = new Set(['dns@b'])
  assert.is(await course(services, '', { failing, onWave: () => failing.clear() }), 'b a')
})

test('a healthy member is interrupted only if its group keeps its minimum', async () => {
  assert.is(await course([{ hosts: 'abc', changed: 'a' }], 'dns@b'), 'a')
  assert.is(await course([{ changed: 'a', interrupts: [] }], 'dns@b'), 'a')

  const { failure } = await run([{ changed: 'a' }], 'dns@b')
  assert.match(failure?.what ?? '', 'dns would drop to 0, below its minimum of 1; dns@b is down')
  assert.match(failure?.next ?? '', /^repair dns@b .* --accept-outage dns$/)
})

test('an accepted outage, or a member that is down, does not excuse another group of the step', async () => {
  const services = [
    { changed: 'a', interrupts: ['dns', 'web'] },
    { name: 'web', changed: '' },
  ]
  assert.is(await course(services, 'dns@a web@b'), 'group-unhealthy')
  assert.is(await course(services, 'dns@b web@b', { acceptOutage: ['dns'] }), 'group-unhealthy')
  assert.is(await course(services, 'dns@b web@b', { acceptOutage: ['dns', 'web'] }), 'a')
})

test('a group that can spare no member allows the repair of one, unless that member has recovered', async () => {
  const tight = { group: { minimum: 2 } }
  assert.is(await course([{ ...tight, changed: 'a' }], 'dns@a'), 'a')
  assert.is(await course([tight], 'dns@a'), 'no-safe-order')
  assert.is(await course([{}], 'dns@a', { lost: ['b'] }), 'a')
  assert.is(await course([{}], '', { lost: ['b'] }), 'no-safe-order')

  const failing = new Set(['dns@a'])
  assert.is(
    await course([{ ...tight, changed: 'a' }], '', { failing, onPlanned: () => failing.clear() }),
    'group-unhealthy',
  )
})

test('a member that goes down during the run stops it, even if the group could spare that member', async () => {
  for (const late of ['dns@c', 'dns@d']) {
    const failing = new Set(['dns@d'])
    const onWave: GateScene['onWave'] = ([step]) => {
      if (step?.id === 2) failing.add(late)
    }
    assert.is(await course([{ hosts: 'abcd' }], '', { failing, onWave }), 'd a group-unhealthy')
  }

  // Here d stays down, and must not excuse c.
  const failing = new Set(['dns@d'])
  const onWave = () => void failing.add('dns@c')
  assert.is(await course([{ hosts: 'abcd', changed: 'ab' }], '', { failing, onWave }), 'a group-unhealthy')
})

test('a member that cannot be asked is unknown, also if it was down before', async () => {
  const services = [{ hosts: 'abc', changed: 'a' }]
  assert.is(await course(services, 'dns@a', { unreachable: ['c'] }), 'group-unhealthy')

  const unreachable: string[] = []
  assert.is(await course(services, 'dns@c', { unreachable, onPlanned: () => unreachable.push('c') }), 'group-unhealthy')
})

test('a service is removed although a member is down', async () => {
  const other = { name: 'web', changed: '' }
  assert.is(await course([{}, other], 'dns@b', { after: render([other], true) }), 'a b')
})

test('a probe that the commit replaces does not decide, but one that stays does', async () => {
  const member = (host: string, isNew: boolean) => ({
    up: [`dns@${host}`, isNew ? 'right' : 'misspelt'].map(namedProbe),
  })
  const { course: repaired } = await run([{ member }], 'misspelt dns@b')
  assert.is(repaired, 'b a')
  assert.is(await course([{ member, changed: 'a' }], 'misspelt dns@b'), 'group-unhealthy')

  const { asked } = await run([{ member, changed: 'a' }], 'misspelt', { apply: false })
  assert.equal([asked.has('misspelt'), asked.has('right')], [true, false], 'a dry run uses only the deployed probes')
})

test('groups that vote, networks, Ceph and storage servers need all their members', async () => {
  const strict: readonly Service[] = [
    { group: { kind: 'quorum', minimum: 2 } },
    { group: { external: { service: 'ceph', title: 'OSD hosts' } } },
    { member: (host) => ({ provides: [`net:vpn@${host}`] }) },
  ]
  const repair = { hosts: 'abc', changed: 'a' }
  assert.is(await course([repair], 'dns@a'), 'a')
  for (const service of strict) assert.is(await course([{ ...repair, ...service }], 'dns@a'), 'group-unhealthy')

  const guestOrder = [{ name: 'a', vmid: 100, tool: 'pct', node: 'pve1', addresses: [], serves: ['nas'] }] as const
  assert.is(await course([repair], 'dns@a', { after: render([repair], true, { guestOrder }) }), 'group-unhealthy')
})

test('a replica that only misses its main server is not down', async () => {
  const member = (host: string) => (host === 'a' ? { up: [{ ...namedProbe('dns@b'), peers: ['b'] }] } : {})
  assert.is(await course([{ member }], 'dns@b'), 'b a')
  assert.is(await course([{ member, changed: 'a' }], 'dns@b'), 'group-unhealthy')
})

test('a proxy that is down waits for the steps that may correct its backend', async () => {
  const member = () => ({ up: [{ ...namedProbe('proxy@a'), peers: ['b'] }] })
  const single = { group: { minimum: 0 } }
  const services: Service[] = [
    { ...single, name: 'proxy', hosts: 'a', layer: 1, member },
    { ...single, hosts: 'b' },
  ]
  assert.is(await course(services, 'proxy@a dns@b'), 'b a')
})

test('a router does not count while the service that it tracks is down', async () => {
  const proxy = {
    name: 'proxy',
    hosts: 'abc',
    changed: 'a',
    member: (host: string) => ({ provides: [`unit:proxy@${host}`] }),
  }
  const router = { name: 'router', changed: '', member: (host: string) => ({ needs: [[`unit:proxy@${host}`]] }) }
  assert.is(await course([proxy, router], 'proxy@c'), 'a')
  assert.match((await run([proxy, router], 'proxy@b')).failure?.what ?? '', 'router would drop to 0')
})

test('routers are down if none is active, but two active ones block the step', async () => {
  const routers = [
    { changed: 'a', group: { agree: [{ title: 'the owner', run: ['owner'], pick: 'yes', across: 'one' }] } },
  ] as const
  assert.is(await course(routers, '', { report: () => 'no' }), 'a')
  assert.is(await course(routers, '', { report: () => 'yes' }), 'group-unhealthy')
})

test.run()
