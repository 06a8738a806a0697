/**
 * For each service that really runs on the twin, the edits that add it to the lab "trio" and the edits that change it.
 */
import { isExhaustiveRun } from '../../tools/cases.ts'
import type { LabEdit } from '../edited-lab.ts'

export interface RollbackCase {
  /** Absent if the lab already has the service. */
  readonly add?: readonly LabEdit[]
  readonly change: readonly LabEdit[]
  /** The part that should fail, if earlier parts are to be confirmed first. */
  readonly failing?: string
}

/** Builds the case for a service that is defined in one file and changed by one replacement. */
function serviceCase(
  name: string,
  text: string,
  from: string,
  to: string,
  extraEdits: readonly LabEdit[] = [],
): RollbackCase {
  const file = `services/${name}.yaml`
  return { add: [[file, null, text], ...extraEdits], change: [[file, from, to]] }
}

const tunnel: readonly LabEdit[] = [
  ['networks.yaml', 'cluster:', 'fast: { carrier: wireguard, subnets: [10.0.5.0/24] }\n\ncluster:'],
  ['nodes/n1.yaml', '  cluster:', '  fast: 10.0.5.1\n  cluster:'],
  ['nodes/n2.yaml', '  cluster:', '  fast: 10.0.5.2\n  cluster:'],
]

export const rollbackCases: Readonly<Record<string, RollbackCase>> = {
  corosync: { change: [['services/corosync.yaml', 'token: 3000', 'token: 4000']] },
  custom: {
    // Reloading the old file does not remove a table that the file does not mention.
    change: [['files/nodes/etc/nftables.conf', 'table inet trio {', 'table ip extra {\n}\ntable inet trio {']],
  },
  dnsmasq: serviceCase('dnsmasq', 'network: cluster\nupstream: [198.51.100.53]\nservers: { n1: {} }\n', '.53', '.54'),
  etcd: serviceCase('etcd', 'cluster: trio\nnetwork: cluster\nhosts: [nodes]\nheartbeat: 100\n', '100', '150'),
  firewall: {
    ...serviceCase(
      'firewall',
      'hosts: [n1]\nflows: { web: { from: [nodes], to: [n1], tcp: [8081] } }\n',
      '8081',
      '8082',
    ),
    failing: 'firewall.shut',
  },
  haproxy: serviceCase(
    'haproxy',
    `hosts: [n1]
frontends: { web: { listen: [{ network: cluster, port: 81 }], backend: web } }
backends: { web: { network: cluster, port: 22, servers: { n1: {} } } }
`,
    'port: 81',
    'port: 82',
  ),
  hosts: serviceCase('hosts', 'network: public\nhosts: [n1]\n', 'public', 'cluster'),
  interfaces: {
    // ifupdown2 undoes none of this when it reloads the old file.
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
  power: serviceCase('power', 'switchOn: { nodes: IPMI }\nwaitForNodes: 5m\n', '5m', '6m'),
  prometheus: serviceCase(
    'prometheus',
    'network: cluster\nservers: [n1]\nexporters: [n1]\nretention: 15d\n',
    '15d',
    '20d',
  ),
  resolver: serviceCase('resolver', 'hosts: [n1]\nservers: [198.51.100.53]\n', '.53', '.54'),
  slapd: serviceCase(
    'slapd',
    'hosts: [n1]\nnetwork: cluster\nbase: dc=example,dc=lab\n',
    'hosts:',
    'readers: { wiki: wiki.password }\nhosts:',
  ),
  sshd: serviceCase('sshd', 'hosts: [n1]\n', '\n', '\nlisten: [public, cluster]\n'),
  sysctl: serviceCase(
    'sysctl',
    'values: { n1: { vm.swappiness: 10 } }\n',
    'values: { n1: {',
    'forwarding: [n1]\nvalues: { n1: { net.ipv4.tcp_mtu_probing: 2,',
  ),
  time: serviceCase('time', 'hosts: [n1]\nservers: [198.51.100.123]\n', '.123', '.124'),
  tinc: { change: [['networks.yaml', 'mtu: 1400', 'mtu: 1380']] },
  ups: serviceCase(
    'ups',
    'host: n1\ndriver: dummy-ups\nport: /dev/null\noptions: { mode: dummy-once }\nfeeds: [n1, n2]\nbatteryTime: 1h\n',
    'dummy-once',
    'dummy-loop',
    [
      [
        'lab.yaml',
        'platform:',
        'acceptWarnings: [{ rule: service-exposed, subject: ups, reason: A test. }]\nplatform:',
      ],
    ],
  ),
  wireguard: {
    ...serviceCase('wireguard', 'over: public\nnetworks: { fast: { port: 51820 } }\n', '51820', '51830', tunnel),
    change: [['nodes/n2.yaml', 'fast: 10.0.5.2', 'fast: 10.0.5.22']],
  },
}

export const everyAddition: readonly LabEdit[] = Object.values(rollbackCases).flatMap(({ add = [] }) => add)

/**
 * Every run changes every service. Adding a service that affects only files and units is tested only in the long run.
 */
export const addedCases = Object.entries(rollbackCases).filter(
  ([name, { add }]) => add !== undefined && (isExhaustiveRun || ['firewall', 'sysctl', 'wireguard'].includes(name)),
)
