/** The members of the etcd cluster: their settings, their URLs, and the probe of their list. */
import { nodeInterfaceName, firstIpInNetwork } from '../shared/network/attachments.ts'
import { selectServiceHosts, serviceDefinition, type Lab, type PerHost, type Probe } from '../renderer.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import { commonAddressFamily } from '../shared/service-members.ts'
import type { EtcdService } from './schema.ts'

export type EtcdSettings = {
  /** The host name, which is also the member name. */
  readonly name: string
  readonly kind: 'node' | 'guest'
  readonly network: string
  /** The host's interface in etcd's network. Null on a guest. */
  readonly interface: string | null
  /** Identical on every host. */
  readonly cluster: EtcdCluster
}

export type EtcdCluster = {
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

export function etcdSettingsByHost(lab: Lab): PerHost<EtcdSettings> {
  const service = serviceDefinition<EtcdService>(lab, 'etcd')
  if (service === null) return {}
  const { network } = service
  const hosts = selectServiceHosts(lab, service.hosts)
  const family = commonAddressFamily(hosts, network)
  const attached = hosts.filter((host) => firstIpInNetwork(host, network, family) !== null)
  const members = attached.map((host) => {
    const ip = firstIpInNetwork(host, network, family)!
    return { name: host.name, address: family === 6 ? `[${ip}]` : ip }
  })
  const cluster = { name: service.cluster, ...etcdTimers(service), members }
  const byHost: Record<string, EtcdSettings> = {}
  for (const host of attached) {
    const { name, kind } = host
    byHost[name] = { name, kind, network, interface: nodeInterfaceName(lab, host, network), cluster }
  }
  return byHost
}

/** In milliseconds. Unset values get etcd's defaults (etcd 3.4, --heartbeat-interval and --election-timeout). */
export function etcdTimers({ heartbeat = 100, election = 1000 }: EtcdService): { heartbeat: number; election: number } {
  return { heartbeat, election }
}

/**
 * The client and peer ports are the ones registered for etcd. Prometheus uses the metrics port, which is read-only,
 * unlike the client port.
 */
export const etcdPorts = { client: 2379, peer: 2380, metrics: 2381 } as const

export function etcdPeerUrl({ address }: EtcdMember): string {
  return `http://${address}:${etcdPorts.peer}`
}

export function etcdClientUrl({ address }: EtcdMember): string {
  return `http://${address}:${etcdPorts.client}`
}

/** The entries of --initial-cluster. */
export function etcdInitialMembers({ members }: EtcdCluster): readonly string[] {
  return members.map((member) => `${member.name}=${etcdPeerUrl(member)}`)
}

/**
 * Avoids /var/lib/etcd/default, which contains the data of the single-member cluster that Debian starts when the
 * package is installed.
 */
export function etcdDataDirectory({ name }: EtcdCluster): string {
  return `/var/lib/etcd/quorate-${name}`
}

/**
 * Checks that `endpoints` report exactly these members, all started and voting. This detects a member that once started
 * as its own cluster, which reports itself healthy but lists only itself.
 * etcdctl 3.4.23 prints one member per line: "a91dfedfb23e9e3, started, a, http://10.8.0.11:2380,
 * http://10.8.0.11:2379, false". The name is empty until the member has started. The last field is true for a learner,
 * which has no vote.
 */
export function etcdMemberListProbe(
  title: string,
  endpoints: readonly EtcdMember[],
  members: readonly EtcdMember[],
): Probe {
  const rows = members.map(
    (member) =>
      String.raw`(?=[^]*^[0-9a-f]+, started, ${member.name}, ${escapeRegExp(etcdPeerUrl(member))}, [^,]+, false$)`,
  )
  const names = members.map(({ name }) => name).join('|')
  return defineProbe({
    title,
    run: [...etcdctlBaseCommand(endpoints), 'member', 'list'],
    // Anchored at the very start of the output.
    stdout: String.raw`(?<![^])${rows.join('')}(?![^]*^[0-9a-f]+, [a-z]+, (?!(?:${names}),))`,
    quote: '(?<=^[0-9a-f]+, )[a-z]+, [^,]*, [^,]*',
    withinSeconds: 30,
  })
}

/** The start of an etcdctl command line that connects to any of these members. */
export function etcdctlBaseCommand(members: readonly EtcdMember[]): readonly string[] {
  return ['etcdctl', `--endpoints=${members.map(etcdClientUrl).join(',')}`]
}

function escapeRegExp(text: string): string {
  return text.replaceAll(/[.[\]]/g, String.raw`\$&`)
}
