/** Three nodes on one LAN, without VPNs. first-day-rented.test.ts covers rented servers. */
import * as assert from 'uvu/assert'
import { serverInitOptions, stepsAfterServerInit, typeSteps } from '../docs/first-day.ts'
import { assertExampleGuestWorks, bootHomeLan, createWorkstation } from './harness/first-day.ts'
import type { ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser } from './harness/user.ts'

const test = sequentialSuite('first day with three nodes')
let nodes: ProxmoxNodes

test('the commands of docs/start/ lead to a cluster with a running container', async () => {
  nodes = await bootHomeLan({ pve1: 11, pve2: 12, pve3: 13 })
  const user = await createLabUser(serverInitOptions('Three nodes'), nodes)
  await typeSteps(stepsAfterServerInit('Three nodes'), createWorkstation(user, nodes))
  assert.match(await nodes.sh('pve3', 'pvecm status'), /Total votes: +3\n[^]*Flags: +Quorate/)
  await assertExampleGuestWorks(user, nodes)
})

test.after(() => nodes.twin.close())
test.run()
