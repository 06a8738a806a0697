/** Tests WireGuard peers on real machines, with the profiles that `quorate peer` prints. */
import * as assert from 'uvu/assert'
import { generateDeviceKeys } from '../../renderers/wireguard-peers/device-keys.ts'
import type { LabEdit } from '../edited-lab.ts'
import { runTwinProgram, twinTest } from './rehearse.ts'

twinTest('a peer reaches only its allowed targets, also while peers change and while one node is off', async () => {
  const firewall: LabEdit = ['services/firewall.yaml', null, 'hosts: [all]\n']
  // This change only puts the packages for peers into the image.
  const peers = `peers: { laptop: { publicKey: ${generateDeviceKeys().publicKey}, reach: [dns1] } }\n`
  const change: LabEdit = ['services/wireguard.yaml', null, peers]
  assert.is(await runTwinProgram('docs/examples/demo', 'peers.ts', [firewall], [change]), 'passed')
})

twinTest.run()
