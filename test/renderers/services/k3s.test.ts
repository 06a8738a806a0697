/**
 * Tests which k3s server initialises the cluster, which settings all servers must share, and which changes would split
 * the cluster.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { k3s } from '../../../renderers/k3s/index.ts'
import type { Json, Lab, RolloutTransition } from '../../../renderers/renderer.ts'
import { withLabValue } from '../with-lab-value.ts'
import { formatWithPlaceholders } from '../../../scripts/lib/bundle/text.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import type { Rollout } from '../../../scripts/lib/rollout/rollout.ts'
import { expectRollout } from '../../rollout/lab.ts'
import { loadTestLab } from '../lab-folder.ts'

const trinity = await loadTestLab('trinity')
const own = (...path: readonly string[]) => ['services', 'k3s', ...path]

/** config.yaml as k3s reads it, by host. */
function configs(lab: Lab): Readonly<Record<string, Record<string, Json>>> {
  const files = Object.entries(k3s.settings(lab)).map(([host, mine]) => {
    const [config] = k3s.parts(host, mine)[0]!.files
    return [host, parse(formatWithPlaceholders(config!.text)) as Record<string, Json>] as const
  })
  return Object.fromEntries(files)
}

test('the first server initializes the cluster, the others join it, and all share the cluster settings', () => {
  const { k1, k2, k3, w1 } = configs(trinity)
  assert.equal(
    [k1, k2, k3].map((config) => config?.['cluster-init']),
    [true, undefined, undefined],
  )
  assert.equal(
    [k1, k2, k3, w1].map((config) => config?.['server']),
    [undefined, 'https://10.8.0.21:6443', 'https://10.8.0.21:6443', 'https://10.8.0.2:6443'],
  )
  for (const key of ['tls-san', 'cluster-cidr', 'service-cidr', 'disable', 'token-file']) {
    assert.ok(k1?.[key] !== undefined, key)
    assert.equal(k1?.[key], k2?.[key])
    assert.equal(k1?.[key], k3?.[key])
  }
  assert.equal(k1?.['tls-san'], ['10.8.0.2'])
})

test('with an external etcd, no server initializes a cluster, and the minimum is one server', () => {
  const outside = withLabValue(trinity, own('datastore'), ['http://10.8.0.11:2379', 'http://10.8.0.12:2379'])
  const { k1, k2 } = configs(outside)
  assert.is(k1?.['datastore-endpoint'], 'http://10.8.0.11:2379,http://10.8.0.12:2379')
  assert.equal([k1?.['cluster-init'], k2?.['server']], [undefined, undefined])
  const [servers] = k3s.groups(k3s.settings(outside))
  assert.equal([servers?.kind, servers?.minimum], ['pool', 1])
})

test('the servers form a quorum, and an agent needs any one of them', () => {
  const [servers, agents] = k3s.groups(k3s.settings(trinity))
  assert.equal([servers?.kind, servers?.minimum], ['quorum', 2])
  assert.equal(agents?.members[0]?.needs, [['net:apps@w1'], ['k3s.server@k1', 'k3s.server@k2', 'k3s.server@k3']])
})

test('a server is healthy only if all servers are ready and no removed server is still listed', () => {
  const probe = k3s.groups(k3s.settings(trinity))[0]?.members[0]?.up[1]
  const isHealthy = (list: string) => new RegExp(probe?.stdout ?? '', 'm').test(list)
  const node = (name: string, state = 'Ready') => `${name}   ${state}   control-plane,etcd,master   5d   v1.30.4+k3s1\n`
  const all = ['k1', 'k2', 'k3'].map((name) => node(name)).join('')
  assert.ok(isHealthy(all))
  assert.ok(isHealthy(`${all}w1   NotReady   <none>   5d   v1.30.4+k3s1\n`), 'an agent')
  assert.not.ok(isHealthy(node('k1') + node('k2')))
  assert.not.ok(isHealthy(node('k1') + node('k2') + node('k3', 'NotReady')))
  assert.not.ok(isHealthy(all + node('k4', 'NotReady')))
})

const transitionOf = (before: Lab, after: Lab): RolloutTransition =>
  k3s.transition(k3s.settings(before), k3s.settings(after))
const two = withLabValue(trinity, own('servers'), ['k2', 'k3'])

