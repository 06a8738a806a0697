/** Proxmox VE reports a share as inactive in the query that mounts it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listNodeStorages } from '../../scripts/lib/proxmox/storages.ts'

test('a share that the first query mounts is online, but one that stays inactive is not', async () => {
  let queries = 0
  const query = () => {
    queries += 1
    const rows = [
      { storage: 'nas', type: 'nfs', active: queries > 1 ? 1 : 0 },
      { storage: 'dead', type: 'nfs', active: 0 },
    ]
    return Promise.resolve({ exit: 0, stdout: JSON.stringify(rows), stderr: '' })
  }

  const storages = await listNodeStorages({ query }, 'pve1')
  assert.equal(Object.fromEntries(storages.map(({ id, isActive }) => [id, isActive])), { nas: true, dead: false })
})

test.run()
