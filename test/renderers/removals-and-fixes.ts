/** Errors whose help offers to remove a key, in the small lab. */
import type { MistakeAndFixes } from './mistakes-and-fixes.ts'
import {
  addGuest,
  addNode,
  addSecondNetwork,
  addVpn,
  patchNode,
  patchService,
  patchWebGuest,
} from './small-lab-patches.ts'

const keysOf = (name: string) => (keys: string) => patchService(name, keys)
const [firewall, haproxy, sshd] = [keysOf('firewall'), keysOf('haproxy'), keysOf('sshd')]
const [prometheus, keepalived, ceph] = [keysOf('prometheus'), keysOf('keepalived'), keysOf('ceph')]
const network = (name: string, keys: string) => `networks.yaml: { ${name}: { ${keys} } }`
const attach = (id: number, name: string, keys: string) => patchNode(id, `addresses: { ${name}: { ${keys} } }`)
const onVpn = (keys: string) => attach(1, 'vpn', `address: 10.9.1.1, ${keys}`)
const tinc = addVpn('tinc')
const target = (keys: string) => `lab.yaml: { notify: { ops: { ${keys} } } }`
const mail = (keys: string) => target(`email: { to: [a@example.org], from: b@example.org, ${keys} }`)
const forward = (keys: string) => firewall(`forwards: { app: { guest: web, hosts: [nodes], ${keys} } }`)
const guarded = firewall('hosts: [nodes], docker: false')
const server = (keys: string) =>
  haproxy(`backends: { app: { network: lan, port: 3000, servers: { n1: { ${keys} } } } }`)
const frontend = (keys: string) => haproxy(`frontends: { www: { ${keys} } }`)
const proxy = [haproxy('hosts: [nodes]'), server(''), frontend('backend: app, listen: [{ network: lan, port: 80 }]')]
const monitoring = prometheus(
  "network: lan, servers: [n1], exporters: [nodes], alertmanager: { webhook: { url: 'https://alerts.example.org/' } }",
)
const router = (keys: string) => keepalived(`routers: { main: { ${keys} } }`)
const vrrp = [network('lan', 'router: 10.9.0.200'), router('network: lan, id: 1, priorities: { n1: 250, n2: 230 }')]
const probe = (keys: string) =>
  patchService('groups', `site: { guests: [web, spare], minimum: 1, probe: { port: 80, ${keys} } }`)
