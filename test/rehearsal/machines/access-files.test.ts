/** Deploys and reverts custom files with the real sshd, nft, visudo and systemd. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabEdit } from '../edited-lab.ts'
import { runTwinProgram, twinTest } from './rehearse.ts'

const lab = 'test/rehearsal/machines/access-lab'
/** Puts nftables into the image. */
const withNftables: LabEdit = ['services/firewall.yaml', null, 'hosts: [nodes]\n']

twinTest('access files are checked and loaded, and a revert takes effect', async () => {
  assert.is(await runTwinProgram(lab, 'access-files.ts', [], [withNftables]), 'passed')
})

twinTest('an sshd file that locks the other Proxmox VE nodes out is rolled back', async () => {
  const edits: readonly LabEdit[] = [
    ['lab.yaml', 'platform: debian', 'platform: proxmox'],
    ['lab.yaml', 'user: alice', 'user: root'],
  ]
  assert.is(await runTwinProgram(lab, 'access-peers.ts', edits), 'passed')
})

test.run()