const refused: readonly (readonly [what: string, before: Lab, after: Lab, RegExp])[] = [
  [
    'the pod range changes',
    trinity,
    withLabValue(trinity, own('pods'), '10.50.0.0/16'),
    /cannot migrate an existing cluster/,
  ],
  ['a new server is listed first', two, trinity, /k1 is new and listed as the first server/],
  ['one server replaces another', two, withLabValue(two, own('servers'), ['k2', 'k1']), /still counts k3/],
  [
    'a server changes its address',
    trinity,
    withLabValue(trinity, ['hosts', 'k2', 'addresses', 'apps', 'addresses', 0, 'ip'], '10.8.0.77'),
    /address of the server k2 changes/,
  ],
  [
    'the only server changes its address',
    withLabValue(trinity, own('servers'), ['k1']),
    withLabValue(
      withLabValue(trinity, own('servers'), ['k1']),
      ['hosts', 'k1', 'addresses', 'apps', 'addresses', 0, 'ip'],
      '10.8.0.77',
    ),
    /address changes for k1$/,
  ],
]

for (const [what, before, after, why] of refused) {
  test(`refused with a manual procedure: ${what}`, () => {
    const transition = transitionOf(before, after)
    if (transition.kind !== 'refuse') throw new Error(transition.kind)
    assert.match(transition.why, why)
    assert.match(transition.manual, /quorate deploy/)
  })
}

test('a new server can join if it is listed last', () => {
  assert.is(transitionOf(two, withLabValue(two, own('servers'), ['k2', 'k3', 'k1'])).kind, 'rolling')
})

test('with an external datastore, servers can be added and can change address freely', () => {
  const elsewhere = (lab: Lab) => withLabValue(lab, own('datastore'), ['http://10.8.0.11:2379'])
  const moved = withLabValue(trinity, ['hosts', 'k2', 'addresses', 'apps', 'addresses', 0, 'ip'], '10.8.0.77')
  assert.is(transitionOf(elsewhere(trinity), elsewhere(moved)).kind, 'rolling')
  assert.is(transitionOf(elsewhere(two), elsewhere(trinity)).kind, 'rolling')
})

test('changing the token is refused, but setting the first one is not', () => {
  const [all, token] = [k3s.settings(trinity), new Set(['k3s.token'])]
  assert.is(k3s.transition(all, all, token).kind, 'refuse')
  assert.is(k3s.transition({}, all, token).kind, 'rolling')
})

/** The hosts on which each wave starts or restarts k3s. */
const hostsByWave = (waves: Rollout['waves']) =>
  waves
    .map((wave) => wave.flatMap(({ writes }) => writes.filter(({ acts }) => acts.some((act) => 'unit' in act))))
    .filter((writes) => writes.length > 0)
    .map((writes) => writes.map(({ host }) => host))

const rendered = (lab: Lab) => renderLab(lab, [k3s], {}).rendering
const sharedToken = withLabValue(trinity, own('agentToken'), undefined)

/** The secret in each file of a host. */
function secretsOn(lab: Lab, host: string): readonly string[] {
  return rendered(lab).hosts[host]!.parts.flatMap(({ files }) =>
    files.flatMap(({ path, secrets }) => Object.keys(secrets).map((id) => `${path} ${id}`)),
  )
}

test('agents get only the agent token, and every server accepts it', () => {
  assert.equal(secretsOn(trinity, 'w1'), ['/etc/rancher/k3s/token k3s.agent-token'])
  for (const host of ['k1', 'k2', 'k3']) {
    assert.equal(secretsOn(trinity, host).toSorted(), [
      '/etc/rancher/k3s/agent-token k3s.agent-token',
      '/etc/rancher/k3s/token k3s.token',
    ])
    assert.is(configs(trinity)[host]?.['agent-token-file'], '/etc/rancher/k3s/agent-token')
  }
  assert.equal(Object.keys(rendered(sharedToken).secrets), ['k3s.token'])
})

test('a new agent token reaches the servers one at a time, after their start hook and before the agents', () => {
  const { waves } = expectRollout(rendered(sharedToken), rendered(trinity), {}, [k3s])
  assert.equal(hostsByWave(waves), [['k1'], ['k2'], ['k3'], ['w1']])
  const paths = waves.flat().flatMap(({ writes }) => writes.flatMap(({ changes }) => changes.map(({ path }) => path)))
  const lastHook = paths.lastIndexOf('/etc/systemd/system/k3s.service.d/quorate-passwd.conf')
  assert.ok(lastHook >= 2 && lastHook < paths.indexOf('/etc/rancher/k3s/agent-token'))
})

test('the start hook stays when the agent token is removed', () => {
  const changes = listRenderedFileChanges(rendered(trinity), rendered(sharedToken))
  assert.equal(
    changes.filter(({ path }) => path.endsWith('quorate-passwd.conf')).map(({ stays }) => stays),
    [true, true, true],
  )
})

