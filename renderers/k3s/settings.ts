/** Derives the settings of each k3s server and agent from the lab. */
import {
  selectServiceHosts,
  virtualIps,
  tcpPortId,
  serviceDefinition,
  type Host,
  type Id,
  type Lab,
  type PerHost,
} from '../renderer.ts'
import { firstIpInNetwork } from '../shared/network/attachments.ts'
import { listArrivalInterfaces } from '../shared/network/node-links.ts'
import { selectHostsInOrder } from '../shared/service-members.ts'
import { omitUndefined } from '../shared/collections.ts'
import type { K3sService } from './schema.ts'

export type K3sSettings = {
  readonly name: string
  readonly kind: 'node' | 'guest'
  readonly role: 'server' | 'agent'
  readonly network: string
  /** The host's address in the network that k3s uses. */
  readonly address: string
  /**
   * Set if the default route may be in another network, whose interface flannel would take. The name is absent for a
   * guest, which chooses it itself.
   */
  readonly flannelInterface?: { readonly name?: string }
  /** The release for a new installation. Absent if the lab sets none. */
  readonly release?: NonNullable<K3sService['release']>
  /** Only on the first of several servers with embedded etcd: the addresses of the others. */
  readonly rejoinAddresses?: readonly string[]
  /** Identical on every host. */
  readonly cluster: K3sCluster
}

/** The single source of the settings that must match on all servers. */
export type K3sCluster = {
  /** In definition order. The first server creates the cluster. */
  readonly servers: readonly { readonly name: string; readonly address: string }[]
  /** The API's virtual IPs. Empty if there are none. */
  readonly api: readonly string[]
  readonly pods: string
  readonly services: string
  /** The URLs of an external etcd. Empty if the servers use embedded etcd. */
  readonly datastore: readonly string[]
  /** The lab hosts and ports behind the `datastore` URLs. Absent if any URL points outside the lab. */
  readonly stores?: readonly Id[]
  readonly disable: readonly string[]
  readonly podInterface?: string
  /** Absent if the agents use the server token. */
  readonly agentToken?: true
}

export function k3sSettingsByHost(lab: Lab): PerHost<K3sSettings> {
  const service = serviceDefinition<K3sService>(lab, 'k3s')
  if (service === null) return {}
  const { network, api, datastore = [], disable = [] } = service
  const withAddresses = (hosts: readonly Host[]) =>
    hosts.flatMap((host) => {
      const address = firstIpInNetwork(host, network)
      return address === null
        ? []
        : [{ name: host.name, kind: host.kind, address, ...findFlannelInterface(lab, host, service) }]
    })
  const servers = withAddresses(selectHostsInOrder(lab, service.servers))
  const cluster: K3sCluster = {
    servers: servers.map(({ name, address }) => ({ name, address })),
    api: api === undefined ? [] : virtualIps(lab.networks[network], api),
    ...k3sRanges(service),
    datastore,
    ...datastoreDependencies(lab, datastore),
    ...(service.podInterface === undefined ? {} : { podInterface: service.podInterface }),
    ...(service.agentToken === true ? { agentToken: true } : {}),
    disable: disable.toSorted(),
  }
  const common = omitUndefined({ network, release: readK3sRelease(service) })
  const byHost: Record<string, K3sSettings> = {}
  for (const host of withAddresses(selectServiceHosts(lab, service.agents ?? [])))
    byHost[host.name] = { ...host, role: 'agent', ...common, cluster }
  const rejoinAddresses = servers.slice(1).map(({ address }) => address)
  for (const host of servers) {
    const canRejoin = host === servers[0] && servers.length > 1 && datastore.length === 0
    byHost[host.name] = { ...host, role: 'server', ...common, ...(canRejoin && { rejoinAddresses }), cluster }
  }
  return byHost
}

/** Whether flannel, left to itself, may take an interface outside the network of k3s. */
export function needsFlannelInterface(host: Host, { network, podInterface }: K3sService): boolean {
  const attachments = Object.values(host.addresses)
  const routed = attachments.filter(
    ({ gateways, byDhcp }) => byDhcp === true || gateways.some((ip) => !ip.includes(':')),
  )
  const hasDefaultRoute = (routed.length > 0 ? routed : attachments).every((each) => each.network === network)
  return podInterface === undefined && !hasDefaultRoute
}

/** flannel binds to one interface, so it cannot use a mesh or a routed network. */
export function findFlannelInterface(lab: Lab, host: Host, service: K3sService): Pick<K3sSettings, 'flannelInterface'> {
  if (!needsFlannelInterface(host, service)) return {}
  if (host.kind === 'guest') return { flannelInterface: {} }
  const [name = null, ...others] = listArrivalInterfaces(lab, host, service.network)
  return name === null || others.length > 0 ? {} : { flannelInterface: { name } }
}

function datastoreDependencies(lab: Lab, urls: readonly string[]): Pick<K3sCluster, 'stores'> {
  const stores = urls.flatMap((url) => {
    const [, ip = '', port] = /\/\/(.*):(\d+)/.exec(url) ?? []
    const host = Object.values(lab.hosts).find((candidate) =>
      Object.keys(candidate.addresses).some((name) => firstIpInNetwork(candidate, name) === ip),
    )
    return host === undefined ? [] : [tcpPortId(Number(port), host.name)]
  })
  return stores.length > 0 && stores.length === urls.length ? { stores } : {}
}

/** Unset ranges get k3s's defaults (docs.k3s.io/cli/server). */
export function k3sRanges(service: K3sService): Pick<K3sCluster, 'pods' | 'services'> {
  return { pods: service.pods ?? '10.42.0.0/16', services: service.services ?? '10.43.0.0/16' }
}

/** Has the checksums in lower case, as sha256sum prints them. */
export function readK3sRelease({ release }: K3sService): K3sService['release'] {
  return release && { ...release, sha256: release.sha256.map((sum) => sum.toLowerCase()) }
}
