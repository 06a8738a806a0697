import * as assert from 'uvu/assert'
import type { PvecmResult } from './inside/pvecm.ts'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'

twinTest('pvecm joins three fresh nodes into a cluster, and an isolated node keeps its old /etc/pve', async () => {
  const found = JSON.parse(await runTwinProgram('docs/examples/demo', 'pvecm.ts', [])) as PvecmResult
  assert.equal(found.alone, ['pve1', 'pve2', 'pve3'])
  assert.equal(found.together, ['pve1', 'pve1', 'pve1'])
  assert.match(found.halfway, /Permission denied|Operation not permitted/)
  assert.equal(
    found.joined,
    ['pve2', 'pve3'].map((node) => `successfully added node '${node}' to cluster.`),
  )
  assert.equal([...new Set(found.quorate)], ['Quorate:          Yes\nsame'])
  assert.equal(found.policies, ['0', '0', '0'], 'corosync has no real-time priority on the shared CPUs')
  assert.equal(found.members.cluster, { name: 'small', version: 3, nodes: 3, quorate: 1 })
  assert.equal(Object.keys(found.members.nodelist), ['pve1', 'pve2', 'pve3'])
  assert.match(found.first, 'Operation not permitted')
  assert.match(found.later, 'Permission denied')
  assert.is(found.modes, '440\n555\n500')
  assert.equal([found.old, found.back], ['old', 'new'])
  assert.equal(rehearsalLeftovers(), [])
})

twinTest.run()
