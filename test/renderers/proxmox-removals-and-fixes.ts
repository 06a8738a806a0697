/** Problems of the proxmox service whose help offers to remove something, in the small lab. */
import type { MistakeAndFixes } from './mistakes-and-fixes.ts'
import { addGuest, addNode, addSecondNetwork, patchService, patchWebGuest } from './small-lab-patches.ts'

const proxmox = (keys: string) => patchService('proxmox', keys)
const storage = (keys: string, id = 'data') => proxmox(`storage: { ${id}: { ${keys} } }`)
const root = (keys: string) => proxmox(`users: { root@pam: { existing: true, ${keys} } }`)
const token = (keys: string) => proxmox(`users: { bot@pve: { tokens: { api: { existing: true, ${keys} } } } }`)
const grant = (users: string) => proxmox(`access: [{ path: /, roles: [PVEAuditor], users: [${users}] }]`)
const realm = (keys: string) => proxmox(`realms: { people: { ${keys} } }`)
const directory =
  "servers: [ldap.example.org], baseDn: 'dc=example,dc=org', userAttribute: uid, sync: { schedule: daily }"
const create = (keys: string) => patchWebGuest(`create: { ${keys} }`)
const vm = [patchWebGuest('type: vm'), create('image: local:import/a.qcow2')]
const diskOptions = (keys: string) => create(`diskOptions: { ${keys}, ro: false }`)
const nicOptions = (keys: string) =>
  patchWebGuest(`addresses: { lan: { address: 10.9.0.20, options: { ${keys}, rate: 10 } } }`)
const secondLink = [...addSecondNetwork(), patchService('corosync', 'cluster: small, links: [lan, back]')]
const withHa = [
  ...secondLink,
  storage('zfspool: tank, content: [rootdir, images]'),
  create('storage: data'),
  patchWebGuest('survives: { node: 15m }'),
]
const withoutHa = patchWebGuest('survives: null')
const debian = (release: number) => `lab.yaml: { debian: ${release} }`
const idmap = 'idmap: [u 1000 1000 1]'
const ports = (count: number) =>
  create(`usb: [${Array.from({ length: count }, (_, port) => `{ port: 1-${port + 1} }`).join()}]`)

/** The problem ends when the key that `patch` sets is removed. */
function removeKey(
  problem: string,
  lab: readonly string[],
  patch: (keys: string) => string,
  setting: string,
  help: string,
  ...otherFixes: readonly string[]
): MistakeAndFixes {
  return [problem, [...lab, patch(setting)], help, patch(`${setting.split(':')[0]}: null`), ...otherFixes]
}

const options = (keys: string) => create(`options: { ${keys}, cpuunits: 50 }`)
const onDir = [storage('dir: /mnt/data, content: [images]')]
const onZfs = [storage('zfspool: tank, content: [images]')]

