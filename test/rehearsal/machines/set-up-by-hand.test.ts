import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { sopsSkipReason } from '../../secrets/sops-skip.ts'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'
import type { AdoptionResult } from './inside/set-up-by-hand.ts'

const withSops =
  sopsSkipReason === null
    ? twinTest
    : (name: string, run: () => Promise<void>) => twinTest.skip(`${name} (${sopsSkipReason})`, run)
withSops('a hand-built lab is imported, adopted without a restart or packet loss, changed and released', async () => {
  const found = JSON.parse(await runTwinProgram('docs/examples/demo', 'set-up-by-hand.ts')) as AdoptionResult
  const said = JSON.stringify(found.ran, null, 1)
  assert.equal(
    found.ran.map(({ words, exit }) => `${words.split(' ')[0]} ${exit}`),
    // One storage has an option that the lab does not support. It stays unchanged and needs no manual action.
    ['import 0', 'check 0', 'deploy 0', 'deploy 0', 'deploy 0', 'release 0'],
    said,
  )
  assert.equal([found.changed, found.restarted, found.lost], [[], [[], []], '0% packet loss'], said)
  assert.equal(found.names, ['', '10.0.1.53'])
  // The change replaced the name server's original file, of which no other copy exists.
  assert.equal([found.left, rehearsalLeftovers()], [['dns1: /etc/dnsmasq.conf'], []])
})
test.run()
