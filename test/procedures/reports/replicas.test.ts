/** A restore names the old replicas as ZFS has them afterwards. ZFS is a test double here. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { OrderedGuest } from '../../../renderers/shared/model/ordered-guest.ts'
import type { RestoreContext } from '../../../scripts/lib/deploy/restore/request.ts'
import { planRenamingReplicas } from '../../../scripts/lib/deploy/restore/restore-backup.ts'
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'

test('the result of rename-replicas names exactly the datasets that were renamed', async () => {
  const datasets = new Set(['tank/subvol-110-disk-0 on pve1', 'tank/subvol-110-disk-0 on pve2'])
  const before = [...datasets]
  const stdout = '\n==> storage.cfg\nzfspool: tank\n\tpool tank\n\n==> replication.cfg\nlocal: 110-0\n'
  const commands: HostCommandRunner = {
    query: () => Promise.resolve({ exit: 0, stdout, stderr: '' }),
    run(node, [, verb, from, to]) {
      const isRenamed = verb === 'rename' && datasets.delete(`${from} on ${node}`)
      if (isRenamed) datasets.add(`${to} on ${node}`)
      return Promise.resolve({ exit: Number(!isRenamed), stdout: '', stderr: '' })
    },
  }

  const context = { commands, clock: { now: () => 7000 }, target: { hosts: {} } } as unknown as RestoreContext
  const leftovers = ['pve1', 'pve2'].map((node) => ({ node, id: 'tank:subvol-110-disk-0' }))
  const [operation] = await planRenamingReplicas(context, { vmid: 110, node: 'pve1' } as OrderedGuest, leftovers)
  await operation!.run(context, () => {})

  const renamed = [...datasets].filter((dataset) => !before.includes(dataset))
  assert.equal([renamed.length, operation!.done.match(/tank\/\S+ on \w+/g)], [1, renamed])
})

test.run()
