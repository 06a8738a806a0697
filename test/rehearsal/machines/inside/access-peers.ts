/** A program for `runTwinProgram`, for a cluster that the Proxmox VE test doubles have formed. */
import * as assert from 'uvu/assert'
import { startCustomItemTwin } from './custom-operator.ts'

const { deployItems, sh, pass } = await startCustomItemTwin()
const sshd = (text: string) => ({ sshd: { files: { '/etc/ssh/sshd_config.d/40-lab.conf': text } } })

await deployItems(sshd('MaxAuthTries 4\n'))
assert.match(await deployItems(sshd('DenyUsers root@198.51.100.23\n'), 3), 'root can no longer log in to n1 from n3')
// sshd -t accepts an address that the host does not have, but sshd exits when it loads it.
await sh('n1', 'echo ListenAddress 203.0.113.9 >/etc/ssh/elsewhere')
assert.match(await deployItems(sshd('Include /etc/ssh/elsewhere\n'), 3), 'n1: rolled back by')
await sh('n3', 'ssh -o BatchMode=yes -o StrictHostKeyChecking=accept-new 198.51.100.21 true')
await pass()
