/** One pull request and one deployment on real machines: see test/deployment/guests/wiki.test.ts. The container itself is played by its node's stand-ins. */
import * as assert from 'uvu/assert'
import { leftBehind, runInside, twin } from './rehearse.ts'
import { withWiki } from '../wiki-edits.ts'
import type { Found } from './inside/wiki.ts'

twin('a wiki that a pull request adds is there by its name, through HAProxy, after one deployment', async () => {
  const found = JSON.parse(await runInside('scripts/demo/lab', 'wiki.ts', withWiki)) as Found
  assert.equal(found.exits, [0, 0, null, 0, 0], JSON.stringify(found.why))
  assert.is(found.left, 0, 'the same again has nothing to do')
  assert.is(found.guest.filter((detail) => detail.startsWith('is made: container 110 on pve1')).length, 1)
  assert.equal([found.name, found.page], ['10.0.1.53', 'all that we know'])
  assert.ok(found.certificate, 'HAProxy shows a certificate')
  assert.equal(leftBehind(), [])
})

twin.run()
