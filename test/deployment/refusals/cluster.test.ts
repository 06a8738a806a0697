/** Creating a cluster, joining it and replacing a node stop at the first thing that goes wrong. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertRefused } from '../../tools/assert-refused.ts'
import { renderers } from '../../../renderers/index.ts'
import { backupsOf, runningOn } from '../../../scripts/lib/deployment/cluster/backups.ts'
import { finishMoves } from '../../../scripts/lib/deployment/cluster/finish-moves.ts'
import { form } from '../../../scripts/lib/deployment/cluster/form.ts'
import type { Formation } from '../../../scripts/lib/deployment/cluster/formation.ts'
import { join } from '../../../scripts/lib/deployment/cluster/join.ts'
import { findWay, makeWay, type ReplaceRequest } from '../../../scripts/lib/deployment/replace.ts'
import { inspect } from '../../../scripts/lib/deployment/state/inspect.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { smallRendering } from '../labs/small-lab.ts'
import { answering, base64, probing, scriptedHosts, type Call, type Script } from '../scripted-hosts.ts'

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
  inside: [],
  joins: [n2],
  leaves: [],
} as unknown as Formation

/** What a node says about its cluster. Without `nodes` it is in none. */
const pve = (nodes?: string, move = 'none') => [
  'pve',
  'mounted',
  nodes === undefined ? '-' : 'c'.repeat(64),
  nodes ?? '-',
  '-',
  '-',
  move,
]
const pvecm = (state: string, said: string) => ({ 'cluster-moved': [['move', state, base64(said)]] })
const count = (verbs: readonly string[], verb: string) => verbs.filter((each) => each === verb).length

test('no node joins if pvecm exits with 0 but has not created the cluster', async () => {
  const hosts = scriptedHosts({ ...pvecm('0', 'task failed'), inspect: [pve()] })
  await assertRefused(form({ ...hosts, begins() {} }, founding), 'cluster-create-failed', [
    'n1',
    '"small"',
    'task failed',
  ])
  assert.is(count(hosts.verbs, 'cluster-move'), 1)
})

test('no node joins a new cluster that does not become quorate', async () => {
  const hosts = scriptedHosts({ ...pvecm('0', 'done'), inspect: [pve('n1')] })
  await assertRefused(form({ ...hosts, begins() {} }, founding), 'cluster-not-quorate', ['300 s'])
  assert.is(count(hosts.verbs, 'cluster-move'), 1)
})

test('no node joins while /etc/pve is read-only on its peer', async () => {
  const hosts = scriptedHosts({ look: [['text', '/etc/pve/.members', base64('{"quorate": 0}')]] })
  const joining = form({ ...hosts, begins() {} }, { ...founding, founder: null, inside: [n1] })
  await assertRefused(joining, 'pmxcfs-unavailable', ['n1', 'quorum'])
  assert.is(count(hosts.verbs, 'cluster-move'), 0)
})

test('a node does not join if root cannot log in to its peer', async () => {
  const key = [['key', base64('ssh-rsa AAAA')]]
  const hosts = scriptedHosts({ 'cluster-key': key, ask: answering({ exit: 255, stderr: 'Permission denied' }) })
  await assertRefused(join(hosts, n2, n1, ['n1']), 'cluster-login-failed', ['n2', 'n1', 'Permission denied'])
  assert.is(count(hosts.verbs, 'cluster-move'), 0)
})

const canLogIn = { 'cluster-key': [['key', base64('ssh-rsa AAAA')]], inspect: [pve('n1')] }

test('a join that is still running after five minutes is reported, and not rolled back', async () => {
  const hosts = scriptedHosts({ ...canLogIn, ...pvecm('running', 'waiting for quorum') })
  await assertRefused(join(hosts, n2, n1, ['n1']), 'cluster-join-timeout', ['n2', 'n1'])
  assert.is(count(hosts.verbs, 'cluster-leave'), 0)
})

