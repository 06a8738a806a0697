import { serviceDefinition, type Host, type Lab, type PerHost } from '../renderer.ts'
import { nodeInterfaceNameForNetwork } from '../shared/network/node-interface.ts'
import { unique, sumBy } from '../shared/collections.ts'
import { resolveQdeviceSettings, type QdeviceSettings } from './qdevice.ts'
import type { CorosyncService } from './schema.ts'

export type CorosyncSettings = {
  /** The name of this host. */
  readonly node: string
  readonly platform: 'proxmox' | 'debian'
  /** Identical on every host. */
  readonly cluster: CorosyncClusterSettings
  /** The network of each link, starting with link 0. */
  readonly links: readonly string[]
  /** This host's interfaces in the networks of the links, sorted. */
  readonly interfaces: readonly string[]
  /** All of this host's addresses in the networks of the links, keyed by network. Each link uses the first address. */
  readonly standing: PerHost<readonly string[]>
}

export type CorosyncClusterSettings = {
  readonly name: string
  readonly crypto: boolean
  readonly twoNode: boolean
  readonly device: QdeviceSettings | null
  /** In milliseconds. Null uses corosync's default of 3000. */
  readonly token: number | null
  /**
   * Milliseconds added to the token timeout for each node beyond the second. If absent, corosync's default of 650
   * applies.
   */
  readonly tokenCoefficient?: number
  readonly consensus: number | null
  readonly retransmits: number | null
  /** In milliseconds, for all links. Defaults to a quarter of the token timeout. */
  readonly pingInterval?: number
  /** In milliseconds, for all links. Defaults to half the token timeout. */
  readonly pingTimeout?: number
  /** The linknumber of each link. */
  readonly numbers: readonly number[]
  /** The knet_link_priority of each link, or null if unset. */
  readonly priorities: readonly (number | null)[]
  /** Sorted by node ID. */
  readonly nodes: readonly CorosyncNode[]
}

export type CorosyncNode = {
  readonly name: string
  readonly id: number
  readonly votes: number
  /** One literal IP address per link. */
  readonly addresses: readonly string[]
  /**
   * The value written to corosync.conf for each link, which may be a host name. Absent if the addresses are written as
   * they are.
   */
  readonly written?: readonly string[]
}

/** Returns the settings of each cluster node, that is each node attached to the networks of the links. */
export function corosyncSettingsByHost(lab: Lab): PerHost<CorosyncSettings> {
  const service = serviceDefinition<CorosyncService>(lab, 'corosync')
  if (service === null) return {}
  const links = corosyncLinks(service)
  const nodes = corosyncNodes(lab, service)
  const cluster = buildCluster(lab, service, nodes)
  return Object.fromEntries(
    nodes.map((node) => {
      const interfaces = links.flatMap(({ network }) => nodeInterfaceNameForNetwork(lab, node, network) ?? [])
      const hostSettings: CorosyncSettings = {
        node: node.name,
        platform: node.platform,
        cluster,
        links: links.map(({ network }) => network),
        interfaces: unique(interfaces).toSorted(),
        standing: Object.fromEntries(links.map(({ network }) => [network, nodeAddresses(node, network)])),
      }
      return [node.name, hostSettings]
    }),
  )
}

/**
 * Returns the effective token timeout for a cluster of this size. corosync adds token_coefficient for each node beyond
 * the second (corosync.conf(5)).
 */
export function corosyncTokenTimeoutMs(
  { token, tokenCoefficient = 650 }: { readonly token?: number | null; readonly tokenCoefficient?: number },
  nodes: number,
): number {
  return (token ?? 3000) + tokenCoefficient * Math.max(0, nodes - 2)
}

/** A link from the lab definition, with defaults applied. */
export interface CorosyncLink {
  readonly network: string
  /** The linknumber, 0–7. */
  readonly number: number
  readonly priority: number | null
  /** Per node, the host name to write to corosync.conf instead of its address. */
  readonly names: Readonly<Record<string, string>>
}

/** Returns the links in definition order, with their numbers and priorities. */
export function corosyncLinks(service: CorosyncService): readonly CorosyncLink[] {
  return service.links.map((link, index) =>
    typeof link === 'string'
      ? { network: link, number: index, priority: null, names: {} }
      : {
          network: link.network,
          number: link.number ?? index,
          priority: link.priority ?? null,
          names: link.names ?? {},
        },
  )
}

function nodeAddresses(node: Host, network: string): readonly string[] {
  return node.addresses[network]?.addresses.map(({ ip }) => ip) ?? []
}

/**
 * Returns the nodes with an address in at least one link network. `validateCorosyncService` requires an address in each of
 * them.
 */
export function corosyncNodes(lab: Lab, service: CorosyncService): readonly Host[] {
  const networks = corosyncLinks(service).map(({ network }) => network)
  return Object.values(lab.hosts).filter(
    (host) => host.kind === 'node' && networks.some((network) => host.addresses[network] !== undefined),
  )
}

function buildCluster(lab: Lab, service: CorosyncService, nodes: readonly Host[]): CorosyncClusterSettings {
  const links = corosyncLinks(service)
  const entries = nodes.map((node) => {
    const addresses = links.map(({ network }) => nodeAddresses(node, network)[0] ?? '')
    const written = links.map(({ names }, index) => names[node.name] ?? addresses[index] ?? '')
    return {
      name: node.name,
      id: node.id ?? 0,
      votes: service.votes?.[node.name] ?? 1,
      addresses,
      ...(links.some(({ names }) => names[node.name] !== undefined) ? { written } : {}),
    }
  })
  return {
    name: service.cluster,
    crypto: service.crypto ?? true,
    twoNode: service.twoNode ?? false,
    device: resolveQdeviceSettings(
      lab,
      service.device,
      sumBy(entries, ({ votes }) => votes),
    ),
    token: service.token ?? null,
    ...(service.tokenCoefficient === undefined ? {} : { tokenCoefficient: service.tokenCoefficient }),
    consensus: service.consensus ?? null,
    retransmits: service.retransmits ?? null,
    ...(service.pingInterval === undefined ? {} : { pingInterval: service.pingInterval }),
    ...(service.pingTimeout === undefined ? {} : { pingTimeout: service.pingTimeout }),
    numbers: links.map(({ number }) => number),
    priorities: links.map(({ priority }) => priority),
    nodes: entries.toSorted((a, b) => a.id - b.id),
  }
}
