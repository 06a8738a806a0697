/** The proxmox service, except for guests and HA. */
import { duo, example, office } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { acme, ha, node, pbs, proxmox, removeKey, slapd, storage, storages, withHa } from './patches.ts'

const realms = (keys: string) => proxmox(`realms: { ${keys} }`)
const users = (keys: string) => proxmox(`users: { ${keys} }`)
const onZfs = [storage('zfspool: tank, content: [images]')]
const realm = (keys: string) => proxmox(`realms: { people: { ${keys} } }`)
const directory =
  "servers: [ldap.example.org], baseDn: 'dc=example,dc=org', userAttribute: uid, sync: { schedule: daily }"
const access = (path: string, keys: string) => proxmox(`access: [{ path: ${path}, ${keys} }]`)
const root = (keys: string) => proxmox(`users: { root@pam: { existing: true, ${keys} } }`)
const existingToken = (keys: string) => proxmox(`users: { bot@pve: { tokens: { api: { existing: true, ${keys} } } } }`)
const tokenGrant = (user: string, name = 'ci') =>
  proxmox(`users: { a@pve: { ${user} } }, access: [{ path: /vms, tokens: [a@pve!${name}], roles: [PVEAuditor] }]`)
const onDir = [storage('dir: /mnt/data, content: [images]')]
const proxmoxWithAcme = [
  example,
  proxmox('version: 9'),
  acme('email: admin@example.com, agreeToTerms: true, certificates: { wiki: { names: [wiki.example.com] } }'),
]
const token = (keys: string) => proxmox(`users: { bot@pve: { tokens: { api: { ${keys} } } } }`)
const grant = (keys: string) => proxmox(`access: [{ path: /, roles: [PVEAuditor], ${keys} }]`)
const placed = proxmox('ha: { resources: { web: {} }, placement: { near: { guests: [web], nodes: { n1: 1 } } } }')
const debian = (release: number) => `lab.yaml: { debian: ${release} }`
const scheduled = 'lab.yaml: { upkeep: { window: Sat 01:00-04:00 } }'

