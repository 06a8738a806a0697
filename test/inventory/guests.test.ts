/** What `import` writes for containers and VMs. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { guestConfigPath, importNodeWithGuests, nodeInterfaces } from './guest-configs.ts'

function importGuests(...args: Parameters<typeof importNodeWithGuests>) {
  const { definition, sources, remarks, files } = importNodeWithGuests(...args)
  assert.equal(definition.errors, [])
  assert.equal(
    files.filter(({ same, path }) => path.startsWith('/etc/pve/nodes/') && !['bytes', 'meaning'].includes(same)),
    [],
  )
  const file = (path: string) =>
    parse(sources.find((source) => source.path === path)?.text ?? '{}') as Record<string, unknown>
  const guest = (name: string) => file(`guests/${name}.yaml`)
  return { sources, file, guest, messages: remarks.map(({ message }) => message) }
}

const container = (vmid: number, name: string, ...lines: readonly string[]) => ({
  [guestConfigPath('lxc', vmid)]: [
    `hostname: ${name}`,
    `net0: name=eth0,bridge=vmbr0,ip=10.0.1.${vmid}/24,type=veth`,
    'ostype: debian',
    `rootfs: tank:subvol-${vmid}-disk-0,size=8G`,
    'unprivileged: 1',
    ...lines,
    '',
  ].join('\n'),
})

const vm = (vmid: number, name: string, ...lines: readonly string[]) => ({
  [guestConfigPath('vm', vmid)]: [`name: ${name}`, 'net0: virtio=BC:24:11:00:00:01,bridge=vmbr0', ...lines, ''].join(
    '\n',
  ),
})

test('a VM is imported with its hardware, and unsupported settings are reported without their values', () => {
  const { guest, messages, sources } = importGuests(
    vm(
      120,
      'Desk',
      'args: -cpu host,kvm=off',
      'balloon: 0',
      'bios: ovmf',
      'boot: order=ide2;sata0',
      'cipassword: $5$salt$hash',
      'cores: 4',
      'cpu: host,flags=+aes',
      'efidisk0: tank:vm-120-disk-0,efitype=4m,pre-enrolled-keys=1,size=1M',
      'hookscript: local:snippets/gpu.sh',
      'hostpci0: 0000:01:00,pcie=1,romfile=gpu.rom,x-vga=1',
      'hostpci3: mapping=nic,rombar=0',
      'ide2: local:iso/installer.iso,media=cdrom,size=4G',
      'lock: backup',
      'machine: pc-q35-9.2',
      'memory: 8192',
      'meta: creation-qemu=9.2.0,ctime=1700000000',
      'ostype: win11',
      'sata0: tank:vm-120-disk-1,size=64G',
      'scsi0: slow:vm-120-disk-0,backup=0,size=2T',
      'scsi1: tank:vm-120-disk-3,size=150M',
      'scsi2: /dev/disk/by-id/ata-DISK,size=100G',
      'tpmstate0: tank:vm-120-disk-2,size=4M,version=v2.0',
      'unused0: tank:vm-120-disk-4',
      'usb0: host=046d:c52b,usb3=1',
      'usb1: host=1-2.3',
      '\n[PENDING]\ncores: 6\n\n[before-update]\ncores: 1\n\n[special:cloudinit]\nname: old',
    ),
  )
  assert.equal(guest('desk'), {
    type: 'vm',
    vmid: 120,
    node: 'pve1',
    os: 'other',
    memory: '8GiB',
    addresses: { public: 'dhcp' },
    create: {
      existing: true,
      storage: 'tank',
      disk: '64GiB',
      bootDisk: 'sata0',
      disks: { scsi0: { disk: '2TiB', storage: 'slow', backup: false } },
      nodeDisks: { scsi2: { device: '/dev/disk/by-id/ata-DISK', backup: true, options: { replicate: 1 } } },
      cores: 6,
      cpu: 'host,flags=+aes',
      machine: 'pc-q35-9.2',
      firmware: 'uefi',
      secureBoot: true,
      tpm: true,
      pci: [
        { address: '0000:01:00', pcie: true, primaryGpu: true },
        { mapping: 'nic', romBar: false },
      ],
      usb: [{ id: '046d:c52b', usb3: true }, { port: '1-2.3' }],
      options: { balloon: 0, boot: 'order=ide2;sata0', ostype: 'win11' },
    },
  })
  assert.equal(messages, [
    'these stay on the guest "desk" (120), and are not in the lab: scsi1 (its size is not a whole number of GiB), ' +
      'ide2 (a CD drive), romfile of hostpci0, args, cipassword, hookscript, lock, unused0 (an unused disk), ' +
      'the snapshot "before-update", name',
    'the guest "desk" (120) has pending changes of cores, which apply at its next start; the lab has the new values',
  ])
  assert.not.match(JSON.stringify(sources), 'salt')
})

test('a container is imported with its bind mounts and devices, and only unsupported entries are skipped', () => {
  const { guest, messages } = importGuests(
    container(
      101,
      'media',
      'unprivileged: 0',
      'dev0: /dev/dri/renderD128,gid=104,mode=0666',
      'mp0: /tank/media,mp=/media,ro=1',
      'mp1: /tank/Bücher,mp=/files',
      'mp2: tank:subvol-101-disk-1,mp=/data,backup=1,size=50G',
      'entrypoint: /bin/app --password=hunter2',
      'timezone: Europe/Madrid',
      'lxc.cap.drop: ',
    ),
  )
  assert.equal(guest('media')['create'], {
    storage: 'tank',
    disk: '8GiB',
    privileged: true,
    features: [],
    mounts: { '/data': { disk: '50GiB', backup: true } },
    bindMounts: { '/media': { source: '/tank/media', readOnly: true } },
    devices: { '/dev/dri/renderD128': { gid: 104, mode: '0666' } },
    options: { timezone: 'Europe/Madrid' },
  })
  assert.match(messages[0] ?? '', /: lxc\.cap\.drop, entrypoint \(it may contain a secret\)$/)
  assert.match(messages[1] ?? '', 'create.bindMounts./files of "media" was not imported')
})

test('mounts are imported whatever their spelling, and of two at one place only the one that the lab would manage', () => {
  const { guest, messages } = importGuests(
    container(
      101,
      'media',
      'dev0: /dev//net/tun',
      'mp0: /tank//my films/,mp=/films',
      'mp1: /tank/books,mp=/my books/,ro=1',
      'mp2: tank:subvol-101-disk-1,mp=/data/,size=50G',
      'mp3: tank:subvol-101-disk-2,mp=/data,size=2G',
      'mp4: tank:subvol-101-disk-3,mp=srv/a:b c/,acl=1,size=3G',
      'mp5: /tank/other,mp=/films/',
    ),
  )
  assert.equal(guest('media')['create'], {
    storage: 'tank',
    disk: '8GiB',
    features: [],
    mounts: {
      '/data': { disk: '2GiB', backup: false },
      '/srv/a:b c': { disk: '3GiB', backup: false, options: { acl: 1 } },
    },
    bindMounts: { '/films': { source: '/tank/my films' }, '/my books': { source: '/tank/books', readOnly: true } },
    devices: { '/dev/net/tun': {} },
  })
  assert.match(messages.join(), /: mp2 \(another disk has its mount point\), mp5 \(an earlier one has the same path\)$/)
})

test('os comes from a login, or else from the ostype of a container, and is never guessed', () => {
  const standing = [{ interface: 'ens18', address: '10.0.1.41/24' }]
  const { guest } = importGuests(
    {
      ...container(101, 'wiki'),
      ...container(102, 'docker', 'ostype: ubuntu'),
      ...container(103, 'tiny', 'ostype: alpine'),
      ...vm(104, 'talos', 'ostype: l26', 'ipconfig0: ip=10.0.1.104/24'),
      ...vm(105, 'kube', 'ostype: l26'),
      ...vm(106, 'noble', 'ostype: l26', 'ipconfig0: ip=10.0.1.106/24'),
    },
    { kube: { standing }, noble: { debian: 'trixie/sid', distribution: 'ubuntu' } },
  )
  const names = ['wiki', 'docker', 'tiny', 'talos', 'kube', 'noble']
  assert.equal(
    names.map((name) => guest(name)['os']),
    [undefined, 'ubuntu', 'other', 'other', undefined, 'ubuntu'],
  )
  // Only a Debian container can be created again from the default template.
  assert.equal(
    names.filter((name) => !Object.hasOwn(guest(name)['create'] ?? {}, 'existing')),
    ['wiki'],
  )
  assert.equal(guest('kube')['addresses'], { public: { address: '10.0.1.41', dhcp: true } })
})

test('each VLAN and each bridge without a node address is a network', () => {
  const { file, guest, messages } = importGuests({
    ...container(101, 'cam', 'net0: name=eth0,bridge=vmbr0,gw=10.20.0.1,ip=10.20.0.5/24,tag=20'),
    ...container(102, 'both', 'net1: name=eth1,bridge=vmbr0,ip=dhcp,tag=20', 'net2: name=eth2,bridge=vnet1,ip=dhcp'),
    ...container(103, 'admin', 'net0: name=eth0,bridge=vmbr0,ip=10.30.0.5/24,tag=30'),
    ...vm(900, 'golden', 'net0: virtio=BC:24:11:00:00:09,bridge=vmbr0,tag=99', 'template: 1'),
  })
  assert.equal(file('networks.yaml'), {
    public: { carrier: 'physical', subnets: ['10.0.1.0/24'], bridge: 'vmbr0' },
    vlan20: { carrier: 'physical', subnets: ['10.20.0.0/24'], bridge: 'vmbr0', vlan: 20 },
    'vmbr0-30': { carrier: 'physical', subnets: ['10.30.0.0/24'], bridge: 'vmbr0', vlan: 30 },
    vnet1: { carrier: 'physical', bridge: 'vnet1' },
  })
  assert.equal(guest('cam')['addresses'], { vlan20: { address: '10.20.0.5', gateway: '10.20.0.1' } })
  assert.equal(guest('both')['addresses'], { public: '10.0.1.102', vlan20: 'dhcp', vnet1: 'dhcp' })
  assert.equal(guest('admin')['addresses'], { 'vmbr0-30': '10.30.0.5' })
  assert.equal(messages, ['the guest "golden" (900) was not imported, because it is a template'])
})

test("a NIC without its network's MTU keeps its own, and the guest keeps its other keys", () => {
  const { guest, messages } = importGuests({
    '/etc/network/interfaces': nodeInterfaces.replace('\tbridge-fd 0\n', '$&\tmtu 9000\n'),
    ...vm(101, 'plain', 'cpu: host'),
    ...container(102, 'jumbo', 'net0: name=eth0,bridge=vmbr0,ip=10.0.1.102/24,mtu=9000'),
  })
  assert.equal(guest('plain')['addresses'], { public: { dhcp: true, inherit: false } })
  assert.equal(guest('plain')['create'], { existing: true, cpu: 'host' })
  assert.equal(guest('jumbo')['addresses'], { public: '10.0.1.102' })
  assert.equal(messages, [])
})

test('a setting is omitted if a deployment would then change the guest, and the other settings are imported', () => {
  const { guest, messages } = importGuests(container(101, 'wiki', 'cores: 2', 'features: fuse=1,nesting=0'))
  assert.equal(guest('wiki')['create'], { storage: 'tank', disk: '8GiB', cores: 2 })
  assert.match(messages.join(), '"wiki" (101) was imported without features, because a deployment would')
})

test.run()
