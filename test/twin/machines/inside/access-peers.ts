/** A program for `runTwinProgram`, for a cluster that the Proxmox VE test doubles have formed. */
import * as assert from 'uvu/assert'
import { startCustomItemTwin } from './custom-operator.ts'

const { deployItems, sh, pass } = await startCustomItemTwin()
const sshd = (text: string) => ({ sshd: { files: { '/etc/ssh/sshd_config.d/40-lab.conf': text } } })

await deployItems(sshd('MaxAuthTries 4\n'))
assert.match(await deployItems(sshd('DenyUsers root@198.51.100.23\n'), 3), 'root can no longer log in to n1 from n3')
await sh('n3', 'ssh -o BatchMode=yes -o StrictHostKeyChecking=accept-new 198.51.100.21 true')
await pass()
