import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LockoutResults } from './inside/lock-out.ts'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'

twinTest(
  'a host rolls back each kind of lockout by itself, and a missing package is reported before any change',
  async () => {
    const { cuts, lacking } = JSON.parse(await runTwinProgram('test/labs/trio', 'lock-out.ts')) as LockoutResults
    assert.is(cuts.length, 4)
    for (const { name, exit, why: said, back, held, again } of cuts) {
      assert.is(exit, 3, `${name}: ${said}`)
      assert.equal(back, ['rolled back by its rollback timer'], name)
      assert.equal(
        [...new Set(Object.values(held))].filter((is) => is !== 'unchanged'),
        ['old'],
        name,
      )
      assert.is(again, 0, `${name}: the next run`)
    }
    assert.is(lacking.exit, 4)
    assert.is(lacking.failure?.what, 'n2 has no /usr/sbin/nft (package nftables)')
    assert.is(lacking.failure?.now, 'nothing was changed on any host')
    assert.is(lacking.failure?.next, 'on n2: apt-get install nftables; then deploy again')
    assert.ok(lacking.kept[0].includes('/var/lib/quorate/manifest.json '), 'the listing includes the manifest')
    assert.is(lacking.kept[1], lacking.kept[0])
    assert.equal(rehearsalLeftovers(), [])
  },
)

test.run()
