/** The firewall on three nodes that are cabled to each other. The test program makes its own assertions. */
import * as assert from 'uvu/assert'
import { ensureHostImages } from '../../../scripts/lib/rehearsal/machines/image.ts'
import { debianReleaseEdit, renderEdited, type LabEdit } from '../edited-lab.ts'
import { runTwinProgram, twinTest } from './rehearse.ts'

twinTest('the firewall does not interrupt a routed mesh, with addresses on the NICs or on lo', async () => {
  const edits: readonly LabEdit[] = [
    ['lab.yaml', ', user: alice', ''],
    ['services/corosync.yaml', '', null],
  ]
  const result = await runTwinProgram(
    'test/rehearsal/machines/access-lab',
    'mesh.ts',
    edits,
    [],
    async (_sides, cache) => {
      // The image of the demo's nodes has all that this test needs, and other tests use it too.
      const { rendering } = await renderEdited('docs/examples/demo', [debianReleaseEdit('docs/examples/demo')])
      const image = (await ensureHostImages([rendering], cache))['pve1']!
      return { n1: image, n2: image, n3: image }
    },
  )
  assert.is(result, 'passed')
})

twinTest.run()
