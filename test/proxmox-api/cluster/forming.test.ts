/**
 * Freshly installed Proxmox VE servers become a cluster in one deployment of the lab that `quorate init` writes for
 * them.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { startTestBench } from '../../deployment/bench.ts'
import { fullQuorumVotes, freshClusterNodes, queryQuorumVotes } from '../../deployment/labs/fresh-cluster.ts'
import { renderInitLab } from '../../deployment/labs/new-lab.ts'
import { useAndClose } from '../../tools/closing.ts'

test('one deployment forms a cluster of three new servers, which regains quorum after all of them restart', async () => {
  const rendering = await renderInitLab(freshClusterNodes)
  await useAndClose(startTestBench(rendering, 20, renderers, { proxmox: 'as-installed' }), async (bench) => {
    const outcome = await bench.deploy(rendering)
    assert.is(outcome.exit, 0, JSON.stringify(outcome.failure, null, 2))
    assert.equal(await queryQuorumVotes(bench, rendering), fullQuorumVotes)
    const again = await bench.deploy(rendering)
    assert.equal([again.exit, again.steps], [0, []], JSON.stringify(again.failure, null, 2))
    for (const node of freshClusterNodes) await bench.lab.node(node).kill()
    // root's authorized_keys file is in /etc/pve, which is unavailable until pmxcfs runs.
    const keys = readFileSync(join(bench.lab.folder('pve2'), 'root/.ssh/authorized_keys2'), 'utf8')
    assert.match(keys, /^ssh-ed25519 \S+/)
    for (const node of freshClusterNodes) await bench.lab.node(node).boot()
    await bench.lab.clock.sleep(30_000)
    assert.equal(await queryQuorumVotes(bench, rendering), fullQuorumVotes)
  })
})

test.run()
