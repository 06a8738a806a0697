import { nodeInterface } from '../shared/network/node-interface.ts'
import { hostsOf, serviceOf, type Host, type Lab, type PerHost } from '../renderer.ts'
import type { EtcdService } from './schema.ts'
import { addressIn } from '../shared/network/address-in.ts'

export type EtcdSettings = {
  /** The host's own name, and the member's. */
  readonly name: string
  readonly kind: 'node' | 'guest'
  readonly network: string
  /** The own interface in it; null on a guest. */
  readonly interface: string | null
  /** The same on every host. */
  readonly cluster: Cluster
}

export type Cluster = {
  readonly name: string
  /** Milliseconds. */
  readonly heartbeat: number
  /** Milliseconds. */
  readonly election: number
  /** Sorted by name. */
  readonly members: readonly ClusterMember[]
}

export type ClusterMember = {
  readonly name: string
  /** As a URL has it: an IPv6 address in brackets. */
  readonly address: string
}

/** Per member. */
export function settings(lab: Lab): PerHost<EtcdSettings> {
  const service = serviceOf<EtcdService>(lab, 'etcd')
  if (service === null) return {}
  const { network } = service
  const hosts = hostsOf(lab, service.hosts)
  const family = familyOf(hosts, network)
  const members = hosts.flatMap((host) => {
    const ip = addressIn(host, network, family)
    return ip === null ? [] : [{ name: host.name, address: family === 6 ? `[${ip}]` : ip }]
  })
  const cluster = { name: service.cluster, ...timersOf(service), members }
  return Object.fromEntries(
    hosts
      .filter(({ name }) => members.some((member) => member.name === name))
      .map((host) => [
        host.name,
        { name: host.name, kind: host.kind, network, interface: nodeInterface(lab, host, network), cluster },
      ]),
  )
}

/** Milliseconds; etcd's own defaults where nothing is said (etcd 3.4, --heartbeat-interval and --election-timeout). */
export function timersOf({ heartbeat = 100, election = 1000 }: EtcdService): Pick<Cluster, 'heartbeat' | 'election'> {
  return { heartbeat, election }
}

/** IPv4, unless a member has IPv6 only: all have to reach each other. */
export function familyOf(hosts: readonly Host[], network: string): 4 | 6 {
  const isThere = (host: Host) => host.addresses[network] !== undefined
  return hosts.some((host) => isThere(host) && addressIn(host, network, 4) === null) ? 6 : 4
}
