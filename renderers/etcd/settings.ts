import { nodeInterfaceNameForNetwork } from '../shared/network/node-interface.ts'
import { selectServiceHosts, serviceDefinition, type Host, type Lab, type PerHost } from '../renderer.ts'
import type { EtcdService } from './schema.ts'
import { firstHostAddressInNetwork } from '../shared/network/host-address.ts'

export type EtcdSettings = {
  /** The host name, which is also the member name. */
  readonly name: string
  readonly kind: 'node' | 'guest'
  readonly network: string
  /** The host's interface in etcd's network. Null on a guest. */
  readonly interface: string | null
  /** Identical on every host. */
  readonly cluster: EtcdClusterSettings
}

export type EtcdClusterSettings = {
  readonly name: string
  /** Heartbeat interval in milliseconds. */
  readonly heartbeat: number
  /** Election timeout in milliseconds. */
  readonly election: number
  /** Sorted by name. */
  readonly members: readonly EtcdMember[]
}

export type EtcdMember = {
  readonly name: string
  /** In URL form, so an IPv6 address is in brackets. */
  readonly address: string
}

/** Returns the settings of each etcd member. */
export function etcdSettingsByHost(lab: Lab): PerHost<EtcdSettings> {
  const service = serviceDefinition<EtcdService>(lab, 'etcd')
  if (service === null) return {}
  const { network } = service
  const hosts = selectServiceHosts(lab, service.hosts)
  const family = etcdAddressFamily(hosts, network)
  const members = hosts.flatMap((host) => {
    const ip = firstHostAddressInNetwork(host, network, family)
    return ip === null ? [] : [{ name: host.name, address: family === 6 ? `[${ip}]` : ip }]
  })
  const cluster = { name: service.cluster, ...etcdHeartbeatAndElectionMs(service), members }
  return Object.fromEntries(
    hosts
      .filter(({ name }) => members.some((member) => member.name === name))
      .map((host) => [
        host.name,
        {
          name: host.name,
          kind: host.kind,
          network,
          interface: nodeInterfaceNameForNetwork(lab, host, network),
          cluster,
        },
      ]),
  )
}

/** In milliseconds. Unset values get etcd's defaults (etcd 3.4, --heartbeat-interval and --election-timeout). */
export function etcdHeartbeatAndElectionMs({
  heartbeat = 100,
  election = 1000,
}: EtcdService): Pick<EtcdClusterSettings, 'heartbeat' | 'election'> {
  return { heartbeat, election }
}

/** Returns 4 unless a member has only IPv6, because all members must be able to reach each other. */
export function etcdAddressFamily(hosts: readonly Host[], network: string): 4 | 6 {
  const isAttached = (host: Host) => (host.addresses[network]?.addresses.length ?? 0) > 0
  return hosts.some((host) => isAttached(host) && firstHostAddressInNetwork(host, network, 4) === null) ? 6 : 4
}
