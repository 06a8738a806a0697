/** Labs and series of changes to them. Together, their reviews have every sentence that `claims` describes. */
import type { Json } from '../../../renderers/renderer.ts'
import { applyMergePatch, type LabValues } from '../../settings/lab-files.ts'

export interface Scenario {
  readonly title: string
  readonly lab: LabValues
  /** A script that runs on pve1 before the first deployment. */
  readonly setUp?: string
  /** Runs in `.ci/run` too, and not only in the long suite. */
  readonly isSample?: true
  /** Merge patches, each on top of the one before. */
  readonly changes: readonly LabValues[]
}

export function listVersions({ lab, changes }: Scenario): readonly LabValues[] {
  const versions = [lab]
  for (const change of changes) versions.push(applyMergePatch(versions.at(-1)!, change))
  return versions
}

const [wiki, shop, nas] = ['guests/wiki.yaml', 'guests/shop.yaml', 'guests/nas.yaml']
const [proxmox, sshd, firewall] = ['services/proxmox.yaml', 'services/sshd.yaml', 'services/firewall.yaml']
const [custom, apps, wireguard] = ['services/custom.yaml', 'services/apps.yaml', 'services/wireguard.yaml']

function buildLab(platform: 'proxmox' | 'debian', nodeCount: number, files: LabValues): LabValues {
  const nodes = Array.from({ length: nodeCount }, (_, index) => {
    const lan = { port: 'eno1', address: `192.0.2.${11 + index}`, gateway: '192.0.2.1' }
    return [`nodes/pve${index + 1}.yaml`, { id: index + 1, addresses: { lan } }] as const
  })
  const lab = {
    'lab.yaml': { name: 'claims', platform, debian: 13, packages: 'install', management: { network: 'lan' } },
    'networks.yaml': {
      lan: { carrier: 'physical', subnets: ['192.0.2.0/24'], ...(platform === 'proxmox' && { bridge: 'vmbr0' }) },
    },
    ...Object.fromEntries(nodes),
    ...(platform === 'proxmox' && { [proxmox]: { version: 9, watch: false } }),
  }
  return applyMergePatch<LabValues>(lab, files)
}

function guest(type: 'lxc' | 'vm', vmid: number, keys: Json = {}): Json {
  const create = type === 'vm' ? { image: 'local:import/debian-13-genericcloud-amd64.qcow2' } : {}
  return applyMergePatch<Json>({ type, vmid, node: 'pve1', addresses: { lan: `192.0.2.${vmid}` }, create }, keys)
}

const backupFolder = (dir: string) => ({ dir, shared: true, mountpoint: true, content: ['backup'] })
const withBackups = { storage: { safe: backupFolder('/mnt/safe') }, backups: { storage: 'safe' } }
const zfs = { 'local-zfs': { zfspool: 'rpool/data', content: ['images', 'rootdir'] } }

const sshKey = (name: string) => `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${name[0]!.toUpperCase().repeat(43)} ${name}`
const peerKey = (letter: string) => `${letter.repeat(42)}A=`

const daemon = (hosts: readonly string[]) => ({
  hosts,
  layer: 'monitoring',
  files: ['/etc/systemd/system/notes.service'],
  onChange: [
    { run: ['systemctl', 'daemon-reload'] },
    { unit: 'notes.service', do: 'enable' },
    { unit: 'notes.service', do: 'restart' },
  ],
})
const unitPath = 'files/all/etc/systemd/system/notes.service'
const unitFile = (port: number) =>
  `[Service]\nExecStart=/usr/bin/notes ${port}\n[Install]\nWantedBy=multi-user.target\n`

const composePath = 'apps/store/compose.yaml'
const compose = (version: string, volumes: readonly string[], named = 'data') => ({
  services: { db: { image: `store/db:${version}`, restart: 'unless-stopped', volumes } },
  volumes: { [named]: {} },
})
const composeText = (...input: Parameters<typeof compose>) => JSON.stringify(compose(...input))
const storeVolumes = ['data:/var/lib/db', './uploads:/uploads']

const ldap = (hosts: readonly string[], readers: Json) => ({ hosts, network: 'lan', base: 'dc=claims', readers })

