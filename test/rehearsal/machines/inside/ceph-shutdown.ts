/** A program for `runTwinProgram`. The lab is shut down and switched on with real Ceph, which loses no object. */
import * as assert from 'uvu/assert'
import { realCephPool } from '../ceph/cluster.ts'
import { realCephServiceEdit } from '../ceph/lab-edits.ts'
import { startOperatedCeph } from '../ceph/operated-ceph.ts'

const ceph = await startOperatedCeph()
const { nodes, quorate, sh, twin } = ceph
const listNooutHosts = async () => {
  const dump = JSON.parse(await sh('pve1', 'ceph osd dump --format json')) as { crush_node_flags: object }
  // Ceph does not list the hosts by name.
  return Object.keys(dump.crush_node_flags).toSorted()
}

const power = ['services/power.yaml', null, 'switchOn: { nodes: The power button }\nwaitForNodes: 5m\n'] as const
assert.is((await ceph.change([realCephServiceEdit, power])).exit, 0)
await sh('pve1', `echo kept | rados -p ${realCephPool} put note -`)
// The flag of an administrator must stay.
await sh('pve1', 'ceph osd set-group noout pve2')

const off = Promise.all(nodes.map((node) => ceph.waitUntilOff(node)))
assert.is((await quorate('shutdown --apply --confirm pooled')).exit, 0)
await off

await Promise.all(['pve1', 'pve2'].map((node) => twin.powerOn(node)))
assert.equal(await listNooutHosts(), ['pve1', 'pve2', 'pve3'])
await twin.powerOn('pve3')
await ceph.onAllNodes(`timeout 600 sh -c 'while [ -e /var/lib/quorate-power/record.json ]; do sleep 2; done'`)
assert.equal(await listNooutHosts(), ['pve2'])
await sh('pve1', 'ceph osd unset-group noout pve2')
await ceph.waitUntilClean()
assert.is(await sh('pve3', `rados -p ${realCephPool} get note -`), 'kept')
assert.match((await quorate('startup --apply')).out, 'nothing to do')
await ceph.pass()
