/** For each service that the twin runs for real: how it is added to the lab "trio", and a change to it. */
import { isEveryCase } from '../../tools/cases.ts'
import type { Edit } from '../edited-lab.ts'

export interface RollbackCase {
  /** Absent if the lab has it from the start. */
  readonly add?: readonly Edit[]
  readonly change: readonly Edit[]
  /** The part that fails, if earlier ones are to be confirmed first. */
  readonly failing?: string
}

/** A service in one file, and a replacement in that file. */
function service(name: string, text: string, from: string, to: string, more: readonly Edit[] = []): RollbackCase {
  const file = `services/${name}.yaml`
  return { add: [[file, null, text], ...more], change: [[file, from, to]] }
}

const tunnel: readonly Edit[] = [
  ['networks.yaml', 'cluster:', 'fast: { carrier: wireguard, subnets: [10.0.5.0/24] }\n\ncluster:'],
  ['nodes/n1.yaml', '  cluster:', '  fast: 10.0.5.1\n  cluster:'],
  ['nodes/n2.yaml', '  cluster:', '  fast: 10.0.5.2\n  cluster:'],
]

export const rollbackCases: Readonly<Record<string, RollbackCase>> = {
  corosync: { change: [['services/corosync.yaml', 'token: 3000', 'token: 4000']] },
  custom: {
    // The old file does not remove a table that it does not know.
    change: [['files/nodes/etc/nftables.conf', 'table inet trio {', 'table ip extra {\n}\ntable inet trio {']],
  },
  dnsmasq: service('dnsmasq', 'network: cluster\nupstream: [198.51.100.53]\nservers: { n1: {} }\n', '.53', '.54'),
  etcd: service('etcd', 'cluster: trio\nnetwork: cluster\nhosts: [nodes]\nheartbeat: 100\n', '100', '150'),
  firewall: {
    ...service('firewall', 'hosts: [n1]\nflows: { web: { from: [nodes], to: [n1], tcp: [8081] } }\n', '8081', '8082'),
    failing: 'firewall.shut',
  },
  haproxy: service(
    'haproxy',
    `hosts: [n1]
frontends: { web: { listen: [{ network: cluster, port: 81 }], backend: web } }
backends: { web: { network: cluster, port: 22, servers: { n1: {} } } }
`,
    'port: 81',
    'port: 82',
  ),
  hosts: service('hosts', 'network: public\nhosts: [n1]\n', 'public', 'cluster'),
  interfaces: {
    // ifupdown2 undoes none of this when it reads the old file.
    change: [
      [
        'services/interfaces.yaml',
        'hosts: [nodes]',
        `hosts: [nodes]
options:
  n1:
    eno1:
      - post-up ip route replace 10.99.0.0/16 via 198.51.100.1
      - post-up ip rule add from 10.99.0.0/16 lookup 99
      - post-up sysctl -w net.ipv4.conf.eno1.proxy_arp=1`,
      ],
    ],
  },
  keepalived: {
    add: [
      [
        'services/keepalived.yaml',
        null,
        'routers: { main: { network: cluster, id: 10, priorities: { n1: 250, n2: 200 } } }\n',
      ],
      ['networks.yaml', '  mtu: 1400', '  mtu: 1400\n  router: 10.7.0.1'],
    ],
    change: [['services/keepalived.yaml', 'n2: 200', 'n2: 190']],
  },
  prometheus: service('prometheus', 'network: cluster\nservers: [n1]\nexporters: [n1]\nretention: 15d\n', '15d', '20d'),
  resolver: service('resolver', 'hosts: [n1]\nservers: [198.51.100.53]\n', '.53', '.54'),
  slapd: service(
    'slapd',
    'hosts: [n1]\nnetwork: cluster\nbase: dc=example,dc=lab\n',
    'hosts:',
    'readers: { wiki: wiki.password }\nhosts:',
  ),
  sshd: service('sshd', 'hosts: [n1]\n', '\n', '\nlisten: [public, cluster]\n'),
  sysctl: service(
    'sysctl',
    'values: { n1: { vm.swappiness: 10 } }\n',
    'values: { n1: {',
    'forwarding: [n1]\nvalues: { n1: { net.ipv4.tcp_mtu_probing: 2,',
  ),
  time: service('time', 'hosts: [n1]\nservers: [198.51.100.123]\n', '.123', '.124'),
  tinc: { change: [['networks.yaml', 'mtu: 1400', 'mtu: 1380']] },
  wireguard: {
    ...service('wireguard', 'over: public\nnetworks: { fast: { port: 51820 } }\n', '51820', '51830', tunnel),
    change: [['nodes/n2.yaml', 'fast: 10.0.5.2', 'fast: 10.0.5.22']],
  },
}

export const everyAddition: readonly Edit[] = Object.values(rollbackCases).flatMap(({ add = [] }) => add)

/** Every service is changed in each run. The services that change only files and units are added in the long run only. */
export const addedCases = Object.entries(rollbackCases).filter(
  ([name, { add }]) => add !== undefined && (isEveryCase || ['firewall', 'sysctl', 'wireguard'].includes(name)),
)
