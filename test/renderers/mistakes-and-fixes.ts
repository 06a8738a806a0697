/** Mistakes in the small lab, each with its help and the patches that end it. */
const service = (name: string, keys: string) => `services/${name}.yaml: { ${keys} }`
const proxmox = (keys: string) => service('proxmox', keys)
const options = (keys: string, hosts = 'nodes') => service('interfaces', `hosts: [${hosts}], options: { ${keys} }`)
const aware = (node: string, line = 'mtu 1500') => options(`${node}: { vmbr0: [bridge-vlan-aware yes, ${line}] }`)
const vlan = 'networks.yaml: { iot: { carrier: physical, bridge: vmbr0, vlan: 30, subnets: [10.9.30.0/24] } }'
const tagged = [vlan, 'guests/web.yaml: { addresses: { iot: 10.9.30.20 } }']
const ha = proxmox('ha: { resources: { web: {} } }')
const placed = proxmox('ha: { resources: { web: {} }, placement: { near: { guests: [web], nodes: { n1: 1 } } } }')
const debian = (release: number) => `lab.yaml: { debian: ${release} }`
const scheduled = 'lab.yaml: { upkeep: { window: Sat 01:00-04:00 } }'
const token = (keys: string) => proxmox(`users: { bot@pve: { tokens: { api: { ${keys} } } } }`)
const grant = (keys: string) => proxmox(`access: [{ path: /, roles: [PVEAuditor], ${keys} }]`)
const backend = (keys: string) => service('haproxy', `backends: { app: { ${keys} } }`)
const frontend = (keys: string) => service('haproxy', `frontends: { www: { ${keys} } }`)
const listen = (keys: string) => frontend(`listen: [{ network: lan, ${keys} }]`)
const proxy = [
  service('haproxy', 'hosts: [nodes]'),
  frontend('backend: app'),
  listen('port: 80'),
  backend('network: lan, port: 3000, servers: { n1: {} }'),
]
const acme = (keys: string) =>
  service(
    'acme',
    `email: me@example.org, agreeToTerms: true, dns: { cf: { cloudflare: {} } }, certificates: { ${keys} }`,
  )
const names = (list: string) => acme(`site: { dns: cf, names: [${list}] }`)
const https = [...proxy, listen('port: 443, certificate: site')]
const repeat = (count: number, format: (index: number) => string) =>
  Array.from({ length: count }, (_, index) => format(index)).join(', ')
const certificates = (count: number, format: (index: number) => string) => [
  acme(repeat(count, (index) => `c${index}: { dns: cf, names: [${format(index)}] }`)),
  frontend(`listen: [${repeat(count, (index) => `{ network: lan, port: ${4000 + index}, certificate: c${index} }`)}]`),
]
const vpnPort = (carrier: string, port: number) => service(carrier, `over: lan, networks: { vpn: { port: ${port} } }`)
const vpn = (carrier: string, port = 7000) => [
  `networks.yaml: { vpn: { carrier: ${carrier}, subnets: [10.9.1.0/24] } }`,
  ...[1, 2, 3].map((id) => `nodes/n${id}.yaml: { addresses: { vpn: 10.9.1.${id} } }`),
  vpnPort(carrier, port),
]
const mtu = (network: string, bytes: number) => `networks.yaml: { ${network}: { mtu: ${bytes} } }`
const ipv6 = [
  "networks.yaml: { lan: { subnets: [10.9.0.0/24, 'fd09::/64'] } }",
  ...[1, 2, 3].map((id) => `nodes/n${id}.yaml: { addresses: { lan: { address: 'fd09::${id}' } } }`),
]
const k3s = service('k3s', 'network: lan, servers: [n1], agents: [n2], agentToken: true')
const corosync = service('corosync', 'cluster: small, links: [lan]')
const peers = (subnet: string) =>
  service(
    'wireguard',
    `peers: { phone: { publicKey: ${'E'.repeat(43)}=, reach: [lan] } }, remoteAccess: { subnet: ${subnet}, endpoints: { n1: a.example.org, n2: b.example.org, n3: c.example.org } }`,
  )
