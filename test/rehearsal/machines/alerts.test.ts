/** The nodes' alerts on real machines. The test program makes its own assertions. */
import * as assert from 'uvu/assert'
import { ensureHostImages, ensureRootfsImage } from '../../../scripts/lib/rehearsal/machines/image.ts'
import type { LabEdit } from '../edited-lab.ts'
import { runTwinProgram, twinTest } from './rehearse.ts'

twinTest('a stopped backup, a lost node and a rollback each send one message by mail, webhook and ntfy', async () => {
  const edits: readonly LabEdit[] = [
    ['services/dnsmasq.yaml', '', null],
    ['services/firewall.yaml', null, 'hosts: [nodes]\n'],
  ]
  // This change only puts the packages into the image.
  const change: LabEdit = [
    'lab.yaml',
    'management:',
    "notify: { hook: { webhook: { url: 'http://192.0.2.1/' } } }\nmanagement:",
  ]
  const result = await runTwinProgram('docs/examples/demo', 'alerts.ts', edits, [change], async (sides, cache) => {
    // Debian 12 has no ntfy.
    const packages = ['ntfy']
    const ntfy = { packages, folder: await ensureRootfsImage({ packages, debian: 13 }, cache) }
    return { ...(await ensureHostImages(sides, cache)), ntfy }
  })
  assert.is(result, 'passed')
})

twinTest.run()
