import { patchService } from '../small-lab-patches.ts'
import { example, front, trinity } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { node } from './patches.ts'

const keepalived = (keys: string) => patchService('keepalived', keys)
const exampleRouter = (keys: string) => keepalived(`routers: { services: { ${keys} } }`)
const mailRouter = (keys: string) => keepalived(`routers: { mail: { ${keys} } }`)
const lan = (keys: string) => `networks.yaml: { lan: { ${keys} } }`
const router = (keys: string) => keepalived(`routers: { main: { ${keys} } }`)
const realmAt = (servers: string) =>
  patchService('proxmox', `realms: { staff: { servers: [${servers}], baseDn: dc=small, userAttribute: uid } }`)
const vrrp = [lan('router: 10.9.0.200'), router('network: lan, id: 1, priorities: { n1: 250, n2: 230 }')]

export const keepalivedMistakes: readonly Mistake[] = [
  [
    'error found-in-part',
    [example, 'as-found/pve1/etc/keepalived/keepalived.conf: ""'],
    /as found on pve1 but generated on pve2, pve3/,
  ],
  ['error no-virtual-address', [example, exampleRouter('network: cluster')], /has no address for its virtual router/],
  [
    'error open-block',
    [example, keepalived('routers: { services: { options: { pve1: ["track_script {"] } } }')],
    /unbalanced/,
  ],
  [
    'error option-of-the-lab',
    [example, exampleRouter('options: { pve1: [priority 9] }')],
    /"priority 9" sets an option/,
  ],
  [
    'error option-of-the-lab',
    [...vrrp, router('options: { n1: [priority 10] }')],
    'remove the line',
    router('options: null'),
  ],
  ['error password-needs-whole-seconds', [example, exampleRouter('interval: 0.5')], /version 3/],
  [
    'error password-needs-whole-seconds',
    [...vrrp, router('interval: 0.5, password: true')],
    'remove the password',
    router('password: null'),
    router('interval: 1'),
  ],
  ['error prefix-too-long', [example, exampleRouter('prefix: 64')], /64 is too long for .* 10\.0\.1\.1/],
  [
    'warning priority-taken',
    [example, exampleRouter('priorities: { pve2: 250 }')],
    /pve2 and pve1 both have priority 250/,
  ],
  ['warning priority-taken', [...vrrp, router('priorities: { n2: 250 }')], 'different priority', vrrp],
  [
    'error router-id-taken',
    [example, keepalived('routers: { z: { network: services, id: 10, priorities: { pve1: 1 } } }')],
    /ID 10/,
  ],
  ['error router-id-taken', [front, mailRouter('id: 8')], /ID 8 is already used by "ingress"/],
  [
    'error router-is-a-guest',
    [example, exampleRouter('priorities: { dns1: 250, pve1: 240, pve2: null, pve3: null }')],
    /dns1.* is a guest/,
  ],
  [
    'error router-is-a-guest',
    [front, keepalived('routers: { apps: { priorities: { mail1: 250, edge1: null, edge2: null } } }')],
    /mail1 is a guest/,
  ],
  ['warning router-unheld', [lan('router: 10.9.0.200')], 'remove "router:"', lan('router: null'), vrrp],
  ['error router-without-address', [example, node('pve2', 'addresses: { services: null }')], /no IPv4 address/],
  [
    'error two-routers',
    [example, keepalived('routers: { z: { network: services, id: 11, priorities: { pve1: 1 } } }')],
    /already/,
  ],
  [
    'error two-routers',
    [front, mailRouter('address: ingress')],
    /"ingress" already manages .* "ingress" of network "apps"/,
  ],
  [
    'error unknown-host',
    [example, exampleRouter('priorities: { pve4: 240, pve2: null, pve3: null }')],
    /no host "pve4"/,
  ],
  ['error unknown-network', [example, exampleRouter('network: servces')], /no network "servces"/],
  ['error unknown-virtual-address', [front, mailRouter('address: mial')], /no virtual IP "mial"/],
  [
    'acceptable virtual-address-unserved',
    [
      ...vrrp,
      patchService('etcd', 'cluster: small, network: lan, hosts: [nodes], clients: anybody'),
      patchService('k3s', "network: lan, servers: [web], datastore: ['http://10.9.0.200:2379']"),
    ],
    /uses etcd\.service at 10\.9\.0\.200/,
  ],
  [
    'acceptable virtual-address-unserved',
    [...vrrp, patchService('slapd', 'hosts: [n1, n2], network: lan, base: dc=small'), realmAt('10.9.0.200')],
    '[10.9.0.1, 10.9.0.2]',
    realmAt('10.9.0.1, 10.9.0.2'),
  ],
  [
    'warning virtual-address-untracked',
    [trinity, keepalived('routers: { api: { unit: null } }')],
    /if k3s\.service stops/,
  ],
  ['warning virtual-address-unheld', [front, keepalived('routers: { mail: null }')], /no host holds .* "mail"/],
  [
    'warning virtual-address-unheld',
    [...vrrp, lan('virtual: { www: 10.9.0.201 }')],
    'remove it, or',
    lan('virtual: null'),
    keepalived('routers: { www: { network: lan, address: www, id: 2, priorities: { n1: 250 } } }'),
  ],
]
