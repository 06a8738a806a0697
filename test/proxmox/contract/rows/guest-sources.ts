import { shippedDoubles, type ContractSection } from '../row.ts'

/** A clone for another node uses the calls of pvesh with that node as its target. */
export const guestSources: ContractSection = {
  name: 'guest-sources',
  nodes: 'one',
  given: 'storages; vm 230; container 231; for id in 230 231; do edit_conf $id "1i template: 1"; done',
  rows: [
    {
      title: 'pvesm path prints the path of an image that does not exist',
      call: 'pvesm path local:import/absent.raw',
      stdout: /^\S*\/var\/lib\/vz\/import\/absent\.raw\n$/,
      doubles: ['simulated'],
    },
    {
      title: 'pvesm path prints the path of an ISO, even if the storage lacks that content type',
      call: 'pvesm path local:iso/absent.iso',
      stdout: /^\S*\/var\/lib\/vz\/template\/iso\/absent\.iso\n$/,
      doubles: ['simulated'],
    },
    {
      title: 'pvesm path prints the path of a snippet',
      call: 'pvesm path local:snippets/vendor.yaml',
      stdout: /^\S*\/var\/lib\/vz\/snippets\/vendor\.yaml\n$/,
      doubles: ['simulated'],
    },
    {
      title: 'qm clone copies the disk and the NIC, and the clone is not a template',
      call: 'qm clone 230 232 --full 1 --storage disks --name copy',
      effect: ['conf 232', /^(?![^]*(?:template|lock):)[^]*^name: copy\nnet0: [^]*^scsi0: disks:\S*vm-232-disk-0/m],
      doubles: shippedDoubles,
    },
    {
      title: 'pct clone copies the disk and the NIC, and the clone is not a template',
      call: 'pct clone 231 233 --full 1 --storage disks --hostname copy',
      effect: ['conf 233', /^(?![^]*(?:template|lock):)[^]*^hostname: copy\n[^]*^rootfs: disks:\S*vm-233-disk-0/m],
      doubles: shippedDoubles,
    },
    {
      title: 'pvesh create clones a VM and waits for the task',
      call: 'pvesh create /nodes/pve1/qemu/230/clone --newid 234 --target pve1 --full 1 --storage disks --name copy',
      effect: ['conf 234', /^(?![^]*lock:)[^]*^scsi0: disks:\S*vm-234-disk-0/m],
      doubles: ['simulated'],
    },
    {
      title: 'pvesh create clones a container and waits for the task',
      call: 'pvesh create /nodes/pve1/lxc/231/clone --newid 235 --target pve1 --full 1 --storage disks --hostname copy',
      effect: ['conf 235', /^(?![^]*lock:)[^]*^rootfs: disks:\S*vm-235-disk-0/m],
      doubles: ['simulated'],
    },
    {
      // It generates the drive's image at once, and exits with 2 if the vendor file is missing.
      title: 'qm set adds a cloud-init drive with a vendor file',
      given: `echo '#cloud-config' | write "$R/var/lib/vz/snippets/vendor.yaml"`,
      call: `qm set 232 --scsi30 disks:cloudinit --agent 1 --serial0 socket --ciuser root --ciupgrade 0 --sshkeys "$keys" \
        --cicustom vendor=local:snippets/vendor.yaml`,
      effect: ['conf 232', /^cicustom: vendor=local:snippets\/vendor\.yaml\n[^]*^scsi30: disks:\S*vm-232-cloudinit/m],
      doubles: shippedDoubles,
    },
    {
      title: 'qm create gives a VM an empty disk and an ISO',
      given: `printf '%b\\n' 'dir: isos\\n\\tpath /var/lib/isos\\n\\tcontent iso' | append "$pve/storage.cfg"
        echo installer | write "$R/var/lib/isos/template/iso/a.iso"`,
      call: `qm create 236 --scsi0 disks:1 --boot 'order=scsi0;ide2' --ide2 isos:iso/a.iso,media=cdrom \
        --ide0 disks:cloudinit --ipconfig0 ip=dhcp --cicustom vendor=local:snippets/vendor.yaml`,
      effect: ['conf 236', /^boot: order=scsi0;ide2\n[^]*^ide2: isos:iso\/a\.iso,media=cdrom[^]*^scsi0: .*,size=1G$/m],
      doubles: shippedDoubles,
    },
  ],
}
