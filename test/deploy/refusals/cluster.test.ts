/** Creating a cluster, joining it and replacing a node stop at the first thing that goes wrong. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertRefused } from '../../tools/assert-refused.ts'
import { renderers } from '../../../renderers/index.ts'
import { findNewestGuestBackups, listRunningVmids } from '../../../scripts/lib/proxmox/cluster/rescue-guests.ts'
import {
  recoverInterruptedClusterJoins,
  formProxmoxCluster,
  joinProxmoxCluster,
} from '../../../scripts/lib/proxmox/cluster/change-membership.ts'
import type { ClusterMembershipPlan } from '../../../scripts/lib/proxmox/cluster/plan-membership.ts'
import {
  planNodeReplacement,
  prepareNodeReplacement,
  type ReplacementRequest,
} from '../../../scripts/lib/procedures/replace-node.ts'
import { inspectHost } from '../../../scripts/lib/hosts/state/inspect.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { renderSmallLab } from '../../deployment/labs/small-lab.ts'
import {
  askReply,
  encodeBase64Text,
  probeReply,
  createScriptedHosts,
  type ScriptedCall,
  type ReplyScript,
} from '../../deployment/scripted-hosts.ts'
import { fakeSession } from '../../deployment/raw-calls.ts'
import { outdatedCheckout } from '../../tools/fake-checkout.ts'

const member = (id: number) => ({
  host: `n${id}`,
  id,
  votes: 1,
  links: [{ number: 0, address: `192.0.2.1${id}`, priority: null }],
})
const [n1, n2] = [member(1), member(2)]
const founding = {
  service: 'corosync',
  cluster: { name: 'small', nodes: [n1, n2] },
  founder: n1,
  peer: n1,
  existingMembers: [],
  joiningNodes: [n2],
  leavingNodes: [],
} as unknown as ClusterMembershipPlan

/** A node's cluster status record. Without `nodes`, the node is not in a cluster. */
const pve = (nodes?: string, move = 'none') => [
  'pve',
  'mounted',
  nodes === undefined ? '-' : 'c'.repeat(64),
  nodes ?? '-',
  '-',
  '-',
  move,
]
const pvecm = (state: string, said: string) => ({ 'cluster-moved': [['move', state, encodeBase64Text(said)]] })
const count = (verbs: readonly string[], verb: string) => verbs.filter((each) => each === verb).length

test('no node joins if pvecm exits with 0 but has not created the cluster', async () => {
  const hosts = createScriptedHosts({ ...pvecm('0', 'task failed'), inspect: [pve()] })
  await assertRefused(formProxmoxCluster({ ...hosts, onStart() {} }, founding), 'cluster-create-failed', [
    'n1',
    '"small"',
    'task failed',
  ])
  assert.is(count(hosts.verbs, 'cluster-move'), 1)
})

test('no node joins a new cluster that does not become quorate', async () => {
  const hosts = createScriptedHosts({ ...pvecm('0', 'done'), inspect: [pve('n1')] })
  await assertRefused(formProxmoxCluster({ ...hosts, onStart() {} }, founding), 'cluster-not-quorate', ['300 s'])
  assert.is(count(hosts.verbs, 'cluster-move'), 1)
})

test('no node joins while /etc/pve is read-only on its peer', async () => {
  const hosts = createScriptedHosts({ look: [['text', '/etc/pve/.members', encodeBase64Text('{"quorate": 0}')]] })
  const joining = formProxmoxCluster({ ...hosts, onStart() {} }, { ...founding, founder: null, existingMembers: [n1] })
  await assertRefused(joining, 'pmxcfs-unavailable', ['n1', 'quorum'])
  assert.is(count(hosts.verbs, 'cluster-move'), 0)
})

test('a node does not join if root cannot log in to its peer', async () => {
  const key = [['key', encodeBase64Text('ssh-rsa AAAA')]]
  const hosts = createScriptedHosts({ 'cluster-key': key, ask: askReply({ exit: 255, stderr: 'Permission denied' }) })
  await assertRefused(joinProxmoxCluster(hosts, n2, n1, ['n1']), 'cluster-login-failed', [
    'n2',
    'n1',
    'Permission denied',
  ])
  assert.is(count(hosts.verbs, 'cluster-move'), 0)
})

