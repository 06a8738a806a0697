/** Guests and HA in the proxmox service. */
import { parse } from 'yaml'
import { addGuest, addNode, patchWebGuest } from '../small-lab-patches.ts'
import { everyday, office } from './labs.ts'
import type { Mistake } from './mistake.ts'
import {
  corosync,
  create,
  device,
  guest,
  ha,
  labKeys,
  node,
  pbs,
  proxmox,
  removeKey,
  repeat,
  storage,
  storages,
  twoNodes,
  withHa,
  withSecret,
} from './patches.ts'

const deskResource = (keys: string) => proxmox(`ha: { resources: { desk1: { ${keys} } } }`)
const placement = (keys: string) => proxmox(`ha: { placement: { ${keys} } }`)
const files = (keys: string) => guest('files1', `create: { ${keys} }`)
const desk = (keys: string) => guest('desk1', `create: { ${keys} }`)
const vm = [patchWebGuest('type: vm'), create('image: local:import/a.qcow2')]
const download = [
  office,
  desk(`image: { url: https://images.example.com/a.img, sha256: ${'a'.repeat(64)} }, cloudInit: vendor.yaml`),
  'files/vendor.yaml: "#cloud-config\\n"',
]
/** The text fits the limits of a lab's file, but exceeds 1 MiB once its quotes are escaped. */
const largeCloudInit = `guests/desk1.yaml: |
  { type: vm, vmid: 201, node: rack1, addresses: { lan: 192.0.2.201 },
    create: { image: local:import/a.qcow2, cloudInit: { bootcmd: ['${'"€'.repeat(220_000)}'] } } }`
const share = storages('own: { nfs: { server: 192.0.2.110, export: /srv }, content: [images, backup] }')
const onShare = [
  office,
  share,
  desk('existing: true, storage: own'),
  guest('desk1', 'node: rack1, addresses: { lan: { address: 192.0.2.201, gateway: 192.0.2.1 } }'),
  guest('files1', 'node: rack1, addresses: { lan: { address: 192.0.2.110, gateway: 192.0.2.1 } }'),
  proxmox('ha: null'),
]
const backupsOnShare = [office, share, proxmox('backups: { storage: own }')]
const haDesk = [office, guest('desk1', 'survives: { node: 15m }')]
const haFiles = [office, guest('files1', 'survives: { node: 15m }')]
const withoutHa = patchWebGuest('survives: null')
const wiki = (keys: string) => guest('wiki', `create: { ${keys} }`)
const apart = [everyday, proxmox('antiAffinity: { apps: [wiki, docker] }')]
const placeBoth = (name: string, nodes: string) =>
  proxmox(
    `ha: { resources: { docker: {}, wiki: {} }, placement: { ${name}: { guests: [docker, wiki], nodes: { ${nodes} }, only: true } } }`,
  )
const old = (keys: string) =>
  `guests/old.yaml: ${JSON.stringify({ type: 'lxc', vmid: 190, node: 'pve1', destroy: 'old', addresses: { lan: 'dhcp' }, ...parse(`{ ${keys} }`) })}`
const officeVm = [office, desk('image: local:import/debian.qcow2')]
const usbPorts = (count: number) => `usb: [${repeat(count, (port) => `{ port: 1-${port + 1} }`)}]`
const ports = (count: number) => create(usbPorts(count))
const diskOptions = (keys: string) => create(`diskOptions: { ${keys}, ro: false }`)
const options = (keys: string) => create(`options: { ${keys}, cpuunits: 50 }`)
const idmap = 'idmap: [u 1000 1000 1]'
const nicOptions = (keys: string) =>
  patchWebGuest(`addresses: { lan: { address: 10.9.0.20, options: { ${keys}, rate: 10 } } }`)