export const proxmoxRemovalsAndFixes: readonly MistakeAndFixes[] = [
  [
    'error no-proxmox-node',
    ['lab.yaml: { platform: debian }'],
    'remove services/proxmox.yaml',
    'services/proxmox.yaml: null',
    'lab.yaml: { platform: proxmox }',
  ],
  removeKey('error root-disabled', [], root, 'enabled: false', 'remove "enabled"'),
  removeKey('error existing-token-secret', [], token, 'secret: bot.api', 'remove "secret"'),
  ['error root-is-administrator', [grant('root@pam, anna@pam')], 'remove it', grant('anna@pam')],
  ['error root-is-administrator', [grant('root@pam')], 'remove this entry', proxmox('access: null')],
  [
    'error unknown-privilege',
    [proxmox('roles: { Watch: [VM.Audit, VM.Monitor] }')],
    'remove it',
    proxmox('roles: { Watch: [VM.Audit] }'),
    proxmox('roles: { Watch: [VM.GuestAgent.Audit] }'),
  ],
  removeKey(
    'error ldap-key-in-openid-realm',
    [realm("openid: { issuerUrl: 'https://id.example.org', clientId: pve }")],
    realm,
    'userAttribute: uid',
    'remove "userAttribute"',
  ),
  removeKey(
    'warning members-overwritten',
    [realm(directory)],
    (keys) => proxmox(`groups: { ops-people: { ${keys} } }`),
    'members: [anna@people]',
    'remove "members"',
  ),
  removeKey('error sparse-without-zfs', onDir, storage, 'sparse: true', 'remove "sparse"'),
  removeKey('error mountpoint-without-dir', onZfs, storage, 'mountpoint: true', 'remove "mountpoint"'),
  removeKey('error shared-by-kind', onZfs, storage, 'shared: true', 'remove "shared"'),
  removeKey(
    'error ceph-user-without-monitors',
    [storage('content: [images]')],
    (keys) => storage(`rbd: { pool: vms, ${keys} }`),
    'username: pve',
    'remove "username"',
    storage('rbd: { monitors: [10.9.0.50] }'),
  ),
  [
    'error local-is-fixed',
    [storage('dir: /mnt/data, nodes: [n1], content: [iso]', 'local')],
    'remove "nodes"',
    storage('dir: /var/lib/vz, nodes: null', 'local'),
    proxmox('storage: { local: null, data: { dir: /mnt/data, nodes: [n1], content: [iso] } }'),
  ],
  removeKey(
    'warning exclude-without-all',
    [storage('dir: /mnt/data, shared: true, mountpoint: true, content: [backup]'), patchWebGuest('backup: daily')],
    (keys) => proxmox(`backups: { storage: data, ${keys} }`),
    'exclude: [999]',
    'remove "exclude"',
    proxmox('backups: { all: true }'),
  ),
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
  ['error proxmox-version-mismatch', [...withHa, debian(12)], 'version: 8', proxmox('version: 8'), debian(13)],
  [
    'warning proxmox-version-mismatch',
    [...withHa, proxmox('version: 8')],
    'version: 9',
    proxmox('version: 9'),
    debian(12),
  ],
  [
    'error survives-tied-to-node',
    [...withHa, create('bindMounts: { /srv: { source: /srv } }')],
    'remove "survives"',
    withoutHa,
    create('bindMounts: { /srv: { shared: true } }'),
  ],
  removeKey('warning no-effect', withHa, create, 'order: 2', 'remove "order" or "survives"', withoutHa),
  removeKey(
    'error option-breaks-guest',
    withHa,
    diskOptions,
    'replicate: false',
    'remove "replicate" or "survives"',
    withoutHa,
  ),
  removeKey('error option-breaks-guest', [create('')], nicOptions, 'link_down: true', 'remove "link_down"'),
  removeKey('error option-value', [create('')], nicOptions, 'ip6: static', 'remove it'),
  removeKey('warning option-risky', vm, diskOptions, 'cache: unsafe', 'remove "cache"'),
  removeKey(
    'warning no-effect',
    [...vm, options('scsihw: lsi')],
    diskOptions,
    'iothread: true',
    'remove "iothread"',
    options('scsihw: virtio-scsi-single'),
  ),
  removeKey('error option-refused', [...vm, create('bootDisk: sata0')], diskOptions, 'iothread: true', 'remove it'),
  ...['file: a', 'media: cdrom', 'format: raw', 'shared: true', 'type: a'].map((setting) =>
    removeKey('error option-refused', vm, diskOptions, setting, 'remove it'),
  ),
  ...['backup: false', 'idmap: a'].map((setting) =>
    removeKey('error option-refused', [], diskOptions, setting, 'remove it'),
  ),
  ...['force: 1', 'hookscript: a', 'lxc: a', 'env: a', 'ciuser: a', 'unused0: a', 'lock: a', 'a1b: a'].map((setting) =>
    removeKey('error option-refused', [], options, setting, 'remove it'),
  ),
  removeKey('error container-only', vm, create, 'features: [nesting]', 'remove it'),
  removeKey('error hardware-of-other-type', [], create, 'cpu: host', 'remove it'),
  removeKey('error source-for-vms-only', [], create, 'iso: local:iso/a.iso', 'remove it'),
  removeKey('error image-of-a-container', [], create, 'image: local:import/a.qcow2', 'remove "image"'),
  removeKey('error conflicting-sources', vm, create, 'clone: 9000', 'remove one of them', create('image: null')),
  removeKey(
    'warning no-effect',
    [patchWebGuest('type: vm'), create('clone: 9000')],
    create,
    'firmware: uefi',
    'remove "firmware"',
  ),
  removeKey(
    'error idmap-invalid',
    [create('privileged: true')],
    create,
    idmap,
    'remove "idmap" or "privileged"',
    create('privileged: null'),
  ),
  removeKey('error idmap-invalid', [create('clone: 9000')], create, idmap, 'remove "idmap"'),
  removeKey(
    'error cloud-init-secret',
    [...vm, storage('dir: /mnt/data, content: [snippets]')],
    (keys) => create(`cloudInit: { timezone: UTC, ${keys} }`),
    'password: example',
    'remove it',
  ),
  [
    'error device-listed-twice',
    [...vm, create("pci: [{ address: '0000:01:00' }, { address: '0000:01:00.1' }]")],
    'remove one of the two',
    create("pci: [{ address: '0000:01:00' }]"),
  ],
  [
    'error too-many-usb-devices',
    [...vm, ports(14), proxmox('guests: { web: { display: spice, usb: 1 } }')],
    'remove a device or a port',
    ports(13),
    proxmox('guests: { web: { usb: null } }'),
  ],
  [
    'error dependency-cycle',
    [patchWebGuest('after: [db]'), addGuest('db', 1, 'n2', 'after: [web]')],
    'from "after"',
    patchWebGuest('after: []'),
    'guests/db.yaml: { after: [] }',
  ],
]
