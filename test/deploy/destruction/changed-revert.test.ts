/** A revert after everything around the guest has changed. Each test continues where the previous one ended. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertContract } from '../../contracts/contract.ts'
import { notesFile } from '../../hosts/state/released-records.ts'
import { deploySmallLab, storagesFile, type SmallBench } from './small-lab.ts'

let bench: SmallBench
let data: readonly string[]

const notes = (storage: string, keys: object = {}) => ({
  'guests/notes.yaml': notesFile({ create: { storage, disk: '4GiB' }, backup: 'daily', ...keys }),
})
const readPruning = () => JSON.parse(bench.read('pve1', 'etc/pve/quorate/destroyed/140')).pruning

test.before(async () => {
  bench = await deploySmallLab({ ...notes('fast'), 'services/proxmox.yaml': storagesFile('safe', 'fast') })
  data = bench.readVolumes()
  bench.sh('pve1', 'pct resize 140 rootfs 6G; for _ in 1 2; do vzdump 140 --storage safe --remove 0; done')
  await bench.deployChange(notes('fast', { destroy: 'notes' }))
})
test.after(() => bench.close())

test('the destruction of a guest with a grown disk and manual backups records its job', () => {
  assert.equal([bench.readVolumes(), readPruning().length], [[], 1])
})

test('it returns from a renamed backup storage, to a storage that the same commit adds', async () => {
  await bench.deployChange({ 'guests/notes.yaml': null, 'services/proxmox.yaml': storagesFile('vault') })
  bench.sh(
    'pve1',
    'for file in run/backups/safe.* run/protected/safe.*; do mv "$file" "${file%/*}/vault.${file#*/safe.}"; done',
  )

  const revert = { ...notes('quick'), 'services/proxmox.yaml': storagesFile('vault', 'quick') }
  const { printed: _printed, ...outcome } = await bench.deployChange(revert)
  assertContract('outcome', outcome)

  assert.equal([bench.readVolumes(), bench.isRunning(140), bench.listJobVmids()], [data, true, '140'])
  assert.match(bench.read('pve1', 'etc/pve/nodes/pve1/lxc/140.conf'), /^rootfs: quick:.*size=6G/m)
  assert.match(outcome.warnings?.join() ?? '', /notes stays at 6GiB/)
  assert.match(outcome.hosts['notes']?.detail ?? '', 'restored from vault:backup/')
  assert.equal([outcome.hosts['pve1']?.outcome, outcome.operations?.[0]?.kind], ['applied', 'prepare-restore'])
})

test('its record then excuses no job, and nothing is left to do', async () => {
  assert.equal(readPruning(), [])
  await bench.assertIdle()
})

test.run()
