/** Guest configurations as qm and pct write them, and a node to import them from. */
import * as fc from 'fast-check'
import type { ScannedHost } from '../../scripts/lib/inventory/scan-hosts.ts'
import { importFromFiles, rootOwnedFile, type FilesByHost } from './import-from-files.ts'

export const nodeInterfaces = `auto lo
iface lo inet loopback

auto vmbr0
iface vmbr0 inet static
\taddress 10.0.1.11/24
\tgateway 10.0.1.1
\tbridge-ports eno1
\tbridge-stp off
\tbridge-fd 0
\tbridge-vlan-aware yes
\tbridge-vids 2-4094

auto vmbr0.30
iface vmbr0.30 inet static
\taddress 10.30.0.11/24
`

export const guestConfigPath = (type: 'lxc' | 'vm', vmid: number) =>
  `/etc/pve/nodes/pve1/${type === 'vm' ? 'qemu-server' : 'lxc'}/${vmid}.conf`

/** `texts` are the files of pve1 by path. `named` are the guests that the import logs in to. */
export function importNodeWithGuests(
  texts: Readonly<Record<string, string>>,
  named: Readonly<Record<string, Partial<ScannedHost>>> = {},
) {
  const all = Object.entries({ '/etc/network/interfaces': nodeInterfaces, ...texts })
  const files: FilesByHost = {
    pve1: Object.fromEntries(all.map(([path, text]) => [path, rootOwnedFile(text)])),
    ...Object.fromEntries(Object.keys(named).map((name) => [name, {}])),
  }
  return importFromFiles(files, 'proxmox', { pve1: '10.0.1.11' }, [], {}, named)
}

const oneOf = (...lines: readonly string[]) => fc.constantFrom(...lines)
const maybe = (...lines: readonly string[]) => oneOf('', ...lines)

/** "#" stands for the VMID, which is also the last byte of each address. */
const nicPlaces = [
  ['bridge=vmbr0', '10.0.1'],
  ['bridge=vmbr0,tag=20', '10.20.0'],
  ['bridge=vmbr0,tag=30', '10.30.0'],
  ['bridge=vnet1', '10.40.0'],
  ['bridge=vnet1,tag=7', '10.41.0'],
] as const

const nics = fc.uniqueArray(
  fc.record({
    place: fc.constantFrom(...nicPlaces),
    ip: oneOf('ip=NET.#/24', 'gw=NET.1,ip=NET.#/24', 'ip=dhcp', 'ip=NET.#/24,ip6=auto', 'ip=dhcp,ip6=dhcp', ''),
    more: maybe(',firewall=1', ',mtu=1400', ',link_down=1,rate=50'),
  }),
  { minLength: 1, maxLength: 3, selector: ({ place }) => place[0] },
)

const containerNics = nics.map((all) =>
  all.map(({ place: [place, net], ip, more }, index) => {
    const addresses = (ip === '' ? 'ip=dhcp' : ip).replaceAll('NET', net)
    const gateway = index === 0 ? addresses : addresses.replace(/^gw=[^,]*,/, '')
    return `net${index * 2}: name=eth${index},${place}${more},hwaddr=BC:24:11:00:00:0${index},${gateway},type=veth`
  }),
)

const vmNics = nics.map((all) =>
  all.flatMap(({ place: [place, net], ip, more }, index) => [
    `net${index}: ${index === 1 ? 'e1000' : 'virtio'}=BC:24:11:00:01:0${index},${place}${more}`,
    ip === '' ? '' : `ipconfig${index}: ${(index === 0 ? ip : ip.replace(/^gw=[^,]*,/, '')).replaceAll('NET', net)}`,
  ]),
)

const commonLines = [
  maybe('cores: 2', 'cores: 12'),
  maybe('memory: 512', 'memory: 1536', 'memory: 32768'),
  maybe('onboot: 0', 'onboot: 1'),
  maybe('startup: order=2', 'startup: order=1,up=60', 'startup: up=30'),
  maybe('tags: critical;server'),
  maybe('cpulimit: 0.5', 'cpuunits: 1000', 'protection: 1'),
  maybe('nameserver: 10.0.1.1 10.0.1.2', 'searchdomain: home.example.org'),
  maybe('', 'hookscript: local:snippets/hook.sh', 'lock: backup', 'unused0: local-lvm:vm-#-disk-9'),
]

const containerLines = [
  oneOf('arch: amd64'),
  oneOf('hostname: guest#', 'hostname: Guest#.example.org'),
  oneOf('ostype: debian', 'ostype: ubuntu', 'ostype: alpine', 'ostype: unmanaged'),
  oneOf(
    'rootfs: local-lvm:vm-#-disk-0,size=8G',
    'rootfs: local:#/vm-#-disk-0.raw,mountoptions=noatime,size=8704M',
    'rootfs: tank:subvol-#-disk-0,acl=1,size=2T',
    'rootfs: tank:subvol-#-disk-0,size=0T',
  ),
  maybe('swap: 0', 'swap: 512'),
  maybe('unprivileged: 1', 'unprivileged: 0'),
  maybe('features: nesting=1', 'features: nesting=1,keyctl=1', 'features: fuse=1,mknod=1,mount=nfs;cifs,nesting=0'),
  maybe('mp0: /tank/media,mp=/media', 'mp0: /mnt/pve/nas,mp=/nas,ro=1,shared=1', 'mp0: /tank/my files,mp=/files'),
  maybe('mp2: tank:subvol-#-disk-1,mp=/data,backup=1,size=50G', 'mp2: tank:subvol-#-disk-1,mp=/data/,size=50G'),
  maybe('mp3: tank:subvol-#-disk-2,mp=/odd,size=100M', 'mp3: /dev/sdb1,mp=/raw', 'mp3: /srv,mp=/srv,backup=0,ro=0'),
  maybe('dev0: /dev/net/tun', 'dev0: /dev/dri/renderD128,gid=104', 'dev0: path=/dev/kfd,mode=0666,uid=0'),
  maybe('dev3: /dev/ttyUSB0,deny-write=1'),
  maybe('timezone: Europe/Madrid', 'tty: 0', 'console: 0'),
  maybe('lxc.cgroup2.devices.allow: c 226:* rwm\nlxc.cap.drop: '),
]

