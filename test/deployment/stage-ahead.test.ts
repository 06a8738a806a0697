/** When the next wave's files are uploaded, if the first step never becomes healthy. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { mapValues } from '../../renderers/shared/collections.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { useAndClose } from '../tools/closing.ts'
import { readHostFile, startDeployedBench } from './bench.ts'
import { findLeftovers } from './host-inventory.ts'
import { interceptMessages } from './intercept-messages.ts'
import { renderSmallLab, webRenderer, withUnhealthyProbes } from './labs/small-lab.ts'

function withoutInterruptions(rendering: LabRendering): LabRendering {
  const hosts = mapValues(rendering.hosts, (bundle) => ({
    ...bundle,
    parts: bundle.parts.map((part) => ({
      ...part,
      files: part.files.map((file) => ({ ...file, onChange: { ...file.onChange, interrupts: [] } })),
    })),
  }))
  return { ...rendering, hosts }
}

/** Returns the hosts that were sent files. */
function deployUnhealthyChange(adapt: (rendering: LabRendering) => LabRendering): Promise<string[]> {
  return useAndClose(startDeployedBench(adapt(renderSmallLab({ body: 'one' })), 20, [webRenderer]), async (bench) => {
    const staged: string[] = []
    const connect = interceptMessages(bench.connect, ({ host, verb }, send) => {
      if (verb === 'stage') staged.push(host)
      return send()
    })
    const { exit } = await bench.deploy(withUnhealthyProbes(adapt(renderSmallLab({ body: 'two' }))), { connect })

    assert.is(exit, 3)
    for (const host of ['n1', 'n2', 'n3']) {
      assert.is(readHostFile(bench, host), 'one\n', host)
      assert.equal(findLeftovers(bench.lab.folder(host)), [], host)
    }
    return staged
  })
}

test('the next wave is staged as soon as a step without an interruption is activated, and discarded if that step fails', async () => {
  assert.ok((await deployUnhealthyChange(withoutInterruptions)).includes('n2'))
})

test('the next wave is not staged while a step with an interruption is unhealthy', async () => {
  assert.equal(await deployUnhealthyChange((rendering) => rendering), ['n1'])
})

test.run()