const canLogIn = { 'cluster-key': [['key', encodeBase64Text('ssh-rsa AAAA')]], inspect: [pve('n1')] }
const members = JSON.stringify({ nodelist: { n1: { ip: '198.51.100.11' } } })
const hasOwnAddress = { look: [['text', '/etc/pve/.members', encodeBase64Text(members)]] }

test("a node joins at its peer's own address if sshd does not listen in corosync's network", async () => {
  let command = ''
  const hosts = createScriptedHosts({
    ...canLogIn,
    ...pvecm('0', 'successfully added node'),
    ...hasOwnAddress,
    ask: ({ input }) => askReply({ exit: input.flat().includes('root@198.51.100.11') ? 0 : 255 }),
    'cluster-move': ({ input }) => {
      command = input.flat().join(' ')
      return []
    },
  })
  await joinProxmoxCluster(hosts, n2, n1, ['n1'])
  assert.match(command, 'pvecm add 198.51.100.11 ')
})

test('if the login fails at both addresses, the refusal has both errors', async () => {
  const hosts = createScriptedHosts({
    ...canLogIn,
    ...hasOwnAddress,
    ask: ({ input }) => {
      const stderr = input.flat().includes('root@198.51.100.11') ? 'Permission denied' : 'Connection refused'
      return askReply({ exit: 255, stderr })
    },
  })
  const joining = joinProxmoxCluster(hosts, n2, n1, ['n1'])
  await assertRefused(joining, 'cluster-login-failed', ['Connection refused; Permission denied'])
  assert.is(count(hosts.verbs, 'cluster-move'), 0)
})

test('a join that is still running after five minutes is reported, and not rolled back', async () => {
  const hosts = createScriptedHosts({ ...canLogIn, ...pvecm('running', 'waiting for quorum') })
  await assertRefused(joinProxmoxCluster(hosts, n2, n1, ['n1']), 'cluster-join-timeout', ['n2', 'n1'])
  assert.is(count(hosts.verbs, 'cluster-leave'), 0)
})

test('a join that pvecm does not confirm is rolled back and reported', async () => {
  const hosts = createScriptedHosts({ ...canLogIn, ...pvecm('0', 'unable to copy ssh ID') })
  await assertRefused(joinProxmoxCluster(hosts, n2, n1, ['n1']), 'cluster-join-failed', [
    'n2',
    'n1',
    'unable to copy ssh ID',
  ])
  assert.is(count(hosts.verbs, 'cluster-leave'), 1)
})

test('a join of an earlier run that is still running stops the next run', async () => {
  const hosts = createScriptedHosts({ ...pvecm('running', 'waiting for quorum'), inspect: [pve(undefined, 'running')] })
  const facts = await inspectHost('n2', hosts.session)
  await assertRefused(recoverInterruptedClusterJoins(hosts, [facts]), 'host-busy', ['n2'])
  assert.is(count(hosts.verbs, 'cluster-settled'), 0)
})

/** n2 has died and a new server has its name. n1 and n3 are quorate, and still list the old one. */
function replacing(more: ReplyScript = {}) {
  const hosts = createScriptedHosts({
    inspect: ({ host }) => [['free', '1000000'], host === 'n2' ? pve() : pve('n1,n2,n3')],
    look: ({ host }: ScriptedCall) => [
      ['text', '/etc/pve/.members', encodeBase64Text(JSON.stringify({ nodename: host, cluster: { quorate: 1 } }))],
      ['text', '/etc/pve/corosync.conf', encodeBase64Text('node {\nname: n2\nring0_addr: 192.0.2.99\n}')],
    ],
    probe: probeReply({ exit: 255, stderr: 'No route to host' }),
    'cluster-tell': [['told', '0', '']],
    ...more,
  })
  const run = { owner: 'test', run: 'by hand', token: 'token', without: [], apply: true }
  const target = renderSmallLab({ body: 'one' })
  const request: ReplacementRequest = { ...hosts, ...run, target, renderers, node: 'n2', isOldServerOff: true }
  return { request, verbs: hosts.verbs }
}

