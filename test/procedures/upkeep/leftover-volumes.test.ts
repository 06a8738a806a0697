/** `upkeep` and `maintenance` with a cloud-init volume that a failover has left on another node. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertFailure } from '../../tools/assert-refused.ts'
import { createClusterDouble } from '../maintenance/cluster-double.ts'

/** Turns a guest of pve1 into a VM, whose cloud-init volume is also on `node`. */
function leaveVolume(name: string, node: string, lines = '') {
  const cluster = createClusterDouble()
  const guest = cluster.byName(name)
  const volume = `tank:vm-${guest.vmid}-cloudinit`
  Object.assign(guest, { type: 'qemu', config: `sata1: ${volume},media=cdrom\n${lines}` })
  cluster.setup.leftovers[node] = [volume]
  return { cluster, guest, advice: `run "pvesm free ${volume}" on ${node}` }
}

for (const [kind, name, node] of [
  ['an HA', 'web', 'pve3'],
  ['a replicated', 'cache', 'pve2'],
] as const)
  for (const command of ['upkeep', 'maintenance'])
    test(`${command} keeps ${kind} VM running, and continues once its leftover volume is freed`, async () => {
      const { cluster, guest, advice } = leaveVolume(name, node)
      const run = () => (command === 'upkeep' ? cluster.update() : cluster.run('start'))

      const { failure } = await run()
      assertFailure(failure, 'guest-migration-blocked', [`guest ${guest.vmid}`])
      assert.match(failure?.next ?? '', `${advice}; then run "quorate ${command} `)
      assert.equal([guest.node, guest.status], ['pve1', 'running'])

      cluster.setup.leftovers = {}
      assert.is((await run()).failure, null)
      assert.equal([guest.node, guest.status], [command === 'upkeep' ? 'pve1' : node, 'running'])
    })

test('a VM on shared storage takes a node without a leftover volume', async () => {
  const { cluster, guest } = leaveVolume('cache', 'pve2', 'scsi0: vms:vm-111-disk-0\n')
  cluster.setup.files['storage.cfg'] = 'rbd: vms\n\tpool vms\n'
  assert.is((await cluster.run('start')).failure, null)
  assert.is(guest.node, 'pve3')
})

test('a cloud-init volume on shared storage is not a leftover', async () => {
  const { cluster } = leaveVolume('cache', 'pve2')
  cluster.setup.files['storage.cfg'] = 'rbd: tank\n\tpool tank\n'
  const details: string[] = []
  const { failure } = await cluster.run('start', { apply: false, reportProgress: (_, text) => details.push(text) })
  assert.is(failure, null)
  assert.not.match(details.join(), 'pvesm free')
})

test('a leftover volume stops nothing if the VM cannot migrate anyway', async () => {
  const { cluster, guest } = leaveVolume('web', 'pve2', 'hostpci0: 0000:01:00.0\n')
  assert.is((await cluster.run('start')).failure, null)
  assert.equal([guest.node, guest.status], ['pve1', 'stopped'])
})

test('a VM that cannot return keeps running where it is, and the run prints the command', async () => {
  const { cluster, guest, advice } = leaveVolume('cache', 'pve1')
  await cluster.run('start')
  const details: string[] = []
  assert.is((await cluster.run('end', { reportProgress: (_, text) => details.push(text) })).failure, null)
  assert.equal([guest.node, guest.status], ['pve2', 'running'])
  assert.match(details.join(), advice)
})

test.run()
