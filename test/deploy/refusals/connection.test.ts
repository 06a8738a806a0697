/** quorate connects only to a host whose key it knows, from a pin or from the guest's node, and reports a connection that breaks. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { createSshConnector } from '../../../scripts/lib/ssh/connector.ts'
import { parseKnownHosts } from '../../../scripts/lib/ssh/known-hosts.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'

const test = suite<{ bench: TestBench }>('connections')
test.before.each(async (context) => {
  context.bench = await startTestBench(renderSmallLab({ body: 'one' }, {}, ['n1', 'n2']), 20, [webRenderer])
})
test.after.each(({ bench }) => bench.close())

/** `says` maps each node to the node that owns the guest according to its /etc/pve. */
function connectToGuest({ lab, connect }: TestBench, says: Readonly<Record<string, string>>) {
  for (const [node, owner] of Object.entries(says)) {
    const folder = join(lab.folder(node), 'etc/pve/nodes', owner, 'lxc')
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, '110.conf'), '')
  }
  const guest = { tool: 'pct', vmid: 110 } as const
  return connect('wiki', { addresses: ['192.0.2.110'], port: 22, user: 'root', via: ['n1'], guest })
}

test('a guest that no node has is reported as not created yet', ({ bench }) =>
  assertRefused(connectToGuest(bench, {}), 'guest-not-created', ['wiki']))

test('a guest on a node outside the lab is not connected to', ({ bench }) =>
  assertRefused(connectToGuest(bench, { n1: 'n9' }), 'host-unreachable', ['n9']))

test('a guest that is migrating is not connected to', ({ bench }) =>
  assertRefused(connectToGuest(bench, { n1: 'n2', n2: 'n1' }), 'host-unreachable', ['n2', 'n1']))

const n1 = { addresses: ['192.0.2.11'], port: 22, user: 'root', via: [] }

test('a host without a pinned key is not even dialled', async ({ bench }) => {
  const dialled: string[] = []
  const dial = (address: string, port: number) => {
    dialled.push(address)
    return bench.lab.dial(address, port)
  }
  const identity = { privateKey: bench.lab.privateKey }
  const connect = createSshConnector({ routes: { n1 }, knownHosts: parseKnownHosts(''), identity, dial })
  await assertRefused(connect('n1', n1), 'host-key-unpinned', ['n1', '192.0.2.11'])
  assert.equal(dialled, [])
})

test('a command on a connection that has ended fails', async ({ bench }) => {
  const remote = await bench.connect('n1', n1)
  remote.close()
  await assertRefused(remote.exec('true', '', 60_000), 'host-unreachable')
})

test.run()
