/** Warnings, and errors whose help removes something, in the small lab. */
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
const corosync = keysOf('corosync')
const ceph = keysOf('ceph')
const etcd = keysOf('etcd')
const k3s = keysOf('k3s')
const firewall = keysOf('firewall')
const haproxy = keysOf('haproxy')
const acme = keysOf('acme')
const dnsmasq = keysOf('dnsmasq')
const prometheus = keysOf('prometheus')
const wireguard = keysOf('wireguard')
const labKeys = (keys: string) => `lab.yaml: { ${keys} }`
const lan = (keys: string) => `networks.yaml: { lan: { ${keys} } }`
const cluster = corosync('cluster: small, links: [lan]')
const twoNodes = [cluster, 'nodes/n3.yaml: null']
const device = (keys = '') => corosync(`device: { host: 10.9.0.9, network: lan, ${keys} }`)
const cephCluster = ceph('network: lan, monitors: [nodes], osds: [nodes]')
const etcdCluster = etcd('cluster: small, network: lan, hosts: [nodes], clients: anybody')
const k3sCluster = k3s('network: lan, servers: [n1]')
const guarded = firewall('hosts: [nodes], docker: false')
const flow = (from: string, to: string) => firewall(`flows: { app: { from: [${from}], to: [${to}], tcp: [3000] } }`)
const forward = (keys: string) => firewall(`forwards: { app: { guest: web, hosts: [nodes], ${keys} } }`)
const router = (keys: string) => patchService('keepalived', `routers: { main: { ${keys} } }`)
const vrrp = [lan('router: 10.9.0.200'), router('network: lan, id: 1, priorities: { n1: 250, n2: 230 }')]
const listen = (keys: string) => haproxy(`frontends: { www: { backend: app, listen: [{ network: lan, ${keys} }] } }`)
const proxy = [
  haproxy('hosts: [nodes], backends: { app: { network: lan, port: 3000, servers: { n1: {} } } }'),
  listen('port: 80'),
]
const certificate = (name: string, keys: string) => acme(`certificates: { ${name}: { ${keys} } }`)
const https = [
  ...proxy,
  listen('port: 443, certificate: site'),
  acme('email: me@example.org, agreeToTerms: true, dns: { cf: { cloudflare: {} } }'),
  certificate('site', 'dns: cf, names: [a.example.org]'),
]
const dns = dnsmasq('network: lan, servers: { n1: {} }, upstream: [10.9.0.9]')
const receiver = (url: string) => prometheus(`alertmanager: { webhook: { url: '${url}' } }`)
const monitoring = [
  prometheus('network: lan, servers: [n1], exporters: [nodes]'),
  receiver('https://alerts.example.org/lab'),
]
const rule = (expr: string) => prometheus(`rules: { Mine: { expr: '${expr}', summary: Look } }`)
const target = (keys: string) => labKeys(`notify: { ops: { ${keys} } }`)
const webhook = (keys: string) => target(`webhook: { ${keys} }`)
const slackUrl = `https://hooks.slack.com/services/T0/B0/${'a1B'.repeat(8)}`
const tinc = (keys: string) => patchService('tinc', `networks: { vpn: { ${keys} } }`)
const custom = (path: string, keys = '') => [
  patchService('custom', `mine: { hosts: [nodes], title: Mine, layer: access, files: [${path}], ${keys} }`),
  `files/nodes${path}: "# empty\\n"`,
]
const removeFile = (path: string) => `files/nodes${path}: null`
const peer = (reach: string) => wireguard(`peers: { phone: { publicKey: ${'E'.repeat(43)}=, reach: [${reach}] } }`)
const endpoints = wireguard('remoteAccess: { endpoints: { n1: a.example.org, n2: b.example.org, n3: c.example.org } }')
const dhcp = (keys = '') => patchWebGuest(`addresses: { lan: { dhcp: true, ${keys} } }`)
const reserved = dhcp('address: 10.9.0.20')
const iot = (keys: string) => `networks.yaml: { iot: { carrier: physical, subnets: [10.9.30.0/24], ${keys} } }`
const iotPort = (port: string) => patchNode(1, `addresses: { iot: { port: ${port}, address: 10.9.30.1 } }`)
const interfaces = patchService('interfaces', 'hosts: [nodes]')
const wanGateway = (id: number) => patchNode(id, `addresses: { wan: { gateway: 192.168.${id}.254 } }`)
const separateSites = [
  'networks.yaml: { wan: { carrier: physical } }',
  ...[1, 2].map((id) => patchNode(id, `addresses: { wan: { port: eno2, address: 192.168.${id}.1/24 } }`)),
]