const vmLines = [
  oneOf('name: guest#', 'name: Guest#'),
  oneOf('ostype: l26', 'ostype: win11', 'ostype: other'),
  oneOf('meta: creation-qemu=9.2.0,ctime=1700000000\nsmbios1: uuid=00000000-0000-4000-8000-000000000#'),
  oneOf(
    'boot: order=scsi0;ide2;net0\nscsi0: local-lvm:vm-#-disk-0,iothread=1,size=32G',
    'boot: order=virtio0\nscsi0: tank:vm-#-disk-5,size=1T\nvirtio0: local:#/vm-#-disk-0.qcow2,size=70G',
    'boot: cdn\nbootdisk: sata0\nsata0: local-lvm:vm-#-disk-0,size=16G',
    'scsi0: local-lvm:base-900-disk-0/vm-#-disk-0,discard=on,size=3584M',
    'boot: order=net0',
  ),
  maybe('scsi1: tank:vm-#-disk-1,backup=0,size=400G', 'scsi1: /dev/disk/by-id/ata-DISK,size=13039G'),
  maybe('virtio3: local-lvm:vm-#-disk-2,cache=writeback,size=10G', 'virtio3: local-lvm:vm-#-disk-2,size=150M'),
  maybe('ide2: none,media=cdrom', 'ide2: local:iso/a.iso,media=cdrom,size=2G', 'ide2: tank:vm-#-cloudinit,media=cdrom'),
  maybe('cpu: host', 'cpu: x86-64-v2-AES', 'cpu: host,hidden=1,flags=+pcid;+aes', 'cpu: cputype=kvm64'),
  maybe('machine: q35', 'machine: pc-q35-8.0', 'machine: q35,viommu=intel', 'machine: pc-i440fx-9.2+pve1'),
  maybe(
    'bios: seabios',
    'bios: ovmf',
    'bios: ovmf\nefidisk0: local-lvm:vm-#-disk-3,size=4M',
    'bios: ovmf\nefidisk0: local-lvm:vm-#-disk-3,efitype=4m,pre-enrolled-keys=1,size=4M',
  ),
  maybe('tpmstate0: local-lvm:vm-#-disk-4,size=4M,version=v2.0', 'tpmstate0: local-lvm:vm-#-disk-4,size=4M'),
  maybe('hostpci0: 0000:01:00,pcie=1,romfile=gpu.rom,x-vga=1', 'hostpci0: 02:00.0;02:00.1', 'hostpci0: mapping=gpu'),
  maybe('hostpci2: 0000:49:00.3,rombar=0', 'hostpci2: host=03:00.0,pcie=0', 'hostpci2: 0000:00:02.0,mdev=i915-GVTg'),
  maybe('usb0: host=046d:c52b', 'usb0: spice,usb3=1', 'usb0: host=0x10C4:0xEA60'),
  maybe('usb3: host=1-2.3,usb3=1', 'usb3: mapping=zigbee'),
  maybe('agent: 1', 'agent: enabled=1,fstrim_cloned_disks=1'),
  maybe('balloon: 0', 'numa: 0\nsockets: 1', 'scsihw: virtio-scsi-pci'),
  maybe('serial0: socket\nvga: serial0', 'audio0: device=ich9-intel-hda,driver=spice\nvga: qxl,memory=32'),
  maybe('args: -cpu host,kvm=off', 'cipassword: $5$salt$hash\nciuser: admin', 'cicustom: user=local:snippets/u.yaml'),
]

function configText(lines: readonly fc.Arbitrary<string>[], nicLines: fc.Arbitrary<string[]>, pending: string) {
  const sections = maybe(
    '\n[before-update]\nmemory: 64\nsnaptime: 1700000000\n',
    `\n[${pending}]\ncores: 3\ndelete: memory\n`,
  )
  return fc
    .tuple(maybe('#My notes%3A\n'), fc.tuple(...commonLines, ...lines), nicLines, sections)
    .map(([notes, own, network, rest]) => {
      const sorted = [...own, ...network].flatMap((text) => text.split('\n')).filter((line) => line !== '')
      return `${notes.replace('#', '%%')}${sorted.toSorted().join('\n')}\n${rest}`
    })
}

/** Returns the configurations by path. VMIDs start at 100, and `count` is at most 150. */
export async function sampleGuestConfigs(seed: number, count: number): Promise<Readonly<Record<string, string>>> {
  const guest = fc.oneof(
    fc.tuple(fc.constant('lxc' as const), configText(containerLines, containerNics, 'pve:pending')),
    fc.tuple(fc.constant('vm' as const), configText(vmLines, vmNics, 'PENDING')),
  )
  const guests = await fc.sample(fc.noBias(guest), { seed, numRuns: count })
  return Object.fromEntries(
    guests.map(([type, text], index) => {
      return [guestConfigPath(type, 100 + index), text.replaceAll('#', String(100 + index)).replace('%%', '#')]
    }),
  )
}
