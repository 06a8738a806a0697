/** How many independent hosts a change reaches before it is confirmed on one, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { useAndClose } from '../tools/closing.ts'
import { startTestBench } from '../deployment/bench.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { buildBareLab, webRenderer } from '../deployment/labs/small-lab.ts'

const hosts = Array.from({ length: 17 }, (_, index) => `h${index + 1}`)
const renderers = [{ ...webRenderer, groups: () => [] }]
const { rendering } = renderLab({ ...buildBareLab(hosts), services: { web: { body: 'one' } } }, renderers, {})

test('a change reaches more than 16 hosts only after it is confirmed on one', () =>
  useAndClose(startTestBench(rendering, 1, renderers), async (bench) => {
    const [started, waiting] = [new Set<string>(), new Set<string>()]
    let startedBeforeConfirmation = 0
    const { promise: released, resolve: release } = Promise.withResolvers<void>()
    const connect = interceptMessages(bench.connect, async ({ host, verb }, send) => {
      if (verb === 'open') started.add(host)
      if (verb !== 'confirm') return send()
      if (waiting.add(host).size === 16) {
        startedBeforeConfirmation = started.size
        release()
      }
      await released
      return send()
    })
    // After a failure, fewer than 16 steps reach their confirmation.
    const { failure } = await bench.deployOnce(rendering, {
      connect,
      report: ({ kind }) => kind === 'failed' && release(),
    })
    assert.equal([failure, startedBeforeConfirmation, started.size], [null, 16, 17])
  }))

test.run()