export const moreMistakesAndFixes: readonly MistakeAndFixes[] = [
  ['warning even-votes', twoNodes, 'twoNode: true unless you use HA', device(), addNode(3), corosync('twoNode: true')],
  [
    'warning even-votes',
    [...twoNodes, corosync('votes: { n1: 2, n2: 2 }')],
    'remove "votes", and add',
    [corosync('votes: null'), device()],
    [corosync('votes: null'), addNode(3)],
  ],
  ['warning even-votes', [cluster, corosync('votes: { n1: 2 }')], 'remove "votes"', corosync('votes: null')],
  ['warning even-votes', [cluster, addNode(4)], 'second vote', addNode(5), corosync('votes: { n1: 2 }')],
  ['warning device-beside-odd-nodes', [cluster, device()], 'remove "device"', corosync('device: null')],
  [
    'error device-and-two-node',
    [...twoNodes, device(), corosync('twoNode: true')],
    'remove twoNode',
    corosync('twoNode: null'),
  ],
  ['error two-node', [cluster, corosync('twoNode: true')], 'remove twoNode', corosync('twoNode: null')],
  [
    'error device-votes',
    [cluster, addNode(4), device('algorithm: ffsplit, votes: 2')],
    'algorithm: lms',
    device('algorithm: lms'),
    device('votes: null'),
  ],
  [
    'error no-link-zero',
    [cluster, corosync('links: [{ network: lan, number: 1 }]')],
    'remove "number"',
    corosync('links: [{ network: lan }]'),
  ],
  [
    'error consensus-too-short',
    [cluster, corosync('token: 5000, consensus: 5000')],
    '6000',
    corosync('consensus: 6000'),
    corosync('consensus: null'),
  ],
  [
    'error pings-too-rare',
    [cluster, corosync('pingInterval: 1000, pingTimeout: 1000')],
    'three intervals',
    corosync('pingInterval: null, pingTimeout: null'),
    corosync('pingTimeout: 3000'),
  ],
  [
    'warning ping-timeout-too-long',
    [cluster, ...addSecondNetwork(), corosync('links: [lan, back], pingTimeout: 9000')],
    'remove pingTimeout',
    corosync('pingTimeout: null'),
  ],
  [
    'warning ceph-single-replica',
    [cephCluster, ceph('size: 2, minSize: 1')],
    'size: 3  and  minSize: 2',
    ceph('size: 3, minSize: 2'),
  ],
  ['warning ceph-needs-every-node', [cephCluster, ceph('monitors: [n1]')], 'three nodes', cephCluster],
  ['warning ceph-needs-every-node', [cephCluster, ceph('osds: [n1, n2]')], 'at least 3 nodes', cephCluster],
  [
    'warning ceph-needs-every-node',
    [cephCluster, ceph('osds: [n1, n2], size: 2, minSize: 2')],
    '--size 3',
    [cephCluster, ceph('size: 3')],
  ],
  ['warning ceph-needs-every-node', [cephCluster, ceph('size: 2, minSize: 2')], '--size 3', ceph('size: 3')],
  [
    'warning ceph-shares-corosync-link',
    [cephCluster, cluster],
    'highest priority',
    [...addSecondNetwork(), corosync('links: [lan, { network: back, priority: 20 }]')],
  ],
  [
    'warning ceph-shares-corosync-link',
    [cephCluster, cluster, ...addSecondNetwork(), corosync('links: [lan, back]')],
    'lower priority than "back"',
    corosync('links: [{ network: lan, priority: 10 }, { network: back, priority: 20 }]'),
  ],
  ['warning even-members', [etcdCluster, etcd('hosts: [n1, n2]')], 'add or remove', etcdCluster, etcd('hosts: [n1]')],
  [
    'warning clients-unauthenticated',
    [etcdCluster, etcd('clients: null')],
    'clients: members',
    etcdCluster,
    [guarded, etcd('clients: members')],
  ],
  [
    'warning even-servers',
    [k3sCluster, k3s('servers: [n1, n2]')],
    'into an agent',
    k3s('servers: [nodes]'),
    k3s('servers: [n1], agents: [n2], agentToken: true'),
  ],
  [
    'warning k3s-agents-have-server-token',
    [k3sCluster, k3s('agents: [n2]')],
    'agentToken: true',
    k3s('agentToken: true'),
  ],
  [
    'warning k3s-in-container',
    [k3sCluster, k3s('servers: [web]'), patchWebGuest('create: {}')],
    'type: vm  with an "image"',
    patchWebGuest('type: vm, create: { image: local:import/debian.qcow2 }'),
  ],
  ['error server-and-agent', [k3sCluster, k3s('agents: [n1, n2], agentToken: true')], 'remove n1', k3s('agents: [n2]')],
  ['warning docker-unfiltered', [firewall('hosts: [nodes]')], 'docker: true', firewall('docker: true'), guarded],
  [
    'warning flow-to-unguarded',
    [guarded, flow('lan', 'web')],
    'add "web" to "hosts:"',
    firewall('hosts: [nodes, web]'),
  ],
  [
    'warning source-without-address',
    [guarded, dhcp(), flow('all', 'nodes')],
    'address: ADDRESS',
    reserved,
    flow('lan', 'nodes'),
  ],
  [
    'warning forward-hides-mail-sender',
    [guarded, forward('tcp: [25]')],
    'gateway: [10.9.0.1]',
    forward('keepClientAddress: false'),
    [
      firewall('forwards: { app: { hosts: [n1] } }'),
      patchWebGuest('addresses: { lan: { address: 10.9.0.20, gateway: [10.9.0.1] } }'),
    ],
  ],
  [
    'warning forward-exposes-port',
    [firewall('hosts: [all], docker: false'), flow('n2', 'web'), forward('tcp: [3000]')],
    '"from:"',
    forward('from: [192.0.2.7]'),
  ],
  [
    'warning group-needs-one-node',
    [addGuest('a', 1, 'n1'), patchService('groups', 'db: { guests: [web, a], minimum: 1, probe: { port: 80 } }')],
    'spread its guests',
    addGuest('a', 1, 'n2'),
  ],
  [
    'warning group-needs-one-node',
    [addGuest('a', 1, 'n2'), patchService('groups', 'db: { guests: [web, a], minimum: 2, probe: { port: 80 } }')],
    'add a guest on another node, or lower the minimum',
    patchService('groups', 'db: { minimum: 1 }'),
    [addGuest('b', 2, 'n3'), patchService('groups', 'db: { guests: [web, a, b] }')],
  ],
  ['warning priority-taken', [...vrrp, router('priorities: { n2: 250 }')], 'different priority', vrrp],
  [
    'warning slow-takeover',
    [...vrrp, router('priorities: { n1: 100, n2: 50 }')],
    '250, 230',
    vrrp,
    router('interval: 0.3'),
  ],
  [
    'warning slow-takeover',
    [...vrrp, router('interval: 3')],
    '254, 253',
    router('priorities: { n1: 254, n2: 253 }'),
    router('interval: 1'),
  ],
  [
    'error password-needs-whole-seconds',
    [...vrrp, router('interval: 0.5, password: true')],
    'remove the password',
    router('password: null'),
    router('interval: 1'),
  ],
  [
    'warning virtual-address-unheld',
    [...vrrp, lan('virtual: { www: 10.9.0.201 }')],
    'or remove it',
    lan('virtual: null'),
    patchService('keepalived', 'routers: { www: { network: lan, address: www, id: 2, priorities: { n1: 250 } } }'),
  ],
  ['warning router-unheld', [lan('router: 10.9.0.200')], 'remove "router:"', lan('router: null'), vrrp],
  [
    'warning backend-unused',
    [...proxy, haproxy('backends: { old: { network: lan, port: 81, servers: { n1: {} } } }')],
    'remove it',
    haproxy('backends: { old: null }'),
    haproxy('frontends: { www: { routes: { a.example.org: old } } }'),
  ],
  [
    'warning certificate-unused',
    [...https, listen('port: 80')],
    'certificate: site',
    listen('port: 443, certificate: site'),
  ],
  [
    'warning certificate-unused',
    [...https, certificate('old', 'dns: cf, names: [b.example.org]')],
    'remove the certificate',
    acme('certificates: { old: null }'),
  ],
  [
    'warning dns-provider-unused',
    [...https, acme('dns: { old: { cloudflare: {} } }')],
    'remove the provider',
    acme('dns: { old: null }'),
  ],
  [
    'warning dns-api-unencrypted',
    [...https, acme("dns: { cf: { cloudflare: { api: 'http://dns.example.org' } } }")],
    'remove api',
    acme('dns: { cf: { cloudflare: { api: null } } }'),
    acme("dns: { cf: { cloudflare: { api: 'https://dns.example.org' } } }"),
  ],
  [
    'warning name-not-public',
    [...https, certificate('site', 'names: [a.lan]')],
    '"directory:"',
    https,
    acme("directory: 'https://ca.lan/directory'"),
  ],
  [
    'warning certificate-duplicate',
    [
      ...https,
      certificate('twin', 'dns: cf, names: [a.example.org]'),
      haproxy(
        'frontends: { www: { listen: [{ network: lan, port: 443, certificate: site }, { network: lan, port: 444, certificate: twin }] } }',
      ),
    ],
    'everywhere, and remove',
    [acme('certificates: { twin: null }'), https[2]!],
  ],
  [
    'warning public-domain',
    [dns, labKeys('domain: example.org')],
    'domain: lab.example.org',
    labKeys('domain: lab.example.org'),
  ],
  [
    'warning server-on-another-interface',
    [dns, dnsmasq('servers: { n1: { interface: eno9 } }')],
    'to vmbr0',
    dnsmasq('servers: { n1: { interface: vmbr0 } }'),
    dnsmasq('servers: { n1: { interface: null } }'),
  ],
  [
    'error option-of-the-lab',
    [dns, dnsmasq('options: [interface=eno9]')],
    'remove the line',
    dnsmasq('options: null'),
    dnsmasq('additions: false'),
  ],
  ['warning nobody-is-told', [monitoring[0]!], 'alertmanager:', monitoring],
  [
    'warning secret-in-url',
    [...monitoring, receiver(slackUrl)],
    'remove "alertmanager"',
    [prometheus('alertmanager: null'), target('slack: {}')],
  ],
  [
    'error secret-in-url',
    [...monitoring, receiver('https://me:pw@alerts.example.org')],
    'token: true',
    [...monitoring, prometheus('alertmanager: { webhook: { token: true } }')],
  ],
  [
    'warning secret-url-unused',
    [monitoring[0]!, prometheus('servers: [web]'), patchWebGuest('debian: 12'), target('slack: {}')],
    'Debian 13',
    patchWebGuest('debian: 13'),
    monitoring[1]!,
  ],
  [
    'warning alert-without-source',
    [...monitoring, rule('up{job="app"} == 0')],
    'add the job',
    rule('up{job="node"} == 0'),
    prometheus('targets: { app: { hosts: [web], port: 80 } }'),
  ],
  [
    'warning alert-without-source',
    [...monitoring, rule('up{host="web"} == 0')],
    'add web to "exporters"',
    prometheus('exporters: [nodes, web]'),
  ],
  [
    'warning alert-without-source',
    [...monitoring, prometheus('exporters: [all], quorum: [all]')],
    'only nodes',
    prometheus('quorum: [nodes]'),
  ],
  [
    'warning alert-without-source',
    [...monitoring, 'nodes/n2.yaml: null', 'nodes/n3.yaml: null', prometheus('quorum: [nodes]')],
    'remove "quorum"',
    prometheus('quorum: null'),
  ],
  ['warning nobody-is-told', [target('heartbeat: {}')], 'add a target', labKeys('notify: { chat: { slack: {} } }')],
  [
    'warning secret-in-url',
    [webhook(`url: '${slackUrl}'`)],
    'slack: {}',
    target('webhook: null, slack: {}'),
    webhook('url: null, secretUrl: true'),
  ],
  [
    'warning notify-plain-token',
    [webhook("url: 'http://alerts.example.org', token: true")],
    'https://',
    webhook("url: 'https://alerts.example.org'"),
  ],
  [
    'warning notify-inside-lab',
    [webhook("url: 'https://10.9.0.20'")],
    'outside the lab',
    labKeys('notify: { chat: { slack: {} } }'),
  ],
  ['warning no-detour', [...addVpn('tinc', [1, 2]), tinc('detours: true')], 'remove "detours"', tinc('detours: null')],
  [
    'warning detours-unsaid',
    [...addVpn('tinc'), tinc('detours: true, additions: false')],
    'remove "detours"',
    tinc('detours: null, options: { IndirectData: "yes", PingInterval: 2, PingTimeout: 2 }'),
  ],
  [
    'warning port-untold',
    [...addVpn('tinc', [1]), tinc('additions: false, options: { Port: 7000 }')],
    'remove "Port"',
    tinc('options: null'),
  ],
  [
    'error bridged-router',
    [...addVpn('tinc'), tinc('mode: router'), 'networks.yaml: { vpn: { bridge: vmbr1 } }'],
    'mode: switch',
    tinc('mode: switch'),
    'networks.yaml: { vpn: { bridge: null } }',
  ],
  [
    'warning no-peers',
    [...addVpn('wireguard'), endpoints],
    'remove this key',
    wireguard('remoteAccess: null'),
    peer('lan'),
  ],
  ['warning no-peers', [wireguard('over: lan')], 'delete this file', 'services/wireguard.yaml: null'],
  [
    'warning private-endpoint',
    ['nodes/n2.yaml: null', 'nodes/n3.yaml: null', peer('lan')],
    'ADDRESS:PORT',
    wireguard("remoteAccess: { endpoints: { n1: '198.51.100.1:51820' } }"),
  ],
  ['warning target-without-address', [endpoints, dhcp(), peer('all')], 'address: ADDRESS', reserved, peer('lan')],
  [
    'warning file-not-read',
    custom('/etc/sudoers.d/my.rules'),
    'without a dot',
    [removeFile('/etc/sudoers.d/my.rules'), ...custom('/etc/sudoers.d/rules')],
  ],
  [
    'warning file-not-read',
    custom('/etc/ssh/sshd_config.d/mine'),
    '".conf"',
    [removeFile('/etc/ssh/sshd_config.d/mine'), ...custom('/etc/ssh/sshd_config.d/mine.conf')],
  ],
  [
    'warning file-not-loaded',
    custom('/etc/default/ssh'),
    'onChange: [{ unit: ssh.service, do: restart }]',
    custom('/etc/default/ssh', 'onChange: [{ unit: ssh.service, do: restart }]'),
  ],
  [
    'warning source-unused',
    [...custom('/etc/motd'), 'files/nodes/etc/issue: "# empty\\n"'],
    'remove the file',
    removeFile('/etc/issue'),
    patchService('custom', 'mine: { files: [/etc/motd, /etc/issue] }'),
  ],
  [
    'warning secret-in-file',
    [...custom('/etc/app.conf'), 'files/nodes/etc/app.conf: "password = x7Kq9mPz2Lw8Rt4v\\n"'],
    'secrets: [password]',
    [
      removeFile('/etc/app.conf'),
      'files/nodes/etc/app.conf.njk: "password = {{ secrets.password }}\\n"',
      patchService('custom', 'mine: { files: [{ path: /etc/app.conf, secrets: [password] }] }'),
    ],
  ],
  [
    'warning port-not-made',
    [interfaces, patchNode(1, 'addresses: { lan: { port: bond0 } }')],
    'bond: { ports: [eno1, eno2] }',
    patchNode(1, 'addresses: { lan: { bond: { ports: [eno1, eno2] } } }'),
  ],
  ['warning port-not-set-up', [iot(''), iotPort('eno1.30')], 'hosts: [nodes]', interfaces],
  ['warning mtu-too-large', [interfaces, iot('mtu: 9000'), iotPort('eno1.30')], 'mtu: 1500', iot('mtu: 1500')],
  [
    'warning loopback-interface',
    [iot(''), iotPort('lo')],
    '10.9.30.1/32',
    patchNode(1, 'addresses: { iot: { address: 10.9.30.1/32 } }'),
    iotPort('eno2'),
  ],
  [
    'error vlan-without-bridge',
    [interfaces, iot('vlan: 30')],
    'bridge: vmbr0',
    iot('bridge: vmbr0'),
    [iot('vlan: null'), iotPort('eno1.30')],
  ],
  [
    'error dhcp-gateway',
    [dhcp('address: 10.9.0.20, gateway: 10.9.0.254')],
    'remove the gateway',
    dhcp('gateway: null'),
    patchWebGuest('addresses: { lan: { dhcp: null } }'),
  ],
  [
    'error dhcp-address',
    [dhcp('address: [10.9.0.20, 10.9.0.21]')],
    'only the reserved address',
    reserved,
    patchWebGuest('addresses: { lan: { dhcp: null } }'),
  ],
  [
    'warning memory-overcommitted',
    [patchNode(1, 'memory: 4GiB'), patchWebGuest('memory: 8GiB')],
    'less memory',
    patchWebGuest('memory: 2GiB'),
    patchWebGuest('node: n2'),
  ],
  [
    'warning no-effect',
    [patchService('proxmox', 'repository: enterprise'), labKeys('upkeep: { restart: unattended }')],
    'window: Sun 03:00-05:00',
    labKeys('upkeep: { window: Sun 03:00-05:00 }'),
  ],
  [
    'warning file-not-read',
    custom('/etc/sysctl.conf'),
    '/etc/sysctl.d/60-lab.conf',
    [removeFile('/etc/sysctl.conf'), ...custom('/etc/sysctl.d/60-lab.conf')],
  ],
  [
    'warning file-not-read',
    custom('/etc/ntp.conf'),
    '/etc/ntpsec/ntp.conf',
    [removeFile('/etc/ntp.conf'), ...custom('/etc/ntpsec/ntp.conf')],
  ],
  [
    'warning merge-conflict',
    [...custom('/etc/motd'), String.raw`files/nodes/etc/motd: "<<<<<<< HEAD\na\n=======\nb\n>>>>>>> main\n"`],
    'keep one side',
    custom('/etc/motd'),
  ],
  [
    'warning port-not-made',
    [interfaces, iot(''), iotPort('vlan30')],
    'vlan-raw-device eno1',
    [
      ...custom('/etc/network/interfaces.d/vlan30', 'onChange: [{ run: [ifreload, -a] }]'),
      patchService('custom', 'mine: { layer: interfaces }'),
      String.raw`files/nodes/etc/network/interfaces.d/vlan30: "iface vlan30 inet manual\n  vlan-raw-device eno1\n"`,
    ],
  ],
  [
    'warning name-of-a-detour',
    [...addVpn('wireguard'), wireguard('networks: { vpn: { detours: true } }'), iot('bridge: vpn-9'), iotPort('eno2')],
    'for example vpn9',
    iot('bridge: vpn9'),
  ],
  [
    'warning nodes-apart',
    [
      ...separateSites,
      patchNode(3, 'addresses: { wan: { port: eno2, address: 203.0.113.3/24 } }'),
      ...addVpn('wireguard'),
      wireguard('over: wan'),
    ],
    'public address',
    patchNode(1, 'addresses: { wan: { address: 198.51.100.1/24 } }'),
  ],
  ['warning no-route', [interfaces, ...separateSites, wanGateway(2)], '"gateway:"', wanGateway(1)],
  [
    'warning alert-without-source',
    [...monitoring, cephCluster, prometheus('exporters: [web]')],
    'add "notify"',
    target('slack: {}'),
  ],
  [
    'warning defaults-unused',
    ['guest-defaults.yaml: { tags: { small: { memory: 1GiB } } }'],
    'tags: [small]',
    patchWebGuest('tags: [small]'),
    'guest-defaults.yaml: null',
  ],
]
