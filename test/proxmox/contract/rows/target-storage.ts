import type { ContractSection } from '../row.ts'

/** The storage "other" exists only on pve2. The rows follow the source of qemu-server 9.2.6 and pve-container 6.1. */
export const targetStorage: ContractSection = {
  name: 'target-storage',
  nodes: 'cluster',
  given: String.raw`storages 'dir: other\n\tpath /var/lib/other\n\tcontent images,rootdir\n\tnodes pve2'; container 661; vm 662 --ide2 disks:cloudinit`,
  rows: [
    {
      title: 'pct migrate copies the disks to the storage that --target-storage maps theirs to',
      call: 'pct migrate 661 pve2 --target-storage disks:other',
      effect: ['cat "$(conf_of 661)"', /^rootfs: other:/m],
      doubles: ['simulated'],
    },
    {
      title: 'pct migrate fails if the target lacks a storage that is not mapped',
      on: 'pve2',
      call: 'pct migrate 661 pve1',
      exit: 'nonzero',
      effect: ['conf_of 661', /nodes\/pve2\//],
      doubles: ['simulated'],
    },
    {
      title: 'qm set ejects a cloud-init drive',
      call: 'qm set 662 --ide2 none,media=cdrom',
      effect: ['conf 662', /^ide2: none,media=cdrom/m],
      doubles: ['simulated'],
      except: { rehearsal: 'it has no cloud-init volumes' },
    },
    {
      title: 'qm migrate copies the disks to the storage that --targetstorage maps theirs to',
      call: 'qm migrate 662 pve2 --online --with-local-disks --targetstorage disks:other',
      effect: ['cat "$(conf_of 662)"', /^scsi0: other:/m],
      doubles: ['simulated'],
    },
    {
      title: 'qm set creates a cloud-init drive in an empty CD drive',
      on: 'pve2',
      call: 'qm set 662 --ide2 other:cloudinit',
      effect: ['conf 662', /^ide2: other:\S*vm-662-cloudinit/m],
      doubles: ['simulated'],
      except: { rehearsal: 'it has no cloud-init volumes' },
    },
  ],
}
