/** An update or reboot does not start if the host has changed since it was planned. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertRefused } from '../../tools/assert-refused.ts'
import { queryUpdateStatus } from '../../../scripts/lib/procedures/upkeep/host-status.ts'
import { requireHostCanGoDown } from '../../../scripts/lib/procedures/upkeep/health-gates.ts'
import { drainNode, listGuestsToDrain } from '../../../scripts/lib/procedures/upkeep/drain-node.ts'
import type { UpkeepRequest } from '../../../scripts/lib/procedures/upkeep/request.ts'
import { completeHostUpdate, beginHostUpdate } from '../../../scripts/lib/procedures/upkeep/update-host.ts'
import { instantClock } from '../../deployment/labs/fake-cluster.ts'
import { buildBareLab, renderSmallLab } from '../../deployment/labs/small-lab.ts'

const running = 'boot 1\nkernel 1 1 kexec\ntime 0\n'

/** Three healthy, read-only hosts. `look` is their status output, and `pending` lists their pending package updates. */
function createFakeHosts(look: string, pending = '', without: readonly string[] = []): UpkeepRequest {
  return {
    lab: buildBareLab(['n1', 'n2', 'n3']),
    target: renderSmallLab({ body: 'one' }),
    clock: instantClock(),
    programs: [],
    without,
    acceptOutage: [],
    reportProgress() {},
    findUnitObstacles: () => Promise.resolve([]),
    checkGroupHealth: () => Promise.resolve(null),
    commands: {
      query: (_host: string, words: readonly string[]) =>
        Promise.resolve({ exit: 0, stdout: words.at(-1) === 'look' ? look : pending, stderr: '' }),
      run: () => assert.unreachable('a host was changed'),
    },
  } as unknown as UpkeepRequest
}

test('a host that does not report its boot ID and kernel is refused', () =>
  assertRefused(queryUpdateStatus(createFakeHosts('time 0\n'), 'n1'), 'malformed-reply', ['n1']))

test('a damaged record of an update is not taken for an empty one', () =>
  assertRefused(queryUpdateStatus(createFakeHosts(`${running}note {"turn":`), 'n1'), 'malformed-reply', [
    '/var/lib/quorate/upkeep/note',
  ]))

test('an update does not start on a busy host', () =>
  assertRefused(beginHostUpdate(createFakeHosts(`${running}busy a pool is resilvering`), 'n1'), 'upkeep-blocked', [
    'n1',
    'resilvering',
  ]))

test('an update does not continue on a host that has lost its record', () =>
  assertRefused(completeHostUpdate(createFakeHosts(running), 'n1'), 'upkeep-state-lost', [
    'n1',
    '/var/lib/quorate/upkeep/note',
  ]))

test('an interrupted update does not continue if apt would now remove a needed package', () => {
  const note = JSON.stringify({ kept: 1, turn: { boot: '1', failed: [], managed: [], guests: [] } })
  return assertRefused(
    completeHostUpdate(createFakeHosts(`${running}note ${note}`, 'Remv web [1]'), 'n1'),
    'package-plan-refused',
    ['web'],
  )
})

test('a host is not rebooted if that takes a group below its minimum', async () => {
  await requireHostCanGoDown(createFakeHosts(running), 'n1')
  await assertRefused(requireHostCanGoDown(createFakeHosts(running, '', ['n3']), 'n1'), 'group-below-minimum', [
    'web',
    '1',
    '2',
  ])
})

/** A node whose guest 110 keeps this status. Every command exits 0. */
function nodeWithGuest(status: string): UpkeepRequest {
  const api: Record<string, unknown> = {
    '/cluster/resources': [{ vmid: 110, type: 'qemu', node: 'n1', status }],
    '/nodes/n1/tasks': [{ type: 'qmshutdown', status: 'VM quit/powerdown failed - got timeout' }],
  }
  const ask = (_host: string, [, , path = '']: readonly string[]) =>
    Promise.resolve({ exit: 0, stdout: JSON.stringify(api[path] ?? []), stderr: '' })
  return { ...createFakeHosts(running), commands: { query: ask, run: ask } }
}

const turn = { boot: '1', failed: [], managed: [], guests: [110] }

test('a guest that does not shut down stops the reboot, with the error of its task', () =>
  assertRefused(drainNode(nodeWithGuest('running'), 'n1', turn), 'guests-still-running', [
    'n1',
    '110',
    'qmshutdown',
    'VM quit/powerdown failed - got timeout',
  ]))

test('a guest whose status is unknown is not taken for a stopped one', async () => {
  await assertRefused(listGuestsToDrain(nodeWithGuest('unknown'), 'n1'), 'guest-status-unknown', ['n1'])
  await assertRefused(drainNode(nodeWithGuest('unknown'), 'n1', turn), 'guest-status-unknown', ['n1'])
})

test('a drain does not start while the node cannot confirm the status of a guest', async () => {
  for (const listed of ['io-error', 'stopped']) {
    const node = nodeWithGuest(listed)
    const commands = {
      query: (host: string, words: readonly string[]) =>
        words[0] === 'qm'
          ? Promise.resolve({ exit: 255, stdout: '', stderr: 'timeout' })
          : node.commands.query(host, words),
      run: () => assert.unreachable('a host was changed'),
    }
    const named = ['n1', 'qm status 110']
    await assertRefused(listGuestsToDrain({ ...node, commands }, 'n1'), 'guest-status-unknown', named)
    await assertRefused(drainNode({ ...node, commands }, 'n1', turn), 'guest-status-unknown', named)
  }
})

test.run()
