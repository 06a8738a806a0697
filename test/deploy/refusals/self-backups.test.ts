/** The server of an "existing" backup storage, on a simulated node. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { startBenchForLab } from '../../procedures/restore/recovery-bench.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'

function vm(name: string, vmid: number, keys: object = {}) {
  const guest = { type: 'vm', os: 'other', vmid, node: 'pve1', addresses: { public: `192.0.2.${vmid}` } }
  return { [`guests/${name}.yaml`]: JSON.stringify({ ...guest, create: { image: 'local:import/a.qcow2' }, ...keys }) }
}

const service = {
  version: 9,
  storage: { vault: { existing: 'pbs', content: ['backup'] } },
  backups: { storage: 'vault' },
}
const lab = {
  ...guestLabFiles,
  'nodes/pve2.yaml': null,
  'guests/wiki.yaml': null,
  'services/hosts.yaml': null,
  'services/proxmox.yaml': JSON.stringify(service),
  ...vm('keeper', 150),
  ...vm('mail', 140),
}

test('the default does not back a guest up to a storage that only the nodes know it to serve', () =>
  useAndClose(startBenchForLab(lab), async (bench) => {
    const storage = 'pbs: vault\n\tserver 192.0.2.150\n\tdatastore main\n\tcontent backup\n\n'
    bench.write('pve1', 'etc/pve/storage.cfg', storage + bench.read('pve1', 'etc/pve/storage.cfg'))

    const { failure } = await bench.deploy({ apply: false })
    assertFailure(failure, 'cluster-config-unsafe', ['keeper would be backed up by default to "vault"'])
    assert.not.match(failure?.what ?? '', 'mail')
    assert.match(failure?.next ?? '', 'backup: false  in guests/keeper.yaml')

    await bench.commit(vm('keeper', 150, { backup: false }))
    assert.equal((await bench.deploy({ apply: false })).failure, null)
  }))

test.run()
