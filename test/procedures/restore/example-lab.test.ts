/** The first deployment of a rebuild works although the nodes' services refer to guests that are not back yet. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { stripChecksDemoCannotSimulate } from '../../../scripts/cli/demo/unsimulated-services.ts'
import { renderLabOrThrow } from '../../../scripts/lib/bundle/load-lab.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { readHostFile, startTestBench } from '../../deployment/bench.ts'

test('the example lab forms its cluster before any guest is restored, and adds no missing guest to HA', async () => {
  const lab = await renderLabOrThrow(join(repositoryRoot, 'docs/examples/benchmark'), repositoryRoot, renderers, {
    note() {},
    colour: false,
  })
  const guests = lab.guestOrder ?? []
  await useAndClose(startTestBench(lab, 20, renderers), async (bench) => {
    for (const { name } of guests) await bench.lab.node(name).kill()
    const request = {
      adopt: true,
      without: guests.map(({ name }) => name),
      unrestoredVmids: guests.map(({ vmid }) => vmid),
    }
    await expectSuccess(bench.deploy(stripChecksDemoCannotSimulate(lab), request))
    assert.match(readHostFile(bench, 'pve3', 'etc/pve/corosync.conf'), 'pve1')
    assert.throws(() => readHostFile(bench, 'pve1', 'etc/pve/ha/resources.cfg'), /ENOENT/)
  })
})

test.run()
