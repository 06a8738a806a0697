/** Tests the real ZeroTier daemon. QUORATE_ZEROTIER is the absolute path of a zerotier-one that includes the controller. */
import * as assert from 'uvu/assert'
import { testUnlessSkipped } from '../../tools/unless.ts'
import type { LabEdit } from '../edited-lab.ts'
import { runTwinProgram, twinTest } from './rehearse.ts'

const withDaemon = testUnlessSkipped(process.env['QUORATE_ZEROTIER'] ? null : 'QUORATE_ZEROTIER is not set', twinTest)

withDaemon("a user reaches only their services, also after the router's node loses power and boots again", async () => {
  const firewall: LabEdit = ['services/firewall.yaml', null, 'hosts: [all]\n']
  // This change only puts a package into the image, because the machines cannot reach Debian's mirrors.
  const item = 'tools: { hosts: [nodes], packages: [iputils-arping] }'
  const change: LabEdit = ['services/custom.yaml', '\nforwarding:', `\n${item}\nforwarding:`]
  assert.is(await runTwinProgram('docs/examples/demo', 'zerotier.ts', [firewall], [change]), 'passed')
})

twinTest.run()