const dnsmasq = (upstream: string) => service('dnsmasq', `network: lan, servers: { n1: {} }, upstream: ['${upstream}']`)

/** Each fix ends the problem by itself. */
export type MistakeAndFixes = readonly [
  problem: string,
  lab: readonly string[],
  help: string,
  ...fixes: (string | readonly string[])[],
]

export const mistakesAndFixes: readonly MistakeAndFixes[] = [
  [
    'warning no-switch-on',
    [service('power', 'switchOn: { n1: IPMI, n2: IPMI }')],
    'or one for "nodes"',
    service('power', 'switchOn: { n3: IPMI }'),
    service('power', 'switchOn: { nodes: The button }'),
  ],
  [
    'error unknown-host',
    [service('power', 'switchOn: { node: IPMI }')],
    'nodes',
    service('power', 'switchOn: { node: null, nodes: IPMI }'),
  ],
  ['warning unknown-host', [aware('nodes')], 'each node: n1, n2, n3', [options('nodes: null'), aware('n1')]],
  ['warning unknown-host', [aware('n11')], 'n1', [options('n11: null'), aware('n1')]],
  ['warning no-effect', [aware('n2'), options('', 'n1')], 'add n2 to "hosts"', options('', 'n1, n2')],
  [
    'warning unknown-bridge',
    [options('n1: { vmbr7: [bridge-stp on] }')],
    'bridge-ports none',
    options('n1: { vmbr7: [bridge-stp on, bridge-ports none] }'),
  ],
  [
    'warning vlan-not-on-bridge',
    [...tagged, aware('n1', 'bridge-vids 2-29 300'), aware('n2')],
    'bridge-vids 2-29 300 30',
    aware('n1', 'bridge-vids 2-29 300 30'),
    aware('n1', 'bridge_vids 2-4094'),
    aware('n1', 'bridge-pvid 30'),
    options('n1: { eno1: [bridge-vids 30] }'),
  ],
  [
    'warning vlan-not-on-bridge',
    [...tagged, ha, aware('n2')],
    'bridge-vids 30',
    aware('n2', 'bridge-vids 30'),
    proxmox('ha: { placement: { home: { guests: [web], nodes: { n1: 1, n3: 1 }, only: true } } }'),
  ],
  [
    'warning vlan-not-on-bridge',
    [vlan, 'nodes/n1.yaml: { addresses: { iot: { port: vmbr0.30, address: 10.9.30.1 } } }', aware('n1')],
    'bridge-vids 30',
    aware('n1', 'bridge-vids 30'),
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
    'error name-covered-by-wildcard',
    [...https, names("'*.example.org', a.example.org")],
    'remove a.example.org',
    names("'*.example.org', example.org, b.a.example.org"),
  ],
  [
    'warning certificate-domain-limit',
    [...proxy, ...certificates(17, (index) => `h${index}.example.org`)],
    'several names',
    [acme('c16: null'), ...certificates(16, (index) => `h${index}.example.org, h16.example.org`)],
    certificates(17, (index) => `example${index}.co.uk`),
  ],
  ['warning mtu-too-large', [...vpn('wireguard'), mtu('lan', 1450)], 'mtu: 1390', mtu('vpn', 1390)],
  ['warning mtu-too-large', [...vpn('wireguard'), ...ipv6, mtu('lan', 1492)], 'mtu: 1412', mtu('vpn', 1412)],
  ['warning mtu-too-large', [...vpn('tinc'), mtu('lan', 1450)], 'mtu: 1450', mtu('vpn', 1450)],
  [
    'warning storage-twice',
    [
      proxmox(
        'storage: { aa: { zfspool: data, content: [images], nodes: [n2] }, bb: { zfspool: data, content: [images] } }',
      ),
    ],
    'keep only one',
    proxmox('storage: { aa: null }'),
    proxmox('storage: { bb: { nodes: [n1] } }'),
    proxmox('storage: { bb: { zfspool: null, lvm: data } }'),
  ],
  ['warning proxmox-version-mismatch', [placed, debian(12)], 'version: 8', proxmox('version: 8'), debian(13)],
  ['warning proxmox-versions-mixed', [placed, debian(12), 'nodes/n1.yaml: { debian: 13 }'], 'debian: 13', debian(13)],
  [
    'warning updates-without-repository',
    [scheduled],
    'repository: no-subscription',
    proxmox('repository: no-subscription'),
    proxmox('repository: enterprise'),
  ],
  [
    'warning updates-without-bandwidth',
    [scheduled, ha, proxmox('repository: enterprise')],
    'datacenter: { bandwidth: 50 }',
    proxmox('datacenter: { bandwidth: 50 }'),
  ],
  [
    'warning backup-storage-not-on-node',
    [
      proxmox(
        'storage: { nas: { nfs: { server: 10.9.0.9, export: /b }, content: [backup], nodes: [n2] } }, backups: { storage: nas, all: true }',
      ),
    ],
    'add n1 to "nodes"',
    proxmox('storage: { nas: { nodes: [n1, n2] } }'),
  ],
  [
    'warning realm-needs-ldaps',
    [
      service('slapd', 'hosts: [web], network: lan, base: dc=small'),
      proxmox('realms: { staff: { servers: [10.9.0.20], baseDn: dc=small, userAttribute: uid, mode: ldap+starttls } }'),
    ],
    'remove "mode"',
    proxmox('realms: { staff: { mode: null } }'),
  ],
  [
    'warning backend-needs-tls',
    [...proxy, backend('port: 8006')],
    'tls: { verify: false }',
    backend('tls: { verify: false }'),
    [backend('mode: tcp'), frontend('mode: tcp')],
  ],
  [
    'error backend-tls-without-name',
    [...proxy, backend('tls: {}')],
    'add "name:"',
    backend('tls: { name: a.example.org }'),
  ],
  [
    'error source-missing',
    [...proxy, backend('tls: { caFile: ca.pem }')],
    'lab/files/ca.pem',
    'files/ca.pem: "-----BEGIN CERTIFICATE-----"',
  ],
  [
    'warning route-without-certificate',
    [...https, names("'*.example.org'"), frontend('routes: { example.org: app, a.example.org: app }')],
    'add example.org to',
    names("'*.example.org', example.org"),
  ],
  [
    'warning redirect-without-https',
    [...proxy, frontend('redirect: https')],
    'port 443',
    listen('port: 443, certificate: site'),
    frontend('redirect: null'),
  ],
  [
    'warning port-in-use',
    [...proxy, k3s, listen('port: 6443')],
    'other hosts',
    listen('port: 8443'),
    service('haproxy', 'hosts: [n2]'),
  ],
  ['warning port-in-use', [...proxy, dnsmasq('10.9.0.9'), listen('port: 53')], 'another port', listen('port: 54')],
  ['warning port-in-use', [...proxy, ...vpn('tinc', 80)], 'another port', listen('port: 81')],
  ...['tinc', 'wireguard'].map((name): MistakeAndFixes => [
    'warning port-in-use',
    [corosync, ...vpn(name, 5405)],
    'another port',
    vpnPort(name, 7000),
  ]),
  [
    'warning port-in-use',
    [k3s, service('etcd', 'cluster: small, network: lan, hosts: [n1], clients: anybody')],
    'different hosts',
    service('etcd', 'hosts: [n2]'),
  ],
  [
    'warning subnets-overlap',
    [k3s, service('k3s', 'pods: 10.60.0.0/16'), peers('10.60.9.0/24')],
    'subnet: SUBNET',
    peers('10.42.0.0/24'),
  ],
  [
    'error create-without-proxmox',
    ['lab.yaml: { platform: debian }', 'services/proxmox.yaml: null', 'guests/web.yaml: { create: {} }'],
    'remove "create"',
    'guests/web.yaml: { create: null }',
  ],
  ['warning upstream-is-self', [dnsmasq('10.9.0.1')], 'DNS server', dnsmasq('10.9.0.9'), dnsmasq('10.9.0.1#5335')],
]