const key = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`

export const removalsAndFixes: readonly MistakeAndFixes[] = [
  [
    'error debian-with-other-os',
    [patchWebGuest('type: vm, os: other, debian: 13')],
    'remove "debian"',
    patchWebGuest('debian: null'),
    patchWebGuest('os: null'),
  ],
  [
    'error address-outside-network',
    [patchWebGuest('addresses: { lan: [10.9.0.20, "fd00::20"] }')],
    'remove the address',
    patchWebGuest('addresses: { lan: 10.9.0.20 }'),
    network('lan', 'subnets: [10.9.0.0/24, "fd00::/64"]'),
  ],
  ['error bond-not-physical', [...tinc, onVpn('bond: { ports: [eno2, eno3] }')], 'remove "bond:"', onVpn('bond: null')],
  ['error dhcp-not-physical', [...tinc, onVpn('dhcp: true')], 'remove "dhcp:"', onVpn('dhcp: null')],
  ['error port-not-physical', [...tinc, onVpn('port: eno2')], 'remove "port:"', onVpn('port: null')],
  ['error line-not-physical', [...tinc, onVpn('line: { latency: 5 }')], 'remove "line:"', onVpn('line: null')],
  [
    'error dhcp-address',
    [...addSecondNetwork(), attach(1, 'back', 'dhcp: true, address: [10.9.5.1, 10.9.5.9]')],
    'remove "dhcp:"',
    attach(1, 'back', 'dhcp: null'),
    attach(1, 'back', 'address: 10.9.5.1'),
  ],
  [
    'error two-default-gateways',
    [...addSecondNetwork(), attach(1, 'lan', 'gateway: 10.9.0.254'), attach(1, 'back', 'gateway: 10.9.5.254')],
    'remove one of the two',
    attach(1, 'lan', 'gateway: null'),
    attach(1, 'back', 'gateway: null'),
  ],
  [
    'error interface-of-physical',
    [network('lan', 'interface: eno1')],
    'remove this line',
    network('lan', 'interface: null'),
  ],
  [
    'error vlan-not-physical',
    [...tinc, network('vpn', 'bridge: vmbr1, vlan: 30')],
    'remove "vlan"',
    network('vpn', 'vlan: null'),
  ],
  [
    'error service-needs-login',
    [patchWebGuest('type: vm, os: other'), sshd('hosts: [nodes, web]')],
    'remove web here',
    sshd('hosts: [nodes]'),
    patchWebGuest('os: null'),
  ],
  [
    'error member-without-address',
    [
      addNode(4),
      ...addSecondNetwork(),
      ceph('network: lan, clusterNetwork: back, monitors: [n1, n2, n3], osds: [nodes]'),
    ],
    'or remove the node',
    addSecondNetwork([4]),
    ceph('osds: [n1, n2, n3]'),
  ],
  [
    'error forward-range-to-port',
    [guarded, forward('tcp: [5000-5010], port: 80')],
    'remove "port:"',
    forward('port: null'),
  ],
  [
    'error probe-http-and-https',
    [addGuest('spare', 1, 'n2'), probe('http: /, https: /')],
    'remove one of them',
    probe('http: null'),
    probe('https: null'),
  ],
  [
    'error needs-http',
    [...proxy, frontend('mode: tcp, routes: { a.example.org: app }'), haproxy('backends: { app: { mode: tcp } }')],
    'here and in its backends',
    [frontend('mode: null'), haproxy('backends: { app: { mode: null } }')],
    frontend('routes: null'),
  ],
  ['error server-is-a-host', [...proxy, server('address: 10.9.0.77')], 'remove "address:"', server('address: null')],
  [
    'error option-of-the-lab',
    [...vrrp, router('options: { n1: [priority 10] }')],
    'remove the line',
    router('options: null'),
  ],
  [
    'error notify-plain-password',
    [mail("server: 'mail.example.org:587', user: me, starttls: false")],
    'remove "starttls" or "user"',
    mail('starttls: null'),
    mail('user: null'),
  ],
  [
    'error notify-url',
    [target("webhook: { url: 'https://a.example.org/', secretUrl: true }")],
    'remove one of them',
    target('webhook: { url: null }'),
    target('webhook: { secretUrl: null }'),
  ],
  [
    'error secret-in-url',
    [target("webhook: { url: 'https://me:pw@a.example.org/' }")],
    'remove "url"',
    target('webhook: { url: null, secretUrl: true }'),
  ],
  [
    'error monitor-without-address',
    [...addSecondNetwork([1, 2]), monitoring, prometheus('network: back')],
    'or remove it from',
    addSecondNetwork(),
    prometheus('exporters: [n1, n2]'),
  ],
  [
    'error not-a-vpn',
    [...tinc, patchService('tinc', 'networks: { lan: { port: 7001 } }')],
    'remove "lan" here',
    patchService('tinc', 'networks: { lan: null }'),
  ],
  [
    'error root-between-nodes',
    [
      patchService('corosync', 'cluster: small, links: [lan]'),
      'lab.yaml: { management: { user: admin } }',
      sshd('hosts: [n1], rootLogin: false'),
    ],
    'remove "rootLogin"',
    sshd('rootLogin: null'),
  ],
  ['error sshd-user', [sshd('hosts: [n1], rootLogin: false')], 'remove "rootLogin"', sshd('rootLogin: null')],
  [
    'error keys-of-nobody',
    [sshd(`hosts: [n1], users: [root], keys: { admin: [${key}] }`)],
    'or remove the keys',
    sshd('keys: null'),
    sshd('users: [root, admin]'),
  ],
  [
    'error left-to-proxmox',
    [patchService('sysctl', 'values: { n1: { net.bridge.bridge-nf-call-iptables: 0, vm.swappiness: 10 } }')],
    'remove it',
    patchService('sysctl', 'values: { n1: { net.bridge.bridge-nf-call-iptables: null } }'),
  ],
  [
    'error clock-of-a-container',
    [patchService('time', 'hosts: [nodes, web], servers: [10.9.0.9]')],
    'remove web from',
    patchService('time', 'hosts: [nodes]'),
  ],
  [
    'error routed-only',
    [...addVpn('wireguard'), network('vpn', 'bridge: vmbr1')],
    'remove "bridge"',
    network('vpn', 'bridge: null'),
  ],
  [
    'error no-detours',
    [
      ...addVpn('wireguard'),
      network('vpn', 'mtu: 1200'),
      patchService('wireguard', 'networks: { vpn: { detours: true } }'),
    ],
    'remove "detours"',
    patchService('wireguard', 'networks: { vpn: { detours: null } }'),
  ],
  [
    'error path-in-pmxcfs',
    [
      patchService('custom', 'mine: { hosts: [nodes], title: Mine, layer: access, files: [/etc/pve/mine.cfg] }'),
      'files/nodes/etc/pve/mine.cfg: "x\\n"',
    ],
    'remove the entry',
    ['services/custom.yaml: null', 'files/nodes/etc/pve/mine.cfg: null'],
  ],
  ['warning source-unused', ['files/nodes/etc/motd: "x\\n"'], 'or remove the file', 'files/nodes/etc/motd: null'],
  [
    'error unknown-service',
    [patchService('notify', 'ops: { slack: {} }')],
    'remove this file',
    ['services/notify.yaml: null', target('slack: {}')],
  ],
]
