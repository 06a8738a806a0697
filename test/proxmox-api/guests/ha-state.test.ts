/** Setting the HA state of a guest, on a scripted node. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Cluster } from '../../../scripts/lib/proxmox/cluster.ts'
import { instantClock } from '../../deployment/labs/fake-cluster.ts'

/** The cluster's list is empty, as it is while a guest is lost. `error` is what ha-manager prints. */
function createCluster(resources: string, error = '') {
  const calls: string[] = []
  const commands = {
    query: (_node: string, [program]: readonly string[]) =>
      Promise.resolve({
        exit: 0,
        stdout: program === 'sh' ? `\n==> ha/resources.cfg\n${resources}` : '[]',
        stderr: '',
      }),
    run(_node: string, args: readonly string[]) {
      calls.push(args.join(' '))
      return Promise.resolve({ exit: error === '' ? 0 : 255, stdout: error, stderr: '' })
    },
  }
  return { cluster: new Cluster({ commands, clock: instantClock(2000) }, 'pve1'), calls }
}

test('only a restore sets the HA state of a guest that does not exist', async () => {
  const { cluster, calls } = createCluster('ct: 110\n\tstate disabled\n\nvm: 120\n')
  await cluster.setHaState(110, 'ignored')
  assert.equal(calls, [])
  for (const vmid of [110, 120]) await cluster.setHaState(vmid, 'ignored', { isRestore: true })
  assert.equal(calls, ['ha-manager set ct:110 --state ignored', 'ha-manager set vm:120 --state ignored'])
})

test('a restore skips a guest that HA does not have, or that already has the state', async () => {
  const { cluster, calls } = createCluster('vm: 120\n')
  for (const vmid of [110, 120]) await cluster.setHaState(vmid, 'started', { isRestore: true })
  assert.equal(calls, [])
})

test('a restore goes on if the guest has just left HA, but not after another error', async () => {
  const ignore = (reply: string) =>
    createCluster('vm: 120\n', reply)
      .cluster.setHaState(120, 'ignored', { isRestore: true })
      .then(() => 'went on', String)
  assert.is(await ignore("update resource failed: no such resource 'vm:120'"), 'went on')
  assert.match(await ignore('no quorum!'), 'no quorum!')
})

test.run()
