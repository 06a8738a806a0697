import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabEdit } from '../edited-lab.ts'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'

const haproxy = {
  hosts: ['pve1', 'pve2'],
  frontends: { ssh: { mode: 'tcp', listen: [{ network: 'services', port: 2201 }], backend: 'ssh' } },
  backends: { ssh: { mode: 'tcp', network: 'services', port: 22, servers: { pve3: {} } } },
}
const edits: readonly LabEdit[] = [['services/haproxy.yaml', null, JSON.stringify(haproxy)]]

twinTest('a deployment repairs or removes services that are down, and spares the last healthy member', async () => {
  assert.is(await runTwinProgram('docs/examples/demo', 'repair.ts', edits), 'passed')
  assert.equal(rehearsalLeftovers(), [])
})

test.run()