test('a reinstalled first server waits for its old node to be deleted, and then gets its start hook first', () => {
  const after = rendered(trinity)
  const { k1: _reinstalled, ...hosts } = after.hosts
  const waiting = expectRollout({ ...after, hosts }, after, {}, [k3s])
  assert.equal(waiting.waves, [])
  assert.match(waiting.byHand?.[0]?.manual ?? '', 'on k2: k3s kubectl delete node k1')
  const { waves } = expectRollout({ ...after, hosts }, after, { completedManualServices: ['k3s'] }, [k3s])
  assert.equal(hostsByWave(waves), [['k1']])
  const paths = waves.flat().flatMap(({ writes }) => writes.flatMap(({ changes }) => changes.map(({ path }) => path)))
  assert.ok(
    paths.slice(0, paths.indexOf('/etc/rancher/k3s/config.yaml')).includes('/etc/rancher/k3s/quorate-rejoin.sh'),
  )
})

test('a first server that is declared lost, or uses an external datastore, needs no manual step', () => {
  const { k1: _lost, ...others } = k3s.settings(trinity)
  assert.is(k3s.transition(others, others).kind, 'rolling')
  const all = k3s.settings(withLabValue(trinity, own('datastore'), ['http://10.8.0.11:2379']))
  const { k1: _reinstalled, ...rest } = all
  assert.is(k3s.transition(rest, all).kind, 'rolling')
})

test('a new cluster starts the first server, then the other servers in parallel, then the agents', () => {
  const lab = withLabValue(trinity, own('servers'), ['k3', 'k1', 'k2'])
  const { waves } = expectRollout(rendered({ ...lab, services: {} }), rendered(lab), {}, [k3s])
  assert.equal(
    hostsByWave(waves),
    // k3s makes a server wait while another one joins its etcd (pkg/etcd/etcd.go, ErrTooManyLearners).
    [['k3'], ['k1', 'k2'], ['w1']],
  )
})

test('flows connect the hosts and the pods, and open the etcd ports only for an embedded etcd', () => {
  const flowsOf = (lab: Lab) =>
    k3s.flows!(lab).map(({ title, to, traffic }) => [title, to.join(), JSON.stringify(traffic).match(/\d+/g)?.join()])
  const members = ['k3s', 'k1,k2,k3,w1', '6443,10250,8472']
  const pods = ['k3s pods', 'k1,k2,k3,w1', '6443,10250']
  assert.equal(flowsOf(trinity), [members, pods, ['k3s etcd', 'k1,k2,k3', '2379,2380']])
  assert.equal(flowsOf(withLabValue(trinity, own('datastore'), ['http://10.0.1.41:2379'])), [members, pods])
})

const inLan = (lab: Lab, host: string): Lab =>
  withLabValue(lab, ['hosts', host, 'addresses', 'outside'], {
    ...lab.hosts[host]!.addresses['apps']!,
    network: 'outside',
    addresses: [],
    byDhcp: true,
  })

test('flannel gets the interface of the k3s network, unless the default route is there or the lab names one', () => {
  const partsOf = (lab: Lab) => k3s.parts('w1', k3s.settings(lab)['w1']!).map(({ id }) => id)
  assert.equal(partsOf(trinity), ['k3s.agent'])
  assert.equal(partsOf(inLan(trinity, 'w1')), ['k3s.agent', 'k3s.flannel'])
  assert.equal(partsOf(withLabValue(inLan(trinity, 'w1'), own('podInterface'), 'eth1')), ['k3s.agent'])

  const onNodes = withLabValue(trinity, own('servers'), ['s1'])
  assert.is(configs(onNodes)['s1']?.['flannel-iface'], trinity.networks['apps']?.bridge)
})

test('only the members whose interface changes restart, after their start hook, and the plan says what pods notice', () => {
  const { waves } = expectRollout(rendered(trinity), rendered(inLan(trinity, 'w1')), {}, [k3s])
  assert.equal(hostsByWave(waves), [['w1']])
  assert.equal(
    waves.flat().map(({ part }) => part),
    ['k3s.flannel', 'k3s.agent'],
  )
  assert.match(JSON.stringify(waves.at(-1)), 'flannel changes its interface on w1: pods may not reach')
})

test('the review warns of each agent that gains or loses the server token', () => {
  const [limited, full] = [true, false].map((value) => withLabValue(trinity, own('agentToken'), value))
  const describe = (before: Lab, after: Lab) =>
    k3s.effects!(before, after).map(({ severity, action, subject }) => `${severity}: ${action} ${subject}`)

  assert.equal(describe(limited!, full!), ['notice: Gives the k3s server token to w1'])
  assert.equal(describe(full!, limited!), ['notice: Takes the k3s server token from w1'])
  assert.equal(describe(full!, full!), [])
})

test.run()
