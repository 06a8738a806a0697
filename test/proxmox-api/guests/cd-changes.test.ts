/** Changing the CD of a running VM that closes its tray, on simulated hosts. */
import { writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { hostFilePath, readHostFile, startTestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

function render(cd: string, disks?: object) {
  const create = { image: 'local:import/talos.qcow2', cdroms: { ide0: cd }, disks }
  const guest = { type: 'vm', vmid: 110, node: 'pve1', os: 'other', addresses: { public: '192.0.2.110' }, create }
  return renderGuestLab({
    'nodes/pve2.yaml': null,
    'services/hosts.yaml': null,
    'guests/wiki.yaml': JSON.stringify(guest),
  })
}

test('only the CD is set again, and a tray that never stays open causes a rollback', () => {
  const first = render('local:iso/a.iso')
  const options = { proxmox: 'clustered', uncreatedGuests: ['wiki'] } as const
  return useAndClose(startTestBench(first, 20, renderers, options), async (bench) => {
    const closeTray = (times: number) =>
      writeFileSync(hostFilePath(bench, 'pve1', 'run/sim/closes-tray'), '\n'.repeat(times))
    const readConfig = () => readHostFile(bench, 'pve1', 'etc/pve/nodes/pve1/qemu-server/110.conf')
    await expectSuccess(bench.deploy(first))

    closeTray(6)
    const { exit, failure } = await bench.deploy(render('none'))
    assert.is(exit, 3, failure?.now)
    assert.match(JSON.stringify(failure), "Tray of device 'ide0' is not open")
    assert.equal(readConfig().match(/^ide0: [^,]*/gm), ['ide0: local:iso/a.iso'])

    closeTray(5)
    await expectSuccess(bench.deploy(render('none', { scsi1: { disk: '1GiB' } })))
    assert.equal(readConfig().match(/^(ide0|scsi1|unused\d+): [^,]*/gm), [
      'ide0: none',
      'scsi1: local-lvm:vm-110-disk-1',
    ])
  })
})

test.run()
