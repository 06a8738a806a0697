/** Hardware whose slot or mount point is in use is refused before the first step. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { normalizeGuestConfig } from '../../../renderers/shared/guests/view.ts'
import { refuseGuestHardwareConflict } from '../../../scripts/lib/deploy/refusals/guest-hardware.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { startTestBench } from '../../deployment/bench.ts'
import {
  guestLabYaml,
  hardwareConfigPaths,
  renderHardwareLab,
  type HardwareLab,
} from '../../deployment/labs/guest-lab.ts'

const configs = {
  [hardwareConfigPaths.wiki]: 'mp0: disks:vm-110-disk-1,mp=/srv,size=1G\nrootfs: disks:vm-110-disk-0,size=8G\n',
  [hardwareConfigPaths.shop]: `ide2: disks:vm-111-cloudinit,media=cdrom,size=4M
scsi0: disks:vm-111-disk-0,size=8G
scsi1: disks:vm-111-disk-1,size=50G
scsi2: /dev/disk/by-id/ata-one,size=100G
tpmstate0: disks:vm-111-disk-2,size=4M
usb0: host=10c4:ea60
`,
}

function findRefusal(next: HardwareLab, old: HardwareLab = {}): string {
  const texts = Object.fromEntries(Object.entries(configs).map(([path, text]) => [path, normalizeGuestConfig(text)]))
  const facts = new Map([['pve1', { texts } as HostFacts]])
  try {
    refuseGuestHardwareConflict({ before: renderHardwareLab(old).hosts, target: renderHardwareLab(next), facts })
    return ''
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    assert.is(error.failure.code, 'hardware-conflict')
    return `${error.failure.what}; ${error.failure.next}`
  }
}

const disk = (slot: string, size: number, more: object = {}) => ({
  shop: { disks: { [slot]: { disk: `${size}GiB`, ...more } } },
})

test('a slot or mount point that holds something else is refused', () => {
  assert.match(findRefusal(disk('ide2', 1)), /shop already has disks:vm-111-cloudinit.* in ide2/)
  assert.match(findRefusal(disk('scsi2', 100)), /already has \/dev\/disk.* in scsi2/)
  assert.match(findRefusal(disk('scsi1', 100)), /in scsi1.*write {2}disk: 50GiB/)
  assert.match(findRefusal(disk('scsi1', 50, { storage: 'tank' })), 'qm disk move 111 scsi1 tank --delete 1')
  assert.match(findRefusal({ shop: { tpm: true } }), 'does not replace a TPM')
  assert.match(findRefusal({ shop: { bootDisk: 'sata0', disk: '8GiB' } }), 'has no disk sata0')
  assert.match(findRefusal({ spicePorts: 2 }), 'qm set 111 --delete usb0 && qm set 111 --usb2 host=10c4:ea60')
  assert.match(findRefusal({ wiki: { bindMounts: { '/srv': { source: '/tank' } } } }), 'pct set 110 --delete mp0')
})

test('a disk is adopted at its size, and can grow from then on', () => {
  assert.is(findRefusal(disk('scsi1', 50, { storage: 'disks', backup: false })), '')
  assert.is(findRefusal(disk('scsi1', 100), disk('scsi1', 50)), '')
  assert.is(findRefusal(disk('scsi3', 100, { storage: 'tank' })), '')
})

test('a deployment with a hardware conflict is refused before its first step', async () => {
  const bench = await startTestBench(renderHardwareLab({}), 20, renderers, { proxmox: 'clustered' })
  try {
    const { exit, failure } = await bench.deploy(renderHardwareLab(disk('ide2', 1)))
    assert.equal([exit, failure?.code], [4, 'hardware-conflict'], JSON.stringify(failure))
  } finally {
    await bench.close()
  }
})

test('an option that Proxmox VE would reject stops the dry run, for an existing and for a new guest', async () => {
  const bench = await startTestBench(renderHardwareLab({}), 20, renderers, {
    proxmox: 'clustered',
    uncreatedGuests: ['wiki'],
  })
  try {
    for (const lab of [{ shop: { options: { shares: 50_001 } } }, { wiki: { options: { tty: 7 } } }]) {
      const name = Object.keys(lab).join()
      const accepted = {
        'lab.yaml': `${guestLabYaml}acceptWarnings: [{ rule: option-rejected, subject: ${name}, reason: A test }]\n`,
      }
      const { exit, failure } = await bench.deploy(renderHardwareLab(lab, accepted), { apply: false })
      assert.is(exit, 4)
      assert.match(failure?.what ?? '', `${name} cannot get an option`)
    }
  } finally {
    await bench.close()
  }
})

test.run()
