/** Two nodes, and a quorum device that has a sudo user like a Raspberry Pi. */
import * as assert from 'uvu/assert'
import { serverInitOptions, stepsAfterServerInit, typeSteps } from '../docs/first-day.ts'
import { assertExampleGuestWorks, bootHomeLan, createWorkstation } from './harness/first-day.ts'
import type { ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser } from './harness/user.ts'

const test = sequentialSuite('first day with two nodes')
let nodes: ProxmoxNodes

test('the commands of docs/start/ lead to three votes and a running container', async () => {
  nodes = await bootHomeLan({ pve1: 11, pve2: 12, pi: 53 })
  await nodes.sh(
    'pi',
    `systemctl stop pvestatd pveproxy pvedaemon pve-ha-lrm pve-ha-crm pvescheduler
    chown -R coroqnetd: /etc/corosync/qnetd; systemctl disable --now corosync-qnetd
    useradd -m -p '*' pi; install -d -o pi /home/pi/.ssh; cat /root/.ssh/authorized_keys* >/home/pi/.ssh/authorized_keys
    echo 'pi ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/pi`,
  )
  const user = await createLabUser(serverInitOptions('Two nodes'), nodes)
  await typeSteps(stepsAfterServerInit('Two nodes'), createWorkstation(user, nodes))
  assert.match(await nodes.sh('pve2', 'pvecm status'), /Total votes: +3\n[^]*Flags: +Quorate Qdevice/)
  await assertExampleGuestWorks(user, nodes)
})

test.after(() => nodes.twin.close())
test.run()
