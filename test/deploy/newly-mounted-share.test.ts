/** Proxmox VE reports a share as inactive in the query that mounts it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findOfflineStorages } from '../../scripts/lib/deploy/offline-storages.ts'

test('a share that the first query mounts is not offline, but one that stays inactive is', async () => {
  const dead = { id: 'dead', type: 'nfs', isActive: false }
  let queries = 0
  const list = () => {
    queries += 1
    return Promise.resolve([{ id: 'nas', type: 'nfs', isActive: queries > 1 }, dead])
  }
  assert.equal(await findOfflineStorages(list, ['nas', 'dead']), [dead])
})

test.run()
