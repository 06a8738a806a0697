import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { sopsSkip } from '../../secrets/sops-skip.ts'
import { leftBehind, runInside, twin } from './rehearse.ts'
import type { Found } from './inside/set-up-by-hand.ts'

const withSops =
  sopsSkip === null ? twin : (name: string, run: () => Promise<void>) => twin.skip(`${name} (${sopsSkip})`, run)
withSops(
  'a lab that was set up by hand is read, taken over without a restart or a lost packet, changed, and let go, by the command line alone',
  async () => {
    const found = JSON.parse(await runInside('scripts/demo/lab', 'set-up-by-hand.ts')) as Found
    const said = JSON.stringify(found.ran, null, 1)
    assert.equal(
      found.ran.map(({ words, exit }) => `${words.split(' ')[0]} ${exit}`),
      // One storage has a word that the lab does not know: it stays as it is, and nobody has to do anything for it.
      ['import 0', 'check 0', 'deploy 0', 'deploy 0', 'deploy 0', 'release 0'],
      said,
    )
    assert.equal([found.changed, found.restarted, found.lost], [[], [[], []], '0% packet loss'], said)
    assert.equal(found.names, ['', '10.0.1.53'])
    // The change replaced the name server's own file, and nobody else has that.
    assert.equal([found.left, leftBehind()], [['dns1: /etc/dnsmasq.conf'], []])
  },
)
test.run()
