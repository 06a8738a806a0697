/** Changes that `plan` refuses, each with its advice and the commits that follow it. */
import { addNode, addSecondNetwork, addVpn, patchNode, patchService } from '../small-lab-patches.ts'

export type Patches = readonly string[]

const etcd = (hosts: string) =>
  patchService('etcd', `cluster: small, network: lan, clients: anybody, hosts: [${hosts}]`)
const k3s = (servers: string, keys = '') => patchService('k3s', `network: lan, servers: [${servers}], ${keys}`)
const slapd = (hosts: string) => patchService('slapd', `hosts: [${hosts}], network: lan, base: dc=small`)
const links = (list: string) => patchService('corosync', `cluster: small, links: [${list}]`)
const backAddress = (id: number, address: string) => patchNode(id, `addresses: { back: { address: ${address} } }`)
const onBack = (service: string) => patchService(service, 'network: back')
const back = addSecondNetwork()
const third = [
  'networks.yaml: { third: { carrier: physical, subnets: [10.9.7.0/24] } }',
  ...[1, 2, 3].map((id) => patchNode(id, `addresses: { third: { port: eno3, address: 10.9.7.${id} } }`)),
]
const router = (keys: string) => patchService('keepalived', `routers: { main: { ${keys} } }`)
const vrrp = [
  ...back,
  'networks.yaml: { back: { router: 10.9.5.200 } }',
  router('network: back, id: 1, priorities: { n1: 250, n2: 230, n3: 210 }'),
]
const wireguard = (port: number) => patchService('wireguard', `networks: { vpn: { detours: true, port: ${port} } }`)

/** Each commit is applied on top of the previous one. */
export const refusals: readonly (readonly [lab: Patches, refused: Patches, advice: string, ...commits: Patches[]])[] = [
  [[etcd('n1')], [etcd('n2')], 'Add one new member first', [etcd('n1, n2')], [etcd('n2')]],
  [[etcd('n1')], [etcd('nodes')], 'one member per commit', [etcd('n1, n2')], [etcd('nodes')]],
  [
    [addNode(4), etcd('n1, n2, n3')],
    [etcd('n1, n2, n4')],
    'Remove members first',
    [etcd('n1, n2')],
    [etcd('n1, n2, n4')],
  ],
  [
    [...back, etcd('nodes'), onBack('etcd')],
    [backAddress(3, '10.9.5.33')],
    'remove n3 from "hosts"',
    [etcd('n1, n2'), onBack('etcd')],
    [backAddress(3, '10.9.5.33'), etcd('nodes'), onBack('etcd')],
  ],
  [
    [etcd('n1')],
    [etcd('n2'), patchService('etcd', 'cluster: other')],
    'copy that file to n2',
    ['services/etcd.yaml: null'],
    [etcd('n2'), patchService('etcd', 'cluster: other')],
  ],
  [[k3s('n1')], [k3s('n2')], 'Keep the old servers', [k3s('n1, n2')], [k3s('n2')]],
  [[k3s('n1')], [k3s('n2, n3, n1')], 'Move n2 to the end', [k3s('n1, n2, n3')]],
  [
    [k3s('n1')],
    [k3s('nodes', 'disable: [servicelb]')],
    'in a separate commit',
    [k3s('n1', 'disable: [servicelb]')],
    [k3s('nodes')],
  ],
  [[addNode(4), k3s('n1, n2, n3')], [k3s('n1, n4')], 'delete node n2 n3', [k3s('n1')], [k3s('n1, n4')]],
  [
    [...back, k3s('nodes'), onBack('k3s')],
    [backAddress(3, '10.9.5.33')],
    'remove n3',
    [k3s('n1, n2'), onBack('k3s')],
    [backAddress(3, '10.9.5.33'), k3s('nodes'), onBack('k3s')],
  ],
  [[slapd('n1')], [slapd('n2')], 'copy people.ldif to n2', ['services/slapd.yaml: null'], [slapd('n2')]],
  [
    [...back, ...third, links('lan')],
    [links('lan, back, third')],
    'one link per deployment',
    [links('lan, back')],
    [links('lan, back, third')],
  ],
  [
    [...back, links('lan, back')],
    [links('back, lan')],
    'links: [{ network: back, number: 1 }, { network: lan, number: 0 }]',
    [links('{ network: back, number: 1 }, { network: lan, number: 0 }')],
  ],
  [
    [...back, ...third, links('lan')],
    [links('back')],
    'followed by quorate deploy --apply: first links: [lan, { network: THIRD, number: 1 }]',
    [links('lan, { network: third, number: 1 }')],
    [links('back, { network: third, number: 1 }')],
    [links('back')],
  ],
  [
    [...back, links('back')],
    [backAddress(1, '10.9.5.11')],
    'Run quorate deploy --apply. Then',
    [links('back, lan')],
    [backAddress(1, '[10.9.5.11, 10.9.5.1]')],
    [backAddress(1, '10.9.5.11'), links('back')],
  ],
  [
    vrrp,
    [router('id: 2, priorities: { n3: null }')],
    'with n3 still in',
    [router('id: 2')],
    [router('priorities: { n3: null }')],
  ],
  [
    vrrp,
    [backAddress(1, '10.9.5.11')],
    '[10.9.5.1, 10.9.5.11]',
    ...['[10.9.5.1, 10.9.5.11]', '[10.9.5.11, 10.9.5.1]', '10.9.5.11'].map((each) => [backAddress(1, each)]),
  ],
  [
    [...back, ...addVpn('tinc'), patchService('tinc', 'over: back')],
    [backAddress(1, '10.9.5.11'), backAddress(2, '10.9.5.12')],
    "one host's address per commit",
    [backAddress(1, '10.9.5.11')],
    [backAddress(2, '10.9.5.12')],
  ],
  [[...addVpn('wireguard'), wireguard(7000)], [wireguard(7001)], 'differs from 7000 by more than', [wireguard(8000)]],
]
