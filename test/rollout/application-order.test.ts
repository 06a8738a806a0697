/** Where the steps of applications go in a rollout and in its rollback. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { estimateRolloutSeconds } from '../../scripts/lib/rollout/duration.ts'
import type { Rollout } from '../../scripts/lib/rollout/rollout.ts'
import type { CustomItem } from '../deployment/labs/custom-items.ts'
import { listActions, listWaves, planSketches, planSketchRollback, type LabSketch } from './application-labs.ts'

const two = { apps: { blog: {}, wiki: {} } }

test('the shared part comes before the applications and goes after them, each in a wave of its own', () => {
  const added = ['apps@n1', 'apps.blog@n1', 'apps.wiki@n1']
  const removed = ['apps.blog@n1', 'apps.wiki@n1', 'apps@n1']
  assert.equal(listWaves(planSketches({}, two)), added)
  assert.equal(listWaves(planSketchRollback({}, two)), removed)
  assert.equal(listWaves(planSketches(two, {})), removed)
  assert.equal(listWaves(planSketchRollback(two, {})), added)
})

test('a removal stops the project, but the rollback of a first deployment repeats its action', () => {
  const wiki = { apps: { wiki: {} } }
  assert.equal(listActions(planSketches(wiki, {})), ['quorate-app down wiki wiki'])
  assert.equal(listActions(planSketchRollback({}, wiki)), ['quorate-app up wiki'])
  assert.equal(listActions(planSketchRollback(wiki, {})), ['quorate-app up wiki'])
})

test('removing one file keeps the application running', () => {
  const withFile = { apps: { wiki: { files: { 'notes.txt': 'text\n' } } } }
  assert.equal(listActions(planSketches(withFile, { apps: { wiki: {} } })), ['quorate-app up wiki'])
})

test('an application on several hosts changes on one of them first', () => {
  const hosts = ['n1', 'n2', 'n3']
  const [old, next] = [{ apps: { wiki: { hosts } } }, { apps: { wiki: { hosts, web: { image: 'example/web:2.0' } } } }]
  const rollout = planSketches(old, next)
  assert.equal(listWaves(rollout), ['apps.wiki@n1', 'apps.wiki@n2 apps.wiki@n3'])
  assert.match(rollout.waves[0]![0]!.because.join(), 'if it fails there, n2, n3 are left unchanged')
  assert.equal(listWaves(planSketches(old, next, { last: ['n1'] }))[0], 'apps.wiki@n2')
})

/** The parts that change on n1, in order, without the shared one. */
function listOrder(rollout: Rollout): string {
  const parts = listWaves(rollout).map((wave) => wave.replaceAll(/apps\.|custom\.|@n1/g, ''))
  return parts.filter((part) => part !== 'apps').join(' < ')
}

const order = (from: LabSketch, to: LabSketch) => listOrder(planSketches(from, to))
const proxy = { web: { networks: ['edge'] }, compose: { networks: { edge: { name: 'edge' } } } }
const behindProxy = { web: { networks: ['edge'] }, compose: { networks: { edge: { external: true } } } }
const onPort = (port: number) => ({ web: { ports: [`${port}:80`] } })
const item = (path: string, more: object = {}) => ({ files: { [path]: 'text\n' }, ...more })

test('a network is defined before its users, and removed after them', () => {
  for (const [definer, user] of [
    ['a', 'z'],
    ['z', 'a'],
  ] as const) {
    const both = { apps: { [definer]: proxy, [user]: behindProxy } }
    const unconnected = { apps: { [definer]: {}, [user]: {} } }
    for (const without of [{}, unconnected]) {
      assert.is(order(without, both), `${definer} < ${user}`)
      assert.is(order(both, without), `${user} < ${definer}`)
      assert.is(listOrder(planSketchRollback(without, both)), `${user} < ${definer}`)
    }
  }
})

test('a volume is defined before the application that has it as external', () => {
  const mounts = { volumes: ['media:/media'] }
  const owner = { web: mounts, compose: { volumes: { media: { name: 'media' } } } }
  const reader = { web: mounts, compose: { volumes: { media: { external: true } } } }
  assert.is(order({}, { apps: { a: reader, z: owner } }), 'z < a')
})

for (const [resource, holder, released] of [
  ['port', onPort(8080), onPort(8081)],
  ['container name', { web: { container_name: 'front' } }, { web: { container_name: 'back' } }],
  ['folder', { path: '/srv/site' }, { path: '/srv/old' }],
] as const) {
  test(`an application gives up its ${resource} before another takes it, also in the rollback`, () => {
    const [old, next] = [{ apps: { z: holder } }, { apps: { a: holder, z: released } }]
    assert.is(order(old, next), 'z < a')
    assert.is(listOrder(planSketchRollback(old, next)), 'a < z')
    assert.is(order(old, { apps: { a: holder } }), 'z < a')
  })
}

test('a new proxy displaces the container whose port it takes, if that joins its network', () => {
  const old = { apps: { wiki: onPort(80) } }
  const next = { apps: { wiki: behindProxy, proxy: { ...proxy, web: { ...proxy.web, ...onPort(80).web } } } }
  const toCommands = (...all: readonly string[]) => all.map((words) => `quorate-app ${words}`)
  const first = toCommands('pause wiki web', 'up proxy', 'resume wiki')
  const second = toCommands('pause proxy web', 'up wiki', 'resume proxy')
  assert.equal(listActions(planSketches(old, next)), [...first, ...second])
  assert.equal(listActions(planSketchRollback(old, next, 1)), first)
  assert.equal(listActions(planSketches(next, old)), ['quorate-app down proxy proxy', 'quorate-app up wiki'])
})

