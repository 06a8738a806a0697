import { shippedDoubles, type ContractSection } from '../row.ts'

export const guestHardware: ContractSection = {
  name: 'guest-hardware',
  nodes: 'one',
  given: 'storages; provide_images; container 140',
  rows: [
    {
      title: 'qm create allocates an EFI disk',
      call: 'qm create 240 --name uefi --memory 64 --scsihw virtio-scsi-single --machine q35 --bios ovmf --efidisk0 disks:1,efitype=4m,pre-enrolled-keys=0 --scsi30 disks:cloudinit --balloon 0',
      effect: [
        'conf 240',
        /^balloon: 0\nbios: ovmf\n[^]*^efidisk0: disks:\S*vm-240-disk-0\S*,efitype=4m,pre-enrolled-keys=0,size=[^]*^scsi30: disks:\S*vm-240-cloudinit/m,
      ],
      doubles: shippedDoubles,
    },
    {
      title: 'qm set allocates a disk and a TPM state, and stores devices as they are given',
      call: `qm set 240 --scsi1 disks:1,backup=0 --tpmstate0 disks:1,version=v2.0 --hostpci0 0000:01:00,x-vga=1,pcie=1 \
        --usb1 host=10c4:ea60 --allow-ksm 0`,
      effect: [
        'conf 240',
        /^allow-ksm: 0\n[^]*^hostpci0: 0000:01:00,x-vga=1,pcie=1\n[^]*^scsi1: disks:\S*,backup=0,size=1G\n[^]*^tpmstate0: disks:\S*,version=v2.0[^]*^usb1: host=10c4:ea60$/m,
      ],
      doubles: shippedDoubles,
    },
    {
      title: 'qm set takes a value after "=" as text',
      call: 'qm set 240 --tablet=--skiplock',
      exit: 'nonzero',
      stderr: /400 unable to parse boolean option/,
      doubles: shippedDoubles,
    },
    {
      title: 'qm set refuses an unknown key',
      call: 'qm set 240 --nothing 1',
      exit: 'nonzero',
      stderr: /Unknown option: nothing/,
      doubles: shippedDoubles,
    },
    {
      title: 'pct set stores a bind mount and a device, and a description as encoded comments',
      call: `pct set 140 --mp0 /srv,mp=/media,ro=1 --dev0 /dev/null,gid=44 "--description=$(printf -- '-a: 1%%\\nb')"`,
      effect: ['conf 140', /^#-a%3A 1%25\n#b\n[^]*^dev0: \/dev\/null,gid=44\n[^]*^mp0: \/srv,mp=\/media,ro=1$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'pct set keeps a description with non-ASCII characters in a UTF-8 locale',
      call: 'LC_ALL=C.UTF-8 pct set 140 --description=café',
      effect: ['conf 140', /^#caf%C3%A9$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'pct set changes a mount point in the call that protects the container',
      call: 'pct set 140 --mp0 /srv,mp=/media --protection 1',
      effect: ['conf 140', /^mp0: \/srv,mp=\/media\n[^]*^protection: 1$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'pct set refuses a mount point for a protected container, even in the call that ends the protection',
      call: 'pct set 140 --mp1 /srv,mp=/other --protection 0',
      exit: 'nonzero',
      stderr: /can't update CT 140 drive 'mp1' - protection mode enabled/,
      doubles: shippedDoubles,
    },
    {
      title: 'pct set refuses to remove a mount point of a protected container',
      call: 'pct set 140 --delete protection,mp0',
      exit: 'nonzero',
      stderr: /can't remove CT 140 drive 'mp0' - protection mode enabled/,
      doubles: shippedDoubles,
    },
    {
      title: 'pct set removes the protection',
      call: 'pct set 140 --delete protection',
      effect: ['conf 140', /^(?![^]*protection)[^]*\nmp0: /],
      doubles: shippedDoubles,
    },
    {
      title: 'pct set removes a bind mount, a device and the description',
      call: 'pct set 140 --delete mp0,dev0,description',
      effect: ['conf 140', /^(?![^]*(?:#|dev0|mp0|unused))[^]*rootfs/],
      doubles: shippedDoubles,
    },
  ],
}

/** The volume in a key of a guest's configuration, for a shell. */
const volumeOf = (vmid: number, key: string) => `"$(conf ${vmid} | sed -n '/^\\[/q;s/^${key}: \\([^,]*\\).*/\\1/p')"`

export const guestDisks: ContractSection = {
  name: 'guest-disks',
  nodes: 'one',
  given: `storages 'dir: more\\n\\tpath /var/lib/more\\n\\tcontent images,rootdir'; container 141; vm 241; vm 242
    pct set 141 --mp0 disks:1,mp=/srv >&2; qm set 241 --scsi1 disks:1,ssd=1 --sata0 disks:1 >&2`,
  rows: [
    {
      title: 'qm set keeps a detached disk as unused, without its options',
      call: 'qm set 241 --delete scsi1',
      effect: ['conf 241', /^(?![^]*scsi1)[^]*^unused0: disks:\S*vm-241-disk-\d[.a-z]*$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'qm set attaches an unused disk with the size that the storage reports',
      call: `qm set 241 --scsi1 ${volumeOf(241, 'unused0')},size=9G`,
      effect: ['conf 241 | grep -e scsi1 -e unused', /^scsi1: disks:\S*,size=1G\n$/],
      doubles: shippedDoubles,
    },
    {
      title: 'qm set forgets a detached volume of another VM',
      call: `qm set 242 --scsi1 ${volumeOf(241, 'scsi1')} && qm set 242 --delete scsi1`,
      effect: ['conf 242', /^(?![^]*(?:scsi1|unused))[^]*scsi0/],
      doubles: shippedDoubles,
    },
    {
      title: 'qm set keeps both the copy and the source of a moved disk as unused',
      given: 'qm disk move 241 scsi1 more >&2',
      call: 'qm set 241 --delete scsi1',
      effect: ['conf 241', /^unused0: disks:\S*\nunused1: more:\S*vm-241-disk-0[.a-z]*$/m],
      doubles: shippedDoubles,
    },
    {
      title: 'a pending line of a VM keeps the size from before a resize, until the disk is set again',
      given: 'qm start 241',
      call: `qm set 241 --sata0 ${volumeOf(241, 'sata0')},ssd=1 && qm disk resize 241 sata0 2G &&
        conf 241 | grep sata0: && qm set 241 --sata0 ${volumeOf(241, 'sata0')},ssd=1`,
      stdout: /^sata0: \S*,size=2G\nsata0: \S*size=1G/m,
      effect: ['conf 241 | grep sata0:', /^sata0: \S*,size=2G\nsata0: \S*size=2G\S*\n$/],
      doubles: shippedDoubles,
    },
    {
      title: 'qm set cancels the pending removal of a disk that it is given again',
      call: `qm set 241 --delete sata0 && conf 241 | grep delete && qm set 241 --sata0 ${volumeOf(241, 'sata0')}`,
      stdout: /^delete: sata0$/m,
      effect: ['conf 241; qm stop 241', /^(?![^]*PENDING)[^]*\nsata0: /],
      doubles: shippedDoubles,
    },
    {
      title: 'pct set keeps a detached mount point as unused, and attaches it again',
      call: `pct set 141 --delete mp0 && conf 141 | grep unused && pct set 141 --mp3 ${volumeOf(141, 'unused0')},mp=/srv`,
      stdout: /^unused0: disks:/m,
      effect: ['conf 141 | grep -e ^mp -e unused', /^mp3: disks:\S*,mp=\/srv,size=1G\n$/],
      doubles: shippedDoubles,
    },
    {
      title: 'qm disk move gives a disk a new volume, and deletes the old one',
      call: 'qm disk move 242 scsi0 more --delete 1',
      effect: ['conf 242 | grep -e ^scsi0 -e unused', /^scsi0: more:\S*\n$/],
      doubles: shippedDoubles,
    },
    {
      title: 'pct move-volume gives a mount point a new volume',
      call: 'pct move-volume 141 mp3 more --delete 1',
      effect: ['conf 141 | grep -e ^mp -e unused', /^mp3: more:\S*,mp=\/srv,size=1G\n$/],
      doubles: shippedDoubles,
    },
  ],
}
