/** Generates configurations of guests, with the spellings that Proxmox VE, its tools and administrators write. */
import * as fc from 'fast-check'

const oneOf = (...values: readonly string[]) => fc.constantFrom(...values)

/** Some of the `options`, after the parts that are always there. */
function properties(first: fc.Arbitrary<string>, options: string): fc.Arbitrary<string> {
  const chosen = fc.uniqueArray(oneOf(...options.split(' ')), { selector: (each) => each.split('=')[0], maxLength: 4 })
  return fc.tuple(first, chosen).map((parts) => parts.flat().join(','))
}

function config(required: Record<string, fc.Arbitrary<string>>, optional: typeof required): fc.Arbitrary<string> {
  const words = [
    '',
    ' ',
    '  ',
    '\t',
    '\r',
    '%0D',
    '%09',
    '%20',
    '%',
    '%25',
    '%3a',
    ':',
    '#',
    'a',
    'é',
    '%C3%A9',
    '%C2%A0',
    '\u3000',
  ]
  const line = fc.array(fc.constantFrom(...words), { maxLength: 3 }).map((parts) => `#${parts.join('')}\n`)
  const notes = fc.array(line, { maxLength: 4 }).map((lines) => lines.join(''))
  const values = fc.record({ ...required, ...optional }, { requiredKeys: Object.keys(required) })
  return fc.tuple(notes, values).map(([comments, settings]) => {
    const lines = Object.entries(settings).map(([key, value]) => `${key}: ${value}\n`)
    return comments + lines.toSorted().join('')
  })
}

const repeat = (keys: string, value: (key: string) => fc.Arbitrary<string>) =>
  Object.fromEntries(keys.split(' ').map((key) => [key, value(key)]))

const volume = (name: string) =>
  oneOf(
    `tank:vm-110-${name},size=8G`,
    `local:110/vm-110-${name}.raw,size=1T`,
    `tank:vm-110-${name},size=2252M`,
    `tank:vm-200-${name},size=4G`,
  )

const path = fc
  .tuple(
    oneOf('/', '//'),
    fc.array(oneOf('srv', 'My Media', 'a:b', '100%', '%3A', 'a|b', "Tom & Jerry's (1)", '"$x*"', 'a\\nb', 'Bücher'), {
      minLength: 1,
      maxLength: 2,
    }),
    oneOf('', '/', '//'),
  )
  .map(([slash, names, end]) => `${slash}${names.join(slash)}${end}`)

const nicOptions = 'tag=10 tag=20 mtu=1400 firewall=1 rate=12.5 link_down=1 trunks=1;2'
const common = {
  cores: oneOf('2'),
  memory: oneOf('2048'),
  onboot: oneOf('0', '1'),
  startup: oneOf('order=1,up=30', '2,down=90'),
}

export const containerConfigs = config(
  { hostname: oneOf('wiki'), rootfs: properties(volume('disk-0'), 'acl=1 quota=no mountoptions=noatime;nosuid') },
  {
    ...common,
    ...repeat('mp0 mp1 mp10', (key) =>
      properties(
        fc.oneof(
          fc.tuple(volume(key), path).map(([each, folder]) => `${each},mp=${folder.replace(/\/*$/, `/${key}$&`)}`),
          volume(key).map((each) => `${each},mp=${{ mp0: '/data/', mp1: '/data' }[key] ?? 'other'}`),
          fc.tuple(path, path).map(([source, folder]) => `${source},mp=${folder}`),
          oneOf('/tank,mp=/srv', 'volume=/mnt/pve/nas/a,mp=/a:b/', '/dev/sdb,mp=//disk', '/,mp=srv', '/tank,mp=/a=b'),
        ),
        'backup=1 backup=0 ro=1 ro=off shared=yes replicate=0 acl=on',
      ),
    ),
    ...repeat('dev0 dev1', () =>
      properties(
        oneOf('/dev/net/tun', 'path=/dev/dri/card0', '/dev/serial/a:b', '/dev//net/tun/', '/dev/disk/by-label/a b'),
        'uid=0 uid=5 gid=44 mode=0660 mode=0666 deny-write=1',
      ),
    ),
    ...repeat('net0 net2 net10', (key) =>
      properties(
        oneOf(`name=${key.replace('net', 'eth')},bridge=vmbr0,type=veth`, 'name=lan,bridge=vmbr1'),
        `${nicOptions} hwaddr=02:aa:00:00:00:01 ip=dhcp ip=192.0.2.5/24 gw=192.0.2.1 ip6=auto`,
      ),
    ),
    features: oneOf('nesting=1,keyctl=1', 'mount=nfs;cifs,fuse=0'),
    ostype: oneOf('debian', 'alpine'),
    swap: oneOf('0', '512'),
    unprivileged: oneOf('1'),
  },
)

export const vmConfigs = config(
  { name: oneOf('shop') },
  {
    ...common,
    ...repeat('scsi0 scsi1 virtio0 sata1 ide0 ide2', (key) =>
      fc.oneof(
        properties(
          fc.oneof(volume(key), oneOf('/dev/disk/by-id/ata-a:1,size=100G', 'file=/dev/sdb', 'san:0.0.1.lun')),
          'backup=0 backup=yes discard=on iothread=1 cache=none ssd=on replicate=0 shared=1',
        ),
        oneOf(
          'none,media=cdrom',
          'local:iso/a.iso,media=cdrom,size=1G',
          'tank:vm-110-cloudinit,media=cdrom',
          'cdrom,media=cdrom',
        ),
      ),
    ),
    ...repeat('hostpci0 hostpci1', () =>
      properties(
        oneOf('01:00', 'host=0000:0A:00.1', 'mapping=gpu-a', '02:00.0;02:00.1'),
        'pcie=1 x-vga=on rombar=0 rombar=1 mdev=i915 romfile=a.rom vendor-id=0x10de',
      ),
    ),
    ...repeat('usb0 usb1', () =>
      properties(oneOf('host=10C4:ea60', '0x046d:0xc52b', 'host=1-2.3', 'mapping=key', 'spice'), 'usb3=1'),
    ),
    ...repeat('net0 net1', () =>
      properties(
        oneOf('virtio=BC:24:11:00:00:01,bridge=vmbr0', 'e1000=02:aa:00:00:00:02,bridge=vmbr1', 'virtio,bridge=vmbr0'),
        nicOptions,
      ),
    ),
    ipconfig0: oneOf('ip=dhcp', 'ip=192.0.2.5/24,gw=192.0.2.1,ip6=auto'),
    bios: oneOf('ovmf'),
    boot: oneOf('order=virtio0;scsi0', 'order=ide2;sata1'),
    cpu: oneOf('host', 'cputype=kvm64,flags=+aes'),
    efidisk0: properties(volume('efi'), 'efitype=4m pre-enrolled-keys=1'),
    machine: oneOf('q35', 'pc-q35-9.0', 'pc-i440fx-8.1,viommu=virtio'),
    ostype: oneOf('l26', 'win11'),
    tpmstate0: properties(oneOf('tank:vm-110-tpm,size=4M'), 'version=v2.0'),
  },
)