test('a node is not replaced without --off-for-good', () =>
  assertRefused(planNodeReplacement({ ...replacing().request, isOldServerOff: false }), 'replace-unconfirmed', ['n2']))

test('a node is not replaced from a clone that is behind', () => {
  const deployed = ['deployed', JSON.stringify({ commit: 'b'.repeat(40) })]
  const { request } = replacing({ inspect: [['free', '1000000'], pve('n1,n2,n3'), deployed] })
  return assertRefused(planNodeReplacement({ ...request, checkout: outdatedCheckout }), 'hosts-ahead')
})

test('a node is not replaced while the old server answers over SSH', () =>
  assertRefused(planNodeReplacement(replacing({ probe: probeReply({}) }).request), 'node-still-running', [
    'n2',
    'n1',
    '192.0.2.99',
  ]))

test('a node is not replaced while the old server accepts a connection and then hangs', () =>
  assertRefused(planNodeReplacement(replacing({ probe: probeReply({ exit: 124 }) }).request), 'node-still-running', [
    'n2',
  ]))

test('a timeout of pvesh is not taken for a cluster without running guests or backups', async () => {
  const { session } = createScriptedHosts({ ask: askReply({ exit: 124 }) })
  await assertRefused(listRunningVmids(session, 'n1'), 'command-failed', [
    'pvesh get /cluster/resources',
    'exit 124',
    'timed out',
  ])
  assert.equal((await findNewestGuestBackups(session, ['n1'], [{ vmid: 110, tool: 'pct', name: null }])).queryErrors, [
    'n1: pvesh get /nodes/n1/storage failed (exit 124): timed out after 300 s (too slow; for more time, raise timeoutFactor in lab.yaml)',
  ])
})

test('a node that does not respond is not taken for one without backups', () => {
  const down = new FailureError({ code: 'host-unreachable', what: 'timed out', where: 'n1', now: '-', next: '-' }, 4)
  const session = fakeSession(() => Promise.reject(down))
  return assertRefused(
    findNewestGuestBackups(session, ['n1'], [{ vmid: 110, tool: 'pct', name: null }]),
    'host-unreachable',
    ['timed out'],
  )
})

test('a list of guests that is cut off is not taken for an empty one', () =>
  assertRefused(
    listRunningVmids(createScriptedHosts({ ask: askReply({ stdout: '[{"vmid":' }) }).session, 'n1'),
    'malformed-reply',
    ['JSON'],
  ))

test('a node is not replaced if the new server does not answer', () => {
  const down = new FailureError({ code: 'host-unreachable', what: 'timed out', where: 'n2', now: '-', next: '-' }, 4)
  const connect = () => Promise.reject(down)
  return assertRefused(planNodeReplacement({ ...replacing().request, connect }), 'host-unreachable', [
    'n2',
    'timed out',
  ])
})

test('a replacement stops if the remaining nodes do not become quorate without the old one', async () => {
  const { request, verbs } = replacing()
  await assertRefused(prepareNodeReplacement(request, await planNodeReplacement(request)), 'cluster-not-quorate', [
    'n1, n3',
  ])
  assert.is(count(verbs, 'cluster-tell'), 1)
})

test('a replacement fences the hosts above the highest number that any of them has', async () => {
  const numbers = new Set<string | undefined>()
  const { request } = replacing({
    inspect: ({ host }) => [['fence', host === 'n3' ? '41' : '1'], host === 'n2' ? pve() : pve('n1,n2,n3')],
    fence: ({ input }) => (numbers.add(input[0]![1]), []),
  })
  await assertRefused(prepareNodeReplacement(request, await planNodeReplacement(request)), 'cluster-not-quorate')
  assert.equal([...numbers], ['42'])
})

test.run()