test('a join that pvecm does not confirm is rolled back and reported', async () => {
  const hosts = scriptedHosts({ ...canLogIn, ...pvecm('0', 'unable to copy ssh ID') })
  await assertRefused(join(hosts, n2, n1, ['n1']), 'cluster-join-failed', ['n2', 'n1', 'unable to copy ssh ID'])
  assert.is(count(hosts.verbs, 'cluster-leave'), 1)
})

test('a join of an earlier run that is still running stops the next run', async () => {
  const hosts = scriptedHosts({ ...pvecm('running', 'waiting for quorum'), inspect: [pve(undefined, 'running')] })
  const facts = await inspect('n2', hosts.session)
  await assertRefused(finishMoves(hosts, [facts]), 'host-busy', ['n2'])
  assert.is(count(hosts.verbs, 'cluster-settled'), 0)
})

/** n2 has died and a new server has its name. n1 and n3 are quorate, and still list the old one. */
function replacing(more: Script = {}) {
  const hosts = scriptedHosts({
    inspect: ({ host }) => [['free', '1000000'], host === 'n2' ? pve() : pve('n1,n2,n3')],
    look: ({ host }: Call) => [
      ['text', '/etc/pve/.members', base64(JSON.stringify({ nodename: host, cluster: { quorate: 1 } }))],
      ['text', '/etc/pve/corosync.conf', base64('node {\nname: n2\nring0_addr: 192.0.2.99\n}')],
    ],
    probe: probing({ exit: 255, stderr: 'No route to host' }),
    'cluster-tell': [['told', '0', '']],
    ...more,
  })
  const run = { owner: 'test', run: 'by hand', token: 'token', without: [], apply: true }
  const target = smallRendering({ body: 'one' })
  const request: ReplaceRequest = { ...hosts, ...run, target, renderers, node: 'n2', isOff: true }
  return { request, verbs: hosts.verbs }
}

test('a node is not replaced without --off-for-good', () =>
  assertRefused(findWay({ ...replacing().request, isOff: false }), 'replace-unconfirmed', ['n2']))

test('a node is not replaced from a clone that is behind', () => {
  const deployed = ['deployed', JSON.stringify({ commit: 'b'.repeat(40) })]
  const { request } = replacing({ inspect: [['free', '1000000'], pve('n1,n2,n3'), deployed] })
  return assertRefused(findWay({ ...request, isInHistory: () => Promise.resolve(false) }), 'hosts-ahead')
})

test('a node is not replaced while the old server answers over SSH', () =>
  assertRefused(findWay(replacing({ probe: probing({}) }).request), 'node-still-running', ['n2', 'n1', '192.0.2.99']))

test('a node is not replaced while the old server accepts a connection and then hangs', () =>
  assertRefused(findWay(replacing({ probe: probing({ exit: 124 }) }).request), 'node-still-running', ['n2']))

test('a timeout of pvesh is not taken for a cluster without running guests or backups', async () => {
  const { session } = scriptedHosts({ ask: answering({ exit: 124 }) })
  await assertRefused(runningOn(session, 'n1'), 'command-failed', [
    'pvesh get /cluster/resources',
    'exit 124',
    'timed out',
  ])
  assert.equal((await backupsOf(session, ['n1'], ['110'])).silent, ['n1: timed out'])
})

test('a list of guests that is cut off is not taken for an empty one', () =>
  assertRefused(
    runningOn(scriptedHosts({ ask: answering({ stdout: '[{"vmid":' }) }).session, 'n1'),
    'malformed-reply',
    ['JSON'],
  ))

test('a node is not replaced if the new server does not answer', () => {
  const down = new FailureError({ code: 'host-unreachable', what: 'timed out', where: 'n2', now: '-', next: '-' }, 4)
  const connect = () => Promise.reject(down)
  return assertRefused(findWay({ ...replacing().request, connect }), 'host-unreachable', ['n2', 'timed out'])
})

test('a replacement stops if the remaining nodes do not become quorate without the old one', async () => {
  const { request, verbs } = replacing()
  await assertRefused(makeWay(request, await findWay(request)), 'cluster-not-quorate', ['n1, n3'])
  assert.is(count(verbs, 'cluster-tell'), 1)
})

test.run()
