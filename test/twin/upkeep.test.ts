/** A lab that is looked after, on real machines: each program asserts by itself. */
import * as assert from 'uvu/assert'
import { leftBehind, runInside, twin } from './rehearse.ts'

twin(
  'a guest whose node dies starts where "failures" said, with its last copy, and its backup can be restored',
  async () => {
    assert.is(await runInside('scripts/demo/lab', 'live-on.ts', [['services/dnsmasq.yaml', '', null]]), 'passed')
  },
)

twin('updates and restarts cost one vote at a time, whatever goes wrong', async () => {
  assert.is(await runInside('scripts/demo/lab', 'upkeep.ts'), 'passed')
  assert.equal(leftBehind(), [])
})

twin.run()