export const proxmoxGuestMistakes: readonly Mistake[] = [
  ['error anti-affinity-name-taken', [...apart, placeBoth('apps', 'pve1: 0, pve2: 0')], /also called "apps"/],
  ['warning anti-affinity-on-version-8', [...apart, proxmox('version: 8')], /8 has no anti-affinity/],
  ['error anti-affinity-same-node', [...apart, guest('docker', 'node: pve1')], /both on pve1/],
  [
    'error anti-affinity-too-few-nodes',
    [...apart, node('pve2', 'platform: debian'), 'nodes/pve3.yaml: null'],
    /only 1 Proxmox/,
  ],
  ['error anti-affinity-too-few-nodes', [...apart, placeBoth('near', 'pve1: 0')], /placed only on pve1/],
  [
    'error anti-affinity-too-few-nodes',
    [
      addGuest('a', 1, 'n2'),
      addGuest('b', 2, 'n3'),
      addGuest('c', 3, 'n1'),
      proxmox('antiAffinity: { apart: [web, a, b, c] }'),
    ],
    'remove guests from the rule',
    proxmox('antiAffinity: { apart: [web, a, b] }'),
    [addNode(4), addNode(5), addGuest('c', 3, 'n4')],
  ],
  ['error anti-affinity-with-priorities', [...apart, placeBoth('near', 'pve1: 0, pve2: 1')], /different priorities/],
  ['warning anti-affinity-without-ha', apart, /wiki next to docker/],
  [
    'error backup-key-invalid',
    [
      pbs('backup'),
      storages('safe: { pbs: { encrypted: true } }'),
      withSecret('proxmox.storage.safe.key'),
      withSecret('proxmox.storage.safe.password'),
    ],
    /too short/,
  ],
  [
    'acceptable backup-storage-not-on-node',
    [
      proxmox(
        'storage: { nas: { nfs: { server: 10.9.0.9, export: /b }, content: [backup], nodes: [n2] } }, backups: { storage: nas, all: true }',
      ),
    ],
    'add n1 to "nodes"',
    storages('nas: { nodes: [n1, n2] }'),
  ],
  ['error backup-without-storage', [office, guest('desk1', 'backup: daily')], /no backup storage .* desk1/],
  ['error backups-nowhere', [office, proxmox('backups: { storage: fast }')], /no storage "fast" with "backup"/],
  ['warning backups-on-the-node', [office, proxmox('backups: { storage: local }')], /"local" is local to each node/],
  ['warning backups-unused', [office, proxmox('backups: { storage: local }')], /no guest is backed up/],
  ['advice backups-without-key', [office, pbs('backup'), proxmox('backups: { storage: safe }')], /no encryption key/],
  [
    'warning ambiguous-gateway',
    [
      'networks.yaml: { lan: { gateway: 10.9.0.254 }, dmz: { carrier: physical, bridge: vmbr0, vlan: 7, subnets: [10.7.0.0/24], gateway: 10.7.0.1 } }',
      patchWebGuest('addresses: { dmz: 10.7.0.20 }, create: {}'),
    ],
    /gets that of "dmz"/,
  ],
  ['error clone-of-a-guest', [office, files('clone: 201')], /guest desk1/],
  ['error cloud-init-file-missing', [...download, desk('cloudInit: other.yaml')], /does not exist/],
  ['error cloud-init-secret', [...download, desk('cloudInit: { password: hunter2 }')], /a password/],
  removeKey(
    'error cloud-init-secret',
    [...vm, storage('dir: /mnt/data, content: [snippets]')],
    (keys) => create(`cloudInit: { timezone: UTC, ${keys} }`),
    'password: example',
    'remove it',
  ),
  removeKey(
    'warning cloud-init-key-overridden',
    vm,
    (keys) => create(`cloudInit: { timezone: UTC, ${keys} }`),
    'hostname: www',
    'remove it',
  ),
  ['error cloud-init-syntax', [...download, desk('cloudInit: "#cloud-config\\na: [b\\n"')], /line 2 .* not valid YAML/],
  ['error cloud-init-too-large', [...download, largeCloudInit], /1 MiB/],
  ['error cloud-init-without-header', [...download, 'files/vendor.yaml: "packages: []"'], /would ignore/],
  ['error conflicting-sources', [...download, desk('clone: 900')], /both "image" and "clone"/],
  removeKey('error conflicting-sources', vm, create, 'clone: 9000', 'remove one of them', create('image: null')),
  ['error container-only', [office, desk('image: local:import/x, swap: 8MiB')], /"swap" applies only to containers/],
  removeKey('error container-only', vm, create, 'features: [nesting]', 'remove it'),
  [
    'error container-without-screen',
    [office, proxmox('guests: { files1: { display: vnc } }')],
    /files1 is a container/,
  ],
  ['error container-without-template', [office, guest('files1', 'create: {}, os: other')], /no default template/],
  ['error create-without-proxmox', [office, files(''), node('rack2', 'platform: debian')], /does not run Proxmox VE/],
  [
    'error create-without-proxmox',
    ['lab.yaml: { platform: debian }', 'services/proxmox.yaml: null', 'guests/web.yaml: { create: {} }'],
    'remove "create"',
    'guests/web.yaml: { create: null }',
  ],
  [
    'error create-without-service',
    [office, files(''), 'services/proxmox.yaml: null'],
    /"create", which requires the proxmox service/,
  ],
  ['error dependency-cycle', [office, guest('files1', 'after: [files1]')], /files1 → files1/],
  [
    'error dependency-cycle',
    [patchWebGuest('after: [db]'), addGuest('db', 1, 'n2', 'after: [web]')],
    'from "after"',
    patchWebGuest('after: []'),
    'guests/db.yaml: { after: [] }',
  ],
  [
    'error device-listed-twice',
    [...officeVm, desk('pci: [{ address: 01:00 }, { address: 0000:01:00.1 }]')],
    /already listed/,
  ],
  [
    'error device-listed-twice',
    [...vm, create("pci: [{ address: '0000:01:00' }, { address: '0000:01:00.1' }]")],
    'remove one of the two',
    create("pci: [{ address: '0000:01:00' }]"),
  ],
  ['error device-not-named', [...officeVm, desk('usb: [{ port: 1-2, mapping: stick }]')], /one name/],
  [
    'warning device-shared',
    [
      ...vm,
      create("pci: [{ address: '01:00' }]"),
      addGuest('db', 1, 'n1', "create: { image: local:import/a.qcow2, pci: [{ address: '0000:01:00.1' }] }"),
    ],
    'boot: false',
    create('boot: false'),
  ],
  ['error disk-slot-taken', [...officeVm, desk('disks: { scsi0: { disk: 1GiB } }')], /first disk/],
  ['error download-checksum', [...download, desk('image: { sha256: null }')], /one checksum/],
  ['error download-credentials', [...download, desk('image: { url: https://a:b@example.com/a.img }')], /credentials/],
  [
    'warning download-not-pinned',
    [...download, desk('image: { url: https://example.com/latest/a.img }')],
    /changes with each release/,
  ],
  ['warning exclude-without-all', [office, proxmox('backups: { storage: local, exclude: [100] }')], /without "all"/],
  removeKey(
    'warning exclude-without-all',
    [storage('dir: /mnt/data, shared: true, mountpoint: true, content: [backup]'), patchWebGuest('backup: daily')],
    (keys) => proxmox(`backups: { storage: data, ${keys} }`),
    'exclude: [999]',
    'remove "exclude"',
    proxmox('backups: { all: true }'),
  ),
  [
    'error guest-set-twice',
    [office, proxmox('guests: { desk1: { boot: true } }')],
    /"desk(tops|1)" already sets the options of desk1/,
  ],
  [
    'warning guest-without-gateway',
    [everyday, guest('wiki', 'addresses: { lan: { gateway: null } }')],
    /no default route/,
  ],
  ['warning ha-arms-watchdog', [office], /^HA enables the watchdog, which resets a node with all its guests/],
  [
    'acceptable ha-with-two-node',
    [...twoNodes, corosync('twoNode: true'), ha],
    'with a quorum device',
    [corosync('twoNode: null'), device()],
  ],
  ['error hardware-of-other-type', [office, files('tpm: true')], /only to VMs/],
  ['error hardware-of-other-type', [...officeVm, desk('privileged: true')], /only to containers/],
  removeKey('error hardware-of-other-type', [], create, 'cpu: host', 'remove it'),
  ['error idmap-invalid', [office, files('idmap: [u 5 0 1]')], /rights of root/],
  removeKey(
    'error idmap-invalid',
    [create('privileged: true')],
    create,
    idmap,
    'remove "idmap" or "privileged"',
    create('privileged: null'),
  ),
  removeKey('error idmap-invalid', [create('clone: 9000')], create, idmap, 'remove "idmap"'),
  ['error image-of-a-container', [office, files('image: local:import/x.qcow2')], /from a template/],
  removeKey('error image-of-a-container', [], create, 'image: local:import/a.qcow2', 'remove "image"'),
  ['warning installed-by-hand', [office, desk('iso: local:iso/a.iso')], /until you have installed/],
  ['error mount-on-system', [office, files('bindMounts: { /etc: { source: /tank } }')], /bind mount at/],
  ['error mount-on-system', [office, files('mounts: { /proc: { disk: 1GiB } }')], /from starting/],
  [
    'error mount-point-taken',
    [office, files('mounts: { /srv: { disk: 1GiB } }, bindMounts: { /srv: { source: /tank } }')],
    /has a disk at/,
  ],
  [
    'error nic-conflict',
    [
      office,
      files(''),
      guest(
        'files1',
        'addresses: { lan: { address: 192.0.2.110, bridge: vmbr7 }, storage: { address: 10.6.0.110, bridge: vmbr7 } }',
      ),
    ],
    /has the same ones/,
  ],
  ['warning no-effect', [...haFiles, files('order: 1')], /HA decides/],
  ['warning no-effect', [...withHa, proxmox('watch: false')], /web has "survives"/, proxmox('watch: null')],
  [
    'warning no-effect',
    [proxmox('repository: enterprise'), labKeys('upkeep: { restart: unattended }')],
    'window: Sun 03:00-05:00',
    labKeys('upkeep: { window: Sun 03:00-05:00 }'),
  ],
  removeKey('warning no-effect', withHa, create, 'order: 2', 'remove "order" or "survives"', withoutHa),
  removeKey(
    'warning no-effect',
    [...vm, options('scsihw: lsi')],
    diskOptions,
    'iothread: true',
    'remove "iothread"',
    options('scsihw: virtio-scsi-single'),
  ),
  removeKey(
    'warning no-effect',
    [patchWebGuest('type: vm'), create('clone: 9000')],
    create,
    'firmware: uefi',
    'remove "firmware"',
  ),
  ['error only-with-spice', [office, proxmox('guests: { desktops: { display: vnc } }')], /"monitors" requires SPICE/],
  ['error option-breaks-guest', [everyday, wiki('diskOptions: { replicate: false }')], /after a failover/],
  removeKey(
    'error option-breaks-guest',
    withHa,
    diskOptions,
    'replicate: false',
    'remove "replicate" or "survives"',
    withoutHa,
  ),
  removeKey('error option-breaks-guest', [create('')], nicOptions, 'link_down: true', 'remove "link_down"'),
  ['error option-refused', [office, files('options: { forc: 1 }')], /abbreviation.*"force"/],
  removeKey(
    'error option-refused',
    [...vm, create('bootDisk: sata0')],
    (keys) => create(`diskOptions: { ${keys}, ssd: true }`),
    'iothread: true',
    'remove it',
  ),
  ['acceptable option-rejected', [options('tty: 7')], 'from 0 to 6', options('tty: 6')],
  ['warning option-unknown', [options('cmod3: tty')], 'did you mean "cmode"?', options('cmod3: null, cmode: tty')],
  ['acceptable value-retyped', [options('cpulimit: true')], 'cpulimit: 1', options('cpulimit: 1')],
  ...['file: a', 'media: cdrom', 'format: raw', 'shared: true', 'type: a'].map((setting) =>
    removeKey('error option-refused', vm, diskOptions, setting, 'remove it'),
  ),
  ...['backup: false', 'idmap: a'].map((setting) =>
    removeKey('error option-refused', [], diskOptions, setting, 'remove it'),
  ),
  ...['force: 1', 'hookscript: a', 'lxc: a', 'env: a', 'ciuser: a', 'unused0: a', 'lock: a', 'a1b: a'].map((setting) =>
    removeKey('error option-refused', [], options, setting, 'remove it'),
  ),
  ['warning option-risky', [...officeVm, desk('diskOptions: { cache: unsafe }')], /corrupt/],
  removeKey('warning option-risky', vm, diskOptions, 'cache: unsafe', 'remove "cache"'),
  ['error option-set-twice', [...officeVm, desk('options: { vga: none }')], /already sets "vga"/],
  ['error option-value', [office, files('options: { timezone: Zürich }')], /cannot store .* "ü" \(U\+00FC\)/],
  ['error option-value', [office, files('options: { timezone: " " }')], /cannot store .* it is blank/],
  removeKey('error option-value', [create('')], nicOptions, 'ip6: static', 'remove it'),
  ['error pcie-without-q35', [...officeVm, desk('pci: [{ mapping: gpu, pcie: true }]')], /requires q35/],
  [
    'error placed-twice',
    [office, placement('more: { guests: [files1], nodes: { rack1: 1 } }')],
    /files1 is already in the placement "disks"/,
  ],
  ['error placed-without-ha', [office, placement('disks: { guests: [desk2] }')], /"desk2" is not an HA resource/],
  ['warning features-without-nesting', [office, files('features: [fuse]')], /has no "nesting"/],
  ['error secure-boot-without-uefi', [...officeVm, desk('secureBoot: true')], /requires UEFI/],
  ['error source-for-vms-only', [office, files('iso: local:iso/a.iso')], /"iso" applies only to VMs/],
  removeKey('error source-for-vms-only', [], create, 'iso: local:iso/a.iso', 'remove it'),
  [
    'acceptable storage-cycle',
    [create('storage: own'), storages('own: { nfs: { server: 10.9.0.20, export: /srv }, content: [rootdir] }')],
    /which web serves/,
    [storage('zfspool: tank, content: [rootdir]'), create('storage: data')],
  ],
  [
    'warning start-order',
    [...onShare, files('storage: local-zfs')],
    'write  order: 1  and  startDelay: 20  under "create" in guests/files1.yaml',
    files('order: 1, startDelay: 20'),
  ],
  ['warning start-order', [...onShare, desk('order: 1')], /does not put files1 before .*: desk1$/, files('order: 0')],
  ['warning start-order', [...onShare, files('order: 1, boot: false')], 'write  boot: true', files('boot: true')],
  [
    'warning start-order',
    [...onShare, guest('files1', 'create: null')],
    'add  create: { existing: true, order: 1, startDelay: 20 }  to guests/files1.yaml. quorate then manages its hardware too, including any defaults',
    files('existing: true, order: 1, startDelay: 20'),
  ],
  [
    'acceptable backup-into-itself',
    [...backupsOnShare, proxmox('backups: { all: true, exclude: [900] }')],
    'write  exclude: [900, files1]  under "backups"',
    proxmox('backups: { exclude: [900, files1] }'),
  ],
  [
    'acceptable backup-into-itself',
    [...backupsOnShare, guest('files1', 'backup: weekly'), guest('desk1', 'backup: daily')],
    /^files1 is backed up to "own", which files1 itself serves/,
    guest('files1', 'backup: false'),
  ],
  [
    'acceptable backup-into-itself',
    [...backupsOnShare, guest('files1', 'backup: weekly')],
    'write  backup: false  in guests/files1.yaml',
  ],
  ['error storage-without-disks', [office, files('storage: local')], /cannot store container disks/],
  [
    'error storage-without-downloads',
    [...download, storages('local: { content: [snippets] }')],
    /cannot keep the "image"/,
  ],
  ['error storage-without-snippets', [...download, storages('local: { content: [import] }')], /accepts snippets/],
  [
    'error survives-anywhere',
    [...haFiles, placement('disks: { only: false }')],
    /files1 .* nodes that do not have its disks/,
  ],
  ['warning survives-by-watchdog', [office, guest('desk1', 'survives: { node: 15m }')], /enables the watchdog/],
  ['error survives-nowhere', [...haDesk, deskResource('storage: tank')], /only rack2 has/],
  ['error survives-on-unknown-storage', [...haDesk, desk('storage: local-zfs')], /not in services/],
  ['error survives-tied-to-node', [...haFiles, files('devices: { /dev/dri/card0: {} }')], /card0 ties it to/],
  [
    'error survives-tied-to-node',
    [...withHa, create('bindMounts: { /srv: { source: /srv } }')],
    'remove "survives"',
    withoutHa,
    create('bindMounts: { /srv: { shared: true } }'),
  ],
  ['warning survives-with-iso', [everyday, wiki('cdroms: { ide0: local:iso/a.iso }')], /cannot migrate/],
  ['warning survives-with-mapping', [everyday, wiki('usb: [{ mapping: stick }]')], /mapped USB device stick/],
  ['advice survives-without-backup', [office, guest('files1', 'survives: { node: 15m }')], /has no backup/],
  ['error survives-without-copies', [...haDesk, deskResource('storage: fast')], /only replicate disks on ZFS/],
  [
    'error survives-without-copies',
    [everyday, wiki('disks: { scsi1: { disk: 1GiB, storage: spare } }')],
    /^additional disks/,
  ],
  [
    'warning survives-without-memory',
    [...haDesk, node('rack1', 'memory: 1GiB'), node('rack2', 'memory: 1GiB')],
    /not enough free memory/,
  ],
  [
    'error survives-without-service',
    [...haDesk, 'services/proxmox.yaml: null'],
    /"survives", which requires the proxmox service/,
  ],
  ['error too-many-usb-devices', [...officeVm, desk(usbPorts(14))], /for SPICE/],
  [
    'error too-many-usb-devices',
    [...vm, ports(14), proxmox('guests: { web: { display: spice, usb: 1 } }')],
    'remove a device or a port',
    ports(13),
    proxmox('guests: { web: { usb: null } }'),
  ],
  [
    'error unknown-guest',
    [office, proxmox('pools: { desktops: { guests: [desk9] } }')],
    /no guest or guest tag "desk9"/,
  ],
  ['error unknown-guest', [office, proxmox('ha: { resources: { desk9: {} } }')], /no guest "desk9"/],
  ['error unknown-guest', [everyday, proxmox('antiAffinity: { apps: [wiki, doker] }')], /"doker"/],
  ['error unknown-storage', [office, deskResource('storage: sahred')], /no storage "sahred"/],
  [
    'error destroy-without-node',
    [everyday, guest('wiki', 'survives: null'), old('node: pve9')],
    /"pve9" is not a Proxmox VE node/,
    old('node: pve1'),
  ],
  [
    'error destroy-shared-vmid',
    [everyday, guest('wiki', 'survives: null'), old('vmid: 110')],
    /"wiki" has its VMID 110/,
    old('vmid: 190'),
  ],
  ['error destroy-without-storage', [old('node: n1')], /no backup storage/, old('node: n1, finalBackup: false')],
  [
    'warning access-to-destroyed-guest',
    [
      everyday,
      guest('wiki', 'survives: null'),
      old(''),
      proxmox('access: [{ path: /vms/190, groups: [ops], roles: [PVEVMUser] }]'),
    ],
    /this entry is not deployed/,
    proxmox('access: [{ path: /vms, groups: [ops], roles: [PVEVMUser] }]'),
  ],
  ['error vm-without-image', [office, desk('')], /desk1 .* needs an "image"/],
]
