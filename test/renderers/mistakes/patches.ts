/** Patches that several tables use. Those with host names or addresses are for the small lab. */
import { addSecondNetwork, patchNode, patchService, patchWebGuest } from '../small-lab-patches.ts'
import type { Mistake } from './mistake.ts'

export const guest = (name: string, keys: string) => `guests/${name}.yaml: { ${keys} }`
export const node = (name: string, keys: string) => `nodes/${name}.yaml: { ${keys} }`
export const network = (name: string, keys: string) => `networks.yaml: { ${name}: { ${keys} } }`
export const labKeys = (keys: string) => `lab.yaml: { ${keys} }`

export const acme = (keys: string) => patchService('acme', keys)
export const ceph = (keys: string) => patchService('ceph', keys)
export const corosync = (keys: string) => patchService('corosync', keys)
export const custom = (keys: string) => patchService('custom', keys)
export const dnsmasq = (keys: string) => patchService('dnsmasq', keys)
export const firewall = (keys: string) => patchService('firewall', keys)
export const haproxy = (keys: string) => patchService('haproxy', keys)
export const interfaces = (keys: string) => patchService('interfaces', keys)
export const k3s = (keys: string) => patchService('k3s', keys)
export const proxmox = (keys: string) => patchService('proxmox', keys)
export const slapd = (keys: string) => patchService('slapd', keys)

export const backend = (keys: string) => haproxy(`backends: { app: { ${keys} } }`)
export const frontend = (keys: string) => haproxy(`frontends: { www: { ${keys} } }`)
export const listen = (keys: string) => frontend(`listen: [{ network: lan, ${keys} }]`)
export const proxy = [
  haproxy('hosts: [nodes]'),
  frontend('backend: app'),
  listen('port: 80'),
  backend('network: lan, port: 3000, servers: { n1: {} }'),
]

export const acmeWith = (keys: string) =>
  acme(`email: me@example.org, agreeToTerms: true, dns: { cf: { cloudflare: {} } }, certificates: { ${keys} }`)
export const names = (list: string) => acmeWith(`site: { dns: cf, names: [${list}] }`)
export const tlsProxy = [...proxy, listen('port: 443, certificate: site')]
export const repeat = (count: number, format: (index: number) => string) =>
  Array.from({ length: count }, (_, index) => format(index)).join(', ')

export const target = (keys: string) => labKeys(`notify: { ops: { ${keys} } }`)
export const webhook = (keys: string) => target(`webhook: { ${keys} }`)
export const slackUrl = `https://hooks.slack.com/services/T0/B0/${'a1B'.repeat(8)}`

export const cluster = corosync('cluster: small, links: [lan]')
export const twoNodes = [cluster, 'nodes/n3.yaml: null']
export const device = (keys = '') => corosync(`device: { host: 10.9.0.9, network: lan, ${keys} }`)
export const cephCluster = ceph('network: lan, monitors: [nodes], osds: [nodes]')
export const k3sWithAgent = k3s('network: lan, servers: [n1], agents: [n2], agentToken: true')
export const dnsWith = (upstream: string) => dnsmasq(`network: lan, servers: { n1: {} }, upstream: ['${upstream}']`)
export const guarded = firewall('hosts: [nodes], docker: false')
export const customFile = (path: string, keys = '') => [
  custom(`mine: { hosts: [nodes], title: Mine, layer: access, files: [${path}], ${keys} }`),
  `files/nodes${path}: "# empty\\n"`,
]

export const dhcp = (keys = '') => patchWebGuest(`addresses: { lan: { dhcp: true, ${keys} } }`)
export const reserved = dhcp('address: 10.9.0.20')
export const iot = (keys: string) => `networks.yaml: { iot: { carrier: physical, subnets: [10.9.30.0/24], ${keys} } }`
export const iotPort = (port: string) => patchNode(1, `addresses: { iot: { port: ${port}, address: 10.9.30.1 } }`)
export const managed = interfaces('hosts: [nodes]')
export const separateSites = [
  'networks.yaml: { wan: { carrier: physical } }',
  ...[1, 2].map((id) => patchNode(id, `addresses: { wan: { port: eno2, address: 192.168.${id}.1/24 } }`)),
]

export const storage = (keys: string, id = 'data') => proxmox(`storage: { ${id}: { ${keys} } }`)
export const storages = (keys: string) => proxmox(`storage: { ${keys} }`)
export const pbs = (content: string) =>
  storages(`safe: { pbs: { server: pbs.example.com, datastore: lab, username: lab@pbs }, content: [${content}] }`)
export const create = (keys: string) => patchWebGuest(`create: { ${keys} }`)
export const ha = proxmox('ha: { resources: { web: {} } }')
const secondLink = [...addSecondNetwork(), corosync('cluster: small, links: [lan, back]')]
export const withHa = [
  ...secondLink,
  storage('zfspool: tank, content: [rootdir, images]'),
  create('storage: data'),
  patchWebGuest('survives: { node: 15m }'),
]

/** The problem ends when the key that `patch` sets is removed. */
export function removeKey(
  problem: Mistake[0],
  lab: readonly string[],
  patch: (keys: string) => string,
  setting: string,
  help: string,
  ...otherFixes: readonly string[]
): Mistake {
  return [problem, [...lab, patch(setting)], help, patch(`${setting.split(':')[0]}: null`), ...otherFixes]
}

/** Adds a secret of three bytes, which is never decrypted. */
export const withSecret = (name: string) =>
  `secrets.yaml: { ${name}: 'ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]' }`
