/**
 * Nodes that are reachable by SSH but have no quorum. Shared files are written neither through these nodes nor without
 * them.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { pmxcfsReadOnlyReason } from '../../../scripts/lib/proxmox/cluster/quorum.ts'
import { startTestBench } from '../../deployment/bench.ts'
import { renderSharedFileLab, sharedFileRenderer } from '../../deployment/labs/shared-lab.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { useAndClose } from '../../tools/closing.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const nodes = ['n1', 'n2', 'n3']
const name = 'storage.cfg'
const wanted = (text: string) => renderSharedFileLab({ name, text: `dir: ours\n\tpath ${text}\n\n` }, nodes)

test('a step that writes to /etc/pve is refused if a node lacks quorum, and runs on another node with --without', () =>
  useAndClose(startTestBench(wanted('/one'), 20, [sharedFileRenderer], { proxmox: 'clustered' }), async (bench) => {
    const at = (node: string, path: string) => join(bench.lab.folder(node), path)
    const quorate = () => readFileSync(at('n1', 'etc/pve/.members'), 'utf8').includes('"quorate": 1')
    await expectSuccess(bench.deploy(wanted('/one')))
    // n1's cluster network times out, while SSH still works.
    writeFileSync(at('n1', 'run/sim/latency'), '9000\n')
    while (quorate()) await bench.lab.clock.sleep(500)
    const refused = await bench.deploy(wanted('/two'))
    assert.is(refused.exit, 4, JSON.stringify(refused.failure))
    assertFailure(refused.failure, 'pmxcfs-unavailable', ['n1', '/etc/pve', 'quorum'])
    assert.match(refused.failure?.now ?? '', 'not started')
    await expectSuccess(bench.deploy(wanted('/two'), { without: ['n1'] }))
    const texts = nodes.map((node) => readFileSync(at(node, `etc/pve/${name}`), 'utf8'))
    assert.equal(
      texts.map((text) => /path (.*)/.exec(text)?.[1]),
      ['/one', '/two', '/two'],
    )
  }))

test('/etc/pve counts as read-only on a cluster node whose pmxcfs has not connected to corosync yet', () => {
  const alone = '{\n"nodename": "n1",\n"version": 0\n}\n'
  const member =
    '{\n"nodename": "n1",\n"version": 3,\n"cluster": { "name": "c", "version": 1, "nodes": 1, "quorate": 1 },\n'
  assert.equal(
    [pmxcfsReadOnlyReason(alone, false), pmxcfsReadOnlyReason(alone, true), pmxcfsReadOnlyReason(member, true)],
    [null, 'pve-cluster.service has not connected to corosync', null],
  )
})

test('/etc/pve counts as read-only on a cluster node whose .members file is truncated', () => {
  assert.is(
    pmxcfsReadOnlyReason('{ "cluster": { "quorate":', true),
    'pve-cluster.service has not connected to corosync',
  )
})

test.run()