export const proxmoxMistakes: readonly Mistake[] = [
  ['error access-of-nobody', [office, access('/', 'roles: [Administrator]')], /roles to any user or group/],
  [
    'error ceph-monitor-address',
    [office, storages('nas: { cephfs: { monitors: [a:b] }, content: [iso] }')],
    /neither an address/,
  ],
  [
    'error ceph-user-without-monitors',
    [office, storages('nas: { cephfs: { username: lab }, content: [iso] }')],
    /has no "monitors"/,
  ],
  removeKey(
    'error ceph-user-without-monitors',
    [storage('content: [images]')],
    (keys) => storage(`rbd: { pool: vms, ${keys} }`),
    'username: pve',
    'remove "username"',
    storage('rbd: { monitors: [10.9.0.50] }'),
  ),
  ['error challenge-unanswered', [...proxmoxWithAcme, proxmox('certificate: wiki')], /cannot all order "wiki"/],
  [
    'error keep-all-or-counts',
    [office, pbs('backup'), proxmox('backups: { storage: safe, all: true, keep: { all: true, days: 3 } }')],
    'keep: { all: true }',
    proxmox('backups: { keep: { days: null } }'),
  ],
  ['error content-of-backups', [office, pbs('iso')], /ignore "iso"/],
  ['error content-without-disks', [office, storages('nas: { cephfs: {}, content: [images] }')], /cannot store disks/],
  ['error content-without-files', [office, storages('fast: { content: [images, iso] }')], /ignore "iso"/],
  ['error content-without-files', [office, storages('tank: { content: [backup] }')], /ignore "backup"/],
  [
    'error existing-token-secret',
    [office, users('a@pve: { tokens: { ci: { existing: true, secret: a.b } } }')],
    /never sets its value/,
  ],
  removeKey('error existing-token-secret', [], existingToken, 'secret: bot.api', 'remove "secret"'),
  [
    'error guest-in-two-pools',
    [office, proxmox('pools: { others: { guests: [desk1] } }')],
    /desk1 is already in the pool "desktops"/,
  ],
  ['error invalid-expiry', [office, users('a@pve: { expires: 2030-02-30 }')], /not a valid date/],
  [
    'error ldap-key-in-openid-realm',
    [office, realms('sso: { openid: { issuerUrl: https://x, clientId: x }, sync: {} }')],
    /only to LDAP realms/,
  ],
  removeKey(
    'error ldap-key-in-openid-realm',
    [realm("openid: { issuerUrl: 'https://id.example.org', clientId: pve }")],
    realm,
    'userAttribute: uid',
    'remove "userAttribute"',
  ),
  ['error local-is-fixed', [office, storages('local: { dir: /srv/vz }')], /always defines "local"/],
  [
    'error local-is-fixed',
    [storage('dir: /mnt/data, nodes: [n1], content: [iso]', 'local')],
    'remove "nodes"',
    storage('dir: /var/lib/vz, nodes: null', 'local'),
    storages('local: null, data: { dir: /mnt/data, nodes: [n1], content: [iso] }'),
  ],
  [
    'warning members-overwritten',
    [office, proxmox('realms: { office: { sync: {} } }, groups: { ops-office: { members: [anna@office] } }')],
    /replaces the members/,
  ],
  removeKey(
    'warning members-overwritten',
    [realm(directory)],
    (keys) => proxmox(`groups: { ops-people: { ${keys} } }`),
    'members: [anna@people]',
    'remove "members"',
  ),
  [
    'error migration-without-address',
    [office, node('rack2', 'addresses: { storage: null }')],
    /"storage" is the migration network, but rack2 has no address in 10.6.0.0\/24/,
  ],
  ['error mountpoint-without-dir', [office, storages('fast: { mountpoint: true }')], /applies only to dir/],
  removeKey('error mountpoint-without-dir', onZfs, storage, 'mountpoint: true', 'remove "mountpoint"'),
  ['error no-proxmox-node', [duo, proxmox('version: 8')], /no node in the lab runs Proxmox VE/],
  [
    'error no-proxmox-node',
    ['lab.yaml: { platform: debian }'],
    'remove services/proxmox.yaml',
    'services/proxmox.yaml: null',
    'lab.yaml: { platform: proxmox }',
  ],
  [
    'error own-realm',
    [office, realms('pam: { servers: [x], baseDn: dc=x, userAttribute: uid }')],
    /root@pam must always be able to log in/,
  ],
  ['error own-role', [office, proxmox('roles: { PVEVMUser: [VM.Audit] }')], /cannot be changed/],
  ['warning password-in-clear', [office, realms('office: { mode: ldap }')], /are sent unencrypted/],
  [
    'error path-of-nothing',
    [office, access('/nodes/rack1/storage', 'groups: [admins], roles: [Administrator]')],
    /not a valid permission path/,
  ],
  [
    'error path-with-name',
    [office, access('/vms/desk1', 'groups: [admins], roles: [Administrator]')],
    /identifies guests by VMID/,
  ],
  ['warning pool-name', [office, proxmox('pools: { 1st: {} }')], /start with a letter/],
  [
    'warning provider-group-missing',
    [
      office,
      proxmox(
        'realms: { sso: { openid: { issuerUrl: https://x, clientId: x } } }, access: [{ path: /, groups: [ops-sso], roles: [PVEAuditor] }]',
      ),
    ],
    /do not create "ops-sso"/,
  ],
  ['warning proxmox-version-mismatch', [placed, debian(12)], 'version: 8', proxmox('version: 8'), debian(13)],
  ['error proxmox-version-mismatch', [...withHa, debian(12)], 'version: 8', proxmox('version: 8'), debian(13)],
  [
    'warning proxmox-version-mismatch',
    [...withHa, proxmox('version: 8')],
    'version: 9',
    proxmox('version: 9'),
    debian(12),
  ],
  ['warning proxmox-versions-mixed', [placed, debian(12), 'nodes/n1.yaml: { debian: 13 }'], 'debian: 13', debian(13)],
  ['error realm-incomplete', [office, realms('other: { servers: [x] }')], /has no "baseDn"/],
  [
    'acceptable realm-needs-ldaps',
    [
      slapd('hosts: [web], network: lan, base: dc=small'),
      realms('staff: { servers: [10.9.0.20], baseDn: dc=small, userAttribute: uid, mode: ldap+starttls }'),
    ],
    'remove "mode"',
    realms('staff: { mode: null }'),
  ],
  ['error root-disabled', [office, users('root@pam: { enabled: false }')], /cannot be disabled/],
  removeKey('error root-disabled', [], root, 'enabled: false', 'remove "enabled"'),
  [
    'error root-is-administrator',
    [office, access('/storage', 'users: [root@pam], roles: [PVEDatastoreUser]')],
    /root@pam always has all privileges/,
  ],
  ['error root-is-administrator', [grant('users: [root@pam, anna@pam]')], 'remove it', grant('users: [anna@pam]')],
  ['error root-is-administrator', [grant('users: [root@pam]')], 'remove this entry', proxmox('access: null')],
  [
    'error share-not-in-network',
    [office, storages('shared: { nfs: { server: 192.0.2.5 } }')],
    /"192.0.2.5" is neither a host .* nor an address in its subnets/,
  ],
  [
    'error share-out-of-reach',
    [office, node('rack1', 'addresses: { storage: null }')],
    /rack1 uses the storage "shared" but has no address in .*"storage"/,
  ],
  [
    'warning share-without-network',
    [office, storages('nas: { nfs: { server: desk1, export: /vz }, content: [iso] }')],
    /desk1 is a host in the lab/,
  ],
  [
    'error shared-by-kind',
    [office, storages('tank: { shared: true }')],
    /"shared" does not apply to the storage "tank"/,
  ],
  removeKey('error shared-by-kind', onZfs, storage, 'shared: true', 'remove "shared"'),
  removeKey(
    'error option-refused',
    [storage('existing: zfs, content: [images]')],
    storage,
    'options: { blocksize: 16k }',
    'remove "options"',
  ),
  removeKey('error option-refused', onDir, storage, 'options: { disable: true }', 'remove it'),
  removeKey('warning option-unknown', onDir, storage, 'options: { blocksize: 16k }', 'remove it'),
  ['error sparse-without-zfs', [office, storages('fast: { sparse: true }')], /applies only to zfspool/],
  removeKey('error sparse-without-zfs', onDir, storage, 'sparse: true', 'remove "sparse"'),
  ['error storage-of-one-kind', [office, storages('tank: { dir: /tank }')], /more than one type: dir and zfspool/],
  [
    'error storage-of-one-kind',
    [office, storages('tank: { content: [iso], zfspool: null, nodes: null }')],
    /"tank" has no type/,
  ],
  [
    'error storage-server',
    [office, storages('nas: { nfs: { server: nas.example.org:2049, export: /vz }, content: [iso] }')],
    /neither an address/,
  ],
  [
    'warning storage-twice',
    [office, storages('again: { dir: /var/lib/vz, content: [iso] }')],
    /("again" and "local"|"local" and "again") both use \/var\/lib\/vz/,
  ],
  [
    'acceptable storage-twice',
    [storages('aa: { zfspool: data, content: [images], nodes: [n2] }, bb: { zfspool: data, content: [images] }')],
    'keep only one',
    storages('aa: null'),
    storages('bb: { nodes: [n1] }'),
    storages('bb: { zfspool: null, lvm: data }'),
  ],
  ['error sync-job-taken', [office, realms('office: { sync: { job: quorate-daily } }')], /already has the ID/],
  [
    'warning token-exceeds-user',
    [office, tokenGrant('tokens: { ci: {} }, existing: true')],
    /gives a@pve none on \/vms/,
  ],
  [
    'acceptable token-permission-ignored',
    [tokenGrant('tokens: { ci: { privilegeSeparation: false } }')],
    /ignores its own/,
    access('/vms', 'users: [a@pve], roles: [PVEAuditor]'),
  ],
  [
    'error token-secret-shared',
    [office, users('a@pve: { tokens: { c.i: {}, c-i: {} } }')],
    /both use the secret "proxmox.tokens.a-pve-c-i"/,
  ],
  [
    'warning token-without-permissions',
    [token(''), grant('users: [bot@pve]')],
    'privilegeSeparation: false',
    token('privilegeSeparation: false'),
    token('existing: true'),
  ],
  ['warning token-without-permissions', [token('')], 'tokens: [bot@pve!api]', grant('tokens: [bot@pve!api]')],
  [
    'warning token-without-permissions',
    [token('privilegeSeparation: false')],
    'users: [bot@pve]',
    grant('users: [bot@pve]'),
  ],
  [
    'error two-default-realms',
    [office, realms('other: { servers: [x], baseDn: dc=x, userAttribute: uid, default: true }')],
    /"office" and "other" are set as the default/,
  ],
  ['error unknown-certificate', [...proxmoxWithAcme, proxmox('certificate: wikki')], /no certificate "wikki"/],
  ['warning unknown-group', [office, access('/', 'groups: [admin], roles: [Administrator]')], /no group "admin"/],
  ['error unknown-keyboard', [office, proxmox('datacenter: { keyboard: us }')], /keyboard "us"/],
  ['error unknown-language', [office, proxmox('datacenter: { language: pt }')], /language "pt"/],
  ['error unknown-network', [office, proxmox('datacenter: { migration: { network: storge } }')], /no network "storge"/],
  ['error unknown-node', [office, storages('tank: { nodes: [desk1] }')], /no Proxmox VE node "desk1"/],
  [
    'error unknown-privilege',
    [office, proxmox('roles: { Desk: [VM.Consle, VM.PowerMgmt, VM.Audit] }')],
    /no privilege "VM.Consle"/,
  ],
  [
    'error unknown-privilege',
    [proxmox('roles: { Watch: [VM.Audit, VM.Monitor] }')],
    'remove it',
    proxmox('roles: { Watch: [VM.Audit] }'),
    proxmox('roles: { Watch: [VM.GuestAgent.Audit] }'),
  ],
  [
    'error unknown-realm',
    [office, proxmox('groups: { admins: { members: [anna@offise] } }')],
    /realm of anna@offise does not exist/,
  ],
  ['error unknown-role', [office, access('/', 'groups: [admins], roles: [Admin]')], /no role "Admin"/],
  ['warning unknown-token', [office, tokenGrant('tokens: { ci: {} }', 'cd')], /no token "a@pve!cd"/],
  [
    'warning updates-without-bandwidth',
    [scheduled, ha, proxmox('repository: enterprise')],
    'datacenter: { bandwidth: 50 }',
    proxmox('datacenter: { bandwidth: 50 }'),
  ],
  [
    'warning updates-without-repository',
    [scheduled],
    'repository: no-subscription',
    proxmox('repository: no-subscription'),
    proxmox('repository: enterprise'),
  ],
  ['error user-without-realm', [office, access('/', 'users: [anna], roles: [Administrator]')], /"anna" has no realm/],
]
