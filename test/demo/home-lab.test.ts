/** Deploys the manual's home lab to simulated hosts. */
import { cpSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { removeHostFolders } from '../deployment/remove-hosts.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { quorate } from '../docs/typing.ts'
import { createTempFolder } from '../tools/folders.ts'

const folder = mkdtempSync(join(tmpdir(), 'quorate-home-'))
test.after(() => removeHostFolders(folder))

test('the home lab deploys in the demo, and a node that loses its NIC rolls back', async () => {
  // In the repository, the demo would first deploy the lab as the main branch has it.
  const lab = join(createTempFolder(), 'lab')
  cpSync(join(repositoryRoot, 'docs/examples/home'), lab, { recursive: true })
  const { exit, said, out } = await quorate(['demo', '--lab', lab, '--folder', folder, '--json'])
  assert.is(exit, 0, said)
  const { first, mistake } = JSON.parse(out).outcomes
  assert.equal(
    Object.keys(first.hosts).filter((host) => first.hosts[host].outcome === 'applied'),
    ['docker', 'homeassistant', 'pve1', 'pve2', 'pve3', 'talos1', 'talos2', 'talos3', 'wiki'],
  )
  assert.is(mistake.hosts.pve3.outcome, 'reverted')
  // The lab has no MTU to lower, so the demo makes no good change and writes no plan.
  assert.match(said, /^2 {2}A bad change/m)
  assert.not.match(said, /plan\.json|comment\.md/)
})

test.run()