export const scenarios: readonly Scenario[] = [
  {
    title: 'a destroyed guest',
    lab: buildLab('proxmox', 1, {
      [proxmox]: {
        ...withBackups,
        pools: { web: { guests: ['wiki', 'shop'] } },
        users: { 'bob@pve': {} },
        access: [{ path: '/vms/110', users: ['bob@pve'], roles: ['PVEVMUser'] }],
      },
      [wiki]: guest('lxc', 110, {
        create: { mounts: { '/srv': { disk: '2GiB' } }, bindMounts: { '/media': { source: '/mnt', readOnly: true } } },
      }),
      [shop]: guest('vm', 120),
      [sshd]: { hosts: ['all'], keys: { root: [sshKey('bob')] } },
    }),
    changes: [
      { [wiki]: { destroy: 'wiki' }, [proxmox]: { pools: { web: { guests: ['shop'] } } } },
      { [wiki]: { destroy: null }, [proxmox]: { pools: { web: { guests: ['wiki', 'shop'] } } } },
      { [shop]: { destroy: 'shop', finalBackup: false }, [proxmox]: { pools: { web: { guests: ['wiki'] } } } },
      { [shop]: { destroy: null, finalBackup: null } },
    ],
  },
  {
    title: 'backups',
    lab: buildLab('proxmox', 1, {
      [proxmox]: withBackups,
      [wiki]: guest('lxc', 110, { create: { mounts: { '/srv': { disk: '2GiB' } } } }),
      [shop]: guest('vm', 120, { create: { disks: { scsi1: { disk: '2GiB' } } } }),
      [nas]: guest('lxc', 130),
      'guests/mail.yaml': guest('lxc', 140),
    }),
    changes: [
      {
        [wiki]: { create: { mounts: { '/srv': { backup: false }, '/cache': { disk: '1GiB', backup: false } } } },
        [shop]: { create: { disks: { scsi1: { backup: false } } } },
        [nas]: { backup: false },
        'guests/mail.yaml': null,
      },
      { [wiki]: { backup: 'weekly' }, [proxmox]: { backups: { keep: { days: 1 } } } },
      { [proxmox]: { backups: { keep: { days: null, all: true } } } },
      { [proxmox]: { storage: { vault: backupFolder('/mnt/vault') }, backups: { storage: 'vault' } } },
      { [proxmox]: { storage: { safe: null }, backups: { all: true } }, [nas]: { backup: null } },
      { [nas]: null },
      { [proxmox]: { backups: { exclude: [130] } } },
      { [proxmox]: { backups: { exclude: null, all: null } } },
    ],
  },
  {
    title: 'a cluster with HA',
    lab: buildLab('proxmox', 3, {
      'services/corosync.yaml': { cluster: 'claims', links: ['lan'] },
      [proxmox]: { storage: zfs },
      [wiki]: guest('lxc', 110, { create: { storage: 'local-zfs' } }),
      [shop]: guest('vm', 120, { create: { storage: 'local-zfs' } }),
    }),
    changes: [
      { [wiki]: { node: 'pve2' }, [shop]: { node: 'pve2' } },
      { [wiki]: { survives: { node: '15m' } }, [shop]: { survives: { node: '15m' } } },
      { [wiki]: { survives: { node: '1h' } }, [shop]: { survives: null } },
      { [wiki]: null },
    ],
  },
  {
    title: 'a cluster that was joined by hand',
    lab: buildLab('proxmox', 2, { [wiki]: guest('lxc', 110), [shop]: guest('vm', 120) }),
    changes: [{ [wiki]: { node: 'pve2' }, [shop]: { node: 'pve2' } }],
  },
  {
    title: 'a cluster on a VPN',
    lab: buildLab('debian', 3, {
      'networks.yaml': { mesh: { carrier: 'tinc', subnets: ['10.0.2.0/24'], interface: 'mesh', mtu: 1400 } },
      ...Object.fromEntries([1, 2, 3].map((id) => [`nodes/pve${id}.yaml`, { addresses: { mesh: `10.0.2.1${id}` } }])),
      'services/tinc.yaml': { over: 'lan', networks: { mesh: { port: 655 } } },
      'services/corosync.yaml': { cluster: 'claims', links: ['mesh'] },
    }),
    changes: [{ 'networks.yaml': { mesh: { mtu: 1380 } } }],
  },
  {
    title: 'a node that leaves',
    lab: buildLab('proxmox', 4, {
      'services/corosync.yaml': { cluster: 'claims', links: ['lan'] },
      [proxmox]: { storage: zfs },
      [wiki]: guest('lxc', 110, { create: { storage: 'local-zfs' }, survives: { node: '15m' } }),
      [sshd]: { hosts: ['nodes'], keys: { root: [sshKey('bob')] } },
      [custom]: { notes: daemon(['nodes']) },
      [unitPath]: unitFile(80),
    }),
    changes: [{ 'nodes/pve4.yaml': null }, { [proxmox]: { ha: { resources: { wiki: { state: 'stopped' } } } } }],
  },
  {
    title: 'the settings of guests',
    lab: buildLab('proxmox', 1, {
      [wiki]: guest('lxc', 110, { create: { bindMounts: { '/media': { source: '/mnt' } } } }),
      [shop]: guest('vm', 120, { memory: '1GiB', tags: ['web'] }),
      [nas]: guest('lxc', 130),
      [sshd]: { hosts: ['web'] },
    }),
    changes: [
      { [shop]: { memory: '2GiB' }, [wiki]: { create: { bindMounts: null, features: ['nesting', 'mknod'] } } },
      { [nas]: { create: null } },
      {
        [wiki]: { create: { bindMounts: { '/host': { source: '/etc' } } } },
        'guests/admin.yaml': guest('lxc', 140, { create: { privileged: true } }),
        'guests/kiosk.yaml': guest('vm', 150, {
          os: 'other',
          create: { cloudInit: { ssh_pwauth: true, users: [{ name: 'anna', lock_passwd: false }] } },
        }),
      },
      // The test doubles find a guest's folder by its name, so no deployment can follow a rename.
      {
        [shop]: null,
        'guests/store.yaml': guest('vm', 120, { memory: '2GiB', tags: ['web'], addresses: { lan: '192.0.2.121' } }),
      },
    ],
  },
  {
    title: 'a guest that serves storages',
    isSample: true,
    lab: buildLab('proxmox', 1, {
      [proxmox]: {
        storage: {
          share: { nfs: { server: 'nas', network: 'lan', export: '/tank' }, content: ['images', 'rootdir'] },
          media: { nfs: { server: 'nas', network: 'lan', export: '/media' }, content: ['iso'] },
        },
      },
      [nas]: guest('vm', 100, { memory: '1GiB', create: { storage: 'local-lvm' } }),
      [wiki]: guest('lxc', 110, { create: { storage: 'share' } }),
    }),
    changes: [
      { [nas]: { memory: '2GiB' } },
      {
        [wiki]: { create: { restart: false } },
        [nas]: null,
        'guests/files.yaml': guest('vm', 100, { memory: '2GiB', create: { storage: 'local-lvm' } }),
        [proxmox]: { storage: { share: { nfs: { server: 'files' } }, media: { nfs: { server: 'files' } } } },
      },
    ],
  },
  {
    title: 'guests that are no longer managed',
    lab: buildLab('proxmox', 1, {
      [proxmox]: { ...withBackups, pools: { web: { guests: ['shop'] } } },
      [wiki]: guest('vm', 110),
      [shop]: guest('vm', 120),
      [sshd]: { hosts: ['guests'], keys: { root: [sshKey('bob')] } },
      [firewall]: { hosts: ['guests'] },
      'services/slapd.yaml': ldap(['shop'], { app: 'slapd.app' }),
      [apps]: { store: { hosts: ['wiki'] } },
      [composePath]: composeText('1.0', storeVolumes),
    }),
    changes: [
      { [wiki]: { os: 'other' }, [apps]: null, [composePath]: null },
      { [shop]: null, 'services/slapd.yaml': null, [proxmox]: { pools: null }, [sshd]: null, [firewall]: null },
    ],
  },
  {
    title: 'the accounts of Proxmox VE',
    lab: buildLab('proxmox', 1, {
      [wiki]: guest('lxc', 110),
      [proxmox]: {
        users: { 'bob@pve': {}, 'old@pve': { existing: true } },
        roles: { Desk: ['VM.Audit', 'VM.Console'] },
        pools: { web: {} },
      },
    }),
    setUp: 'echo user:old@pve:1:0:::::: >>etc/pve/user.cfg',
    changes: [
      {
        [proxmox]: {
          users: { 'eve@pve': { tokens: { ci: {} } }, 'old@pve': null },
          groups: { ops: { members: ['bob@pve'] } },
          pools: { web: { guests: ['wiki'] } },
          access: [
            { path: '/vms', groups: ['ops'], roles: ['Desk'] },
            { path: '/nodes', users: ['eve@pve'], tokens: ['eve@pve!ci'], roles: ['PVEAuditor'] },
          ],
          realms: { people: { servers: ['192.0.2.55'], baseDn: 'dc=claims', userAttribute: 'uid' } },
        },
      },
      {
        [proxmox]: {
          users: { 'bob@pve': { expires: '2099-01-01' } },
          roles: { Desk: ['VM.Audit', 'VM.PowerMgmt'] },
          pools: { web: { guests: null } },
          access: [
            { path: '/vms', groups: ['ops'], roles: ['Desk'] },
            { path: '/vms/110', users: ['eve@pve'], roles: ['NoAccess'] },
            { path: '/nodes', tokens: ['eve@pve!ci'], roles: ['PVEAuditor'] },
          ],
          realms: { people: { baseDn: 'dc=other' } },
        },
      },
      {
        [proxmox]: {
          users: { 'bob@pve': { enabled: false, expires: null } },
          access: [
            { path: '/vms', groups: ['ops'], roles: ['Desk'] },
            { path: '/nodes', tokens: ['eve@pve!ci'], roles: ['PVEAuditor'] },
          ],
          realms: null,
        },
      },
      {
        [proxmox]: {
          users: { 'bob@pve': { enabled: null }, 'eve@pve': null },
          access: [{ path: '/vms', groups: ['ops'], roles: ['Desk'] }],
        },
      },
    ],
  },
  {
    title: 'SSH logins',
    isSample: true,
    lab: buildLab('proxmox', 1, {
      [sshd]: { hosts: ['nodes'], listen: ['lan'], keys: { root: [sshKey('bob'), sshKey('carl')] } },
    }),
    // A new guest inherits the keys of this file.
    setUp: `echo ${sshKey('carl')} >>etc/pve/priv/authorized_keys`,
    changes: [
      { [sshd]: { passwords: true, listen: null, keys: { root: [sshKey('bob'), sshKey('carl'), sshKey('dana')] } } },
      {
        [wiki]: guest('lxc', 110),
        [shop]: guest('vm', 120, { os: 'other', create: { cloudInit: { ssh_authorized_keys: [sshKey('eve')] } } }),
      },
      {
        [sshd]: { passwords: false, users: ['root'], keys: { root: [sshKey('bob'), sshKey('dana')] } },
        [shop]: { create: { cloudInit: { ssh_authorized_keys: [sshKey('fred')] } } },
      },
      { [sshd]: { users: null } },
    ],
  },
  {
    title: 'the firewall',
    lab: buildLab('debian', 2, {
      [firewall]: { hosts: ['nodes'], flows: { ntp: { from: ['pve2'], to: ['pve1'], udp: [123] } } },
      'networks.yaml': { lan: { bridge: 'vmbr0' } },
      [wiki]: { type: 'vm', vmid: 110, node: 'pve1', addresses: { lan: '192.0.2.110' } },
    }),
    changes: [
      {
        [firewall]: {
          flows: {
            ntp: null,
            web: { from: ['anywhere'], to: ['pve1'], tcp: [8080] },
            db: { from: ['pve1'], to: ['pve2'], tcp: [5432] },
          },
          forwards: { git: { hosts: ['pve1'], from: ['203.0.113.0/24'], tcp: [2200], guest: 'wiki', port: 22 } },
        },
      },
      { [firewall]: { forwards: null, docker: false } },
      { [firewall]: { hosts: ['pve1'], flows: { db: null } } },
    ],
  },
  {
    title: 'VPNs',
    lab: buildLab('debian', 3, {
      'networks.yaml': { mesh: { carrier: 'wireguard', subnets: ['10.0.2.0/24'] } },
      'nodes/pve1.yaml': { addresses: { mesh: '10.0.2.11' } },
      'nodes/pve2.yaml': { addresses: { mesh: '10.0.2.12' } },
      [wireguard]: {
        over: 'lan',
        networks: { mesh: { port: 51820 } },
        peers: { laptop: { publicKey: peerKey('B'), address: '10.8.0.5', reach: [{ to: ['pve1'], tcp: [22] }] } },
        remoteAccess: { port: 51700, subnet: '10.8.0.0/24', endpoints: { pve1: '192.0.2.11' } },
      },
      'services/zerotier.yaml': {
        id: '93afae59630d1f1d',
        subnets: ['172.25.8.0/22'],
        hosts: ['pve1'],
        users: { eve: ['0a1b2c3d4e'] },
        access: { web: { users: ['eve'], network: 'lan', hosts: ['pve1'], tcp: [443] } },
      },
    }),
    changes: [
      {
        'nodes/pve3.yaml': { addresses: { mesh: '10.0.2.13' } },
        [wireguard]: { peers: { laptop: { reach: [{ to: ['pve2'], tcp: [443] }] } } },
        'services/zerotier.yaml': { access: { web: { tcp: [8006] } } },
      },
      {
        'nodes/pve2.yaml': { addresses: { mesh: null } },
        [wireguard]: { peers: { laptop: { publicKey: peerKey('C') } } },
      },
    ],
  },
  {
    title: 'services on nodes',
    lab: buildLab('debian', 2, {
      'services/slapd.yaml': ldap(['pve1'], { app: 'slapd.app' }),
      [custom]: { notes: daemon(['pve1']) },
      [unitPath]: unitFile(80),
    }),
    changes: [
      {
        'services/slapd.yaml': { readers: { app: null, mail: 'slapd.mail' } },
        [unitPath]: unitFile(81),
      },
      {
        'services/slapd.yaml': { readers: { mail: 'slapd.post' } },
        [custom]: null,
        [unitPath]: null,
      },
    ],
  },
  {
    title: 'an application',
    lab: buildLab('proxmox', 1, {
      [wiki]: guest('vm', 110),
      [shop]: guest('vm', 120),
      [sshd]: { hosts: ['guests'] },
      [apps]: { store: { hosts: ['shop'] } },
      [composePath]: composeText('1.0', storeVolumes),
    }),
    changes: [
      { [composePath]: composeText('1.1', storeVolumes) },
      { [composePath]: composeText('1.2', storeVolumes), [apps]: { store: { save: ['data'] } } },
      { [composePath]: composeText('1.3', storeVolumes), [apps]: { store: { save: [] } } },
      { [composePath]: composeText('1.3', ['data:/var/lib/db']), [apps]: { store: { save: null } } },
      { [apps]: { store: { hosts: ['wiki'] } } },
      { [apps]: null, [composePath]: null },
    ],
  },
  {
    title: 'the tokens of k3s',
    lab: buildLab('debian', 4, {
      'services/k3s.yaml': { network: 'lan', servers: ['pve1', 'pve2', 'pve3'], agents: ['pve4'], agentToken: true },
    }),
    changes: [{ 'services/k3s.yaml': { agentToken: false } }, { 'services/k3s.yaml': { agentToken: true } }],
  },
  {
    title: 'a UPS',
    lab: buildLab('debian', 2, {
      'services/ups.yaml': {
        host: 'pve1',
        driver: 'nutdrv_qx',
        port: '/dev/ttyS0',
        network: 'lan',
        feeds: ['pve1'],
        batteryTime: '1h',
      },
    }),
    changes: [{ 'services/ups.yaml': { feeds: ['pve1', 'pve2'] } }, { 'services/ups.yaml': { feeds: ['pve1'] } }],
  },
]