test('a rename that keeps the project starts the new part first, although that takes the port', () => {
  for (const [from, to] of [
    ['a', 'z'],
    ['z', 'a'],
  ] as const) {
    const kept = { ...onPort(8080), project: from, path: `/opt/${from}` }
    const [old, next] = [{ apps: { [from]: onPort(8080) } }, { apps: { [to]: kept } }]
    assert.equal(listActions(planSketches(old, next)), [`quorate-app up ${to}`, `quorate-app down ${from} ${from}`])
    for (const confirmed of [1, 2])
      assert.equal(listActions(planSketchRollback(old, next, confirmed)), [
        `quorate-app up ${from}`,
        `quorate-app up ${to}`,
      ])
  }
})

test('an application starts after the items of its host in any layer, and stops before they go', () => {
  const lab = { apps: { a: {} }, items: { share: item('/etc/systemd/system/srv.mount') } }
  assert.equal(listWaves(planSketches({}, lab)), ['custom.share@n1', 'apps@n1', 'apps.a@n1'])
  assert.is(order(lab, {}), 'a < share')
  assert.is(order(lab, { apps: { a: { web: { command: 'local' } } } }), 'a < share')
  assert.is(order({ items: lab.items }, { apps: { a: onPort(80) } }), 'share < a')
})

test('an item that restarts Docker waits until the host has it, unless it installs Docker itself', () => {
  const settings = item('/etc/docker/daemon.json', { onChange: [{ unit: 'docker.service', do: 'restart' }] })
  const plan = (docker: CustomItem) => listWaves(planSketches({}, { apps: { a: {} }, items: { docker } }))
  assert.equal(plan(settings), ['apps@n1', 'custom.docker@n1', 'apps.a@n1'])
  assert.equal(plan({ ...settings, packages: ['docker.io'] }), ['custom.docker@n1', 'apps@n1', 'apps.a@n1'])
})

for (const [how, user] of Object.entries({
  'runs a command in it': item('/etc/job', {
    onChange: [{ run: ['sh', '-c', 'cd /opt/wiki && docker compose exec web seed'] }],
  }),
  'names its container': item('/etc/job', { onChange: [{ run: ['docker', 'exec', 'wiki-web-1', 'seed'] }] }),
  'probes its port': item('/etc/job', { probe: [{ title: 'answers', run: ['curl', 'http://localhost:8080/'] }] }),
})) {
  test(`an item that ${how} follows the application, and goes before it`, () => {
    const lab = { apps: { wiki: onPort(8080) }, items: { job: { ...user, layer: 'monitoring' } } }
    assert.is(order({}, lab), 'wiki < job')
    assert.is(order(lab, {}), 'job < wiki')
  })
}

test('a proxy on another host gets its backend after the application works, and drops it first', () => {
  const backends = { wiki: { network: 'public', port: 8080, servers: { n1: {} } } }
  const frontends = { web: { listen: [{ network: 'public', port: 80 }], backend: 'wiki' } }
  const lab = {
    apps: { wiki: onPort(8080) },
    files: { 'services/haproxy.yaml': JSON.stringify({ hosts: ['n2'], frontends, backends }) },
  }
  assert.is(order({}, lab), 'wiki < haproxy@n2')
  assert.is(listOrder(planSketchRollback({}, lab)), 'haproxy@n2 < wiki')
})

test('an application follows a name server on another host, unless it is the name server', () => {
  const dnsmasq = { 'services/dnsmasq.yaml': 'network: public\nservers: { n2: {} }\n' }
  assert.match(order({}, { apps: { wiki: {} }, files: dnsmasq }), /dnsmasq@n2.* < wiki$/)
  const resolver = { 'services/resolver.yaml': 'hosts: [n1]\nservers: [192.0.2.11, 9.9.9.9]\n' }
  assert.is(order({}, { apps: { dns: { web: { ports: ['53:53/udp'] } } }, files: resolver }), 'dns < resolver')
  assert.is(order({}, { apps: { wiki: {} }, files: resolver }), 'resolver < wiki')
})

test('an application that moves runs on both hosts for a moment, unless they may share its data', () => {
  const move = (web: object) => order({ apps: { a: { web } } }, { apps: { a: { web, hosts: ['n2'] } } })
  assert.match(move({ volumes: ['./data:/data'] }), /a@n2 < a$/)
  assert.match(move({ volumes: ['/mnt/share:/data'] }), /^(?:apps@n2 )?a\b.* < (?:apps )?a@n2/)
})

test('an application that has failed before goes after the others', () => {
  assert.is(listOrder(planSketches({}, two, { failedParts: ['apps.blog'] })), 'wiki < blog')
})

test('the estimate has the soak, and not the time limit', () => {
  const estimate = (wiki: object) =>
    estimateRolloutSeconds(planSketches(two, { apps: { ...two.apps, wiki: { web: wiki } } }))
  assert.is(estimate({ command: 'serve' }), 13)
  assert.is(estimate({ image: 'example/web:2.0' }), 63)
})

test.run()
