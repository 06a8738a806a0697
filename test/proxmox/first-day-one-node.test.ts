/** One node at home, described by "init --server", gets a container and then grows to three nodes. */
import * as assert from 'uvu/assert'
import { growthSteps, serverInitOptions, stepsAfterServerInit, typeSteps } from '../docs/first-day.ts'
import { assertExampleGuestWorks, bootHomeLan, createWorkstation } from './harness/first-day.ts'
import type { ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('first day with one node')
let user: LabUser
let nodes: ProxmoxNodes

test('the commands of docs/start/ lead to a running container', async () => {
  nodes = await bootHomeLan({ pve1: 11, pve2: 12, pve3: 13 })
  user = await createLabUser(serverInitOptions('One node'), nodes)
  await typeSteps(stepsAfterServerInit('One node'), createWorkstation(user, nodes))
  await assertExampleGuestWorks(user, nodes)
})

test('the commands of docs/operate/nodes.md add two nodes, and the container keeps running', async () => {
  const readPid = () => nodes.sh('pve1', 'lxc-info -n 110 -pH')
  const pid = await readPid()
  await typeSteps(growthSteps, createWorkstation(user, nodes))
  assert.match(await nodes.sh('pve3', 'pvecm status'), /Total votes: +3\n[^]*Flags: +Quorate/)
  assert.is(await readPid(), pid)
  await assertExampleGuestWorks(user, nodes)
})

test.after(() => nodes.twin.close())
test.run()
