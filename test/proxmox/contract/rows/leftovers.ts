import type { ContractSection } from '../row.ts'

const migrate = 'qm migrate 651 pve2 --online --with-local-disks'
const drive = String.raw`$(conf 651 | sed -n 's/^ide2: \([^,]*\).*/\1/p')`
/** The test doubles keep a volume as a file, and cannot allocate one. */
const allocate =
  'if [ -n "$R" ]; then : | write "$R/run/volumes/disks.${volume#*:}"; else pvesm alloc disks 651 "${volume##*/}" 4M; fi'

/** pve2 has a VM's cloud-init volume, as it does after a failover to pve1. */
export const leftovers: ContractSection = {
  name: 'leftovers',
  nodes: 'cluster',
  given: 'storages; vm 651 --ide2 disks:cloudinit',
  rows: [
    {
      title: 'the content for a VMID has a cloud-init volume, although the VM is on another node',
      on: 'pve2',
      given: `volume=${drive}; ${allocate}`,
      call: 'pvesh get /nodes/pve2/storage/disks/content --vmid 651 --output-format json',
      json: { volid: /^disks:\S*vm-651-cloudinit/, vmid: 651 },
      doubles: ['simulated'],
      except: { rehearsal: 'it has no cloud-init volumes' },
    },
    {
      title: 'qm migrate fails if its task finds the cloud-init volume on the target',
      call: migrate,
      exit: 'nonzero',
      effect: ['conf_of 651', /nodes\/pve1\//],
      doubles: ['simulated'],
    },
    {
      title: 'pvesm free removes that volume, although the configuration names it',
      on: 'pve2',
      call: `pvesm free "${drive}"`,
      doubles: ['simulated'],
    },
    {
      title: 'qm migrate succeeds without that volume',
      call: migrate,
      effect: ['conf_of 651', /nodes\/pve2\//],
      doubles: ['simulated'],
    },
  ],
}
