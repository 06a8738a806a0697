import { serviceOf, type Host, type Lab, type PerHost } from '../renderer.ts'
import { deviceOf, type Device } from './device.ts'
import { nodeInterface } from '../shared/network/node-interface.ts'
import type { CorosyncService } from './schema.ts'

export type CorosyncSettings = {
  /** The host's own name. */
  readonly node: string
  readonly platform: 'proxmox' | 'debian'
  /** The same on every host. */
  readonly cluster: Cluster
  /** The networks of the links; link 0 first. */
  readonly links: readonly string[]
  /** The host's own interfaces in them, sorted. */
  readonly interfaces: readonly string[]
  /** All addresses that the host has in them, by network: the first is its link's. */
  readonly standing: PerHost<readonly string[]>
}

export type Cluster = {
  readonly name: string
  readonly crypto: boolean
  readonly twoNode: boolean
  readonly device: Device | null
  /** Milliseconds; null: corosync's default, 3000. */
  readonly token: number | null
  /** Milliseconds more for each node beyond the second. Absent: corosync's default, 650. */
  readonly tokenCoefficient?: number
  readonly consensus: number | null
  readonly retransmits: number | null
  /** Milliseconds, on every link. Absent: a quarter of the token. */
  readonly pingInterval?: number
  /** Milliseconds, on every link. Absent: half the token. */
  readonly pingTimeout?: number
  /** linknumber by link. */
  readonly numbers: readonly number[]
  /** knet_link_priority by link; null where it is not set. */
  readonly priorities: readonly (number | null)[]
  /** Sorted by id. */
  readonly nodes: readonly ClusterNode[]
}

export type ClusterNode = {
  readonly name: string
  readonly id: number
  readonly votes: number
  /** One literal address per link. */
  readonly addresses: readonly string[]
  /** What stands in corosync.conf for them, link by link. Absent where that are the addresses. */
  readonly written?: readonly string[]
}

/** Per node of the cluster: every node that stands in all networks of the links. */
export function settings(lab: Lab): PerHost<CorosyncSettings> {
  const service = serviceOf<CorosyncService>(lab, 'corosync')
  if (service === null) return {}
  const links = linksOf(service)
  const nodes = nodesOf(lab, service)
  const cluster = clusterOf(lab, service, nodes)
  return Object.fromEntries(
    nodes.map((node) => {
      const interfaces = links.flatMap(({ network }) => nodeInterface(lab, node, network) ?? [])
      const mine: CorosyncSettings = {
        node: node.name,
        platform: node.platform,
        cluster,
        links: links.map(({ network }) => network),
        interfaces: [...new Set(interfaces)].toSorted(),
        standing: Object.fromEntries(links.map(({ network }) => [network, addressesOf(node, network)])),
      }
      return [node.name, mine]
    }),
  )
}

/** Milliseconds that a cluster of so many nodes waits for its token. corosync.conf(5): token_coefficient more for each node beyond the second. */
export function tokenOf(
  { token, tokenCoefficient = 650 }: { readonly token?: number | null; readonly tokenCoefficient?: number },
  nodes: number,
): number {
  return (token ?? 3000) + tokenCoefficient * Math.max(0, nodes - 2)
}

/** A link as the definition has it. */
export interface Link {
  readonly network: string
  /** linknumber, 0–7. */
  readonly number: number
  readonly priority: number | null
  /** By node: what stands in corosync.conf for its address. */
  readonly names: Readonly<Record<string, string>>
}

/** The links in order, with their numbers and priorities. */
export function linksOf(service: CorosyncService): readonly Link[] {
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

function addressesOf(node: Host, network: string): readonly string[] {
  return node.addresses[network]?.addresses.map(({ ip }) => ip) ?? []
}

/** The nodes that have an address in one of the links' networks at least; problems() wants one in each. */
export function nodesOf(lab: Lab, service: CorosyncService): readonly Host[] {
  const networks = linksOf(service).map(({ network }) => network)
  return Object.values(lab.hosts).filter(
    (host) => host.kind === 'node' && networks.some((network) => host.addresses[network] !== undefined),
  )
}

function clusterOf(lab: Lab, service: CorosyncService, nodes: readonly Host[]): Cluster {
  const links = linksOf(service)
  const entries = nodes.map((node) => {
    const addresses = links.map(({ network }) => addressesOf(node, network)[0] ?? '')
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
    device: deviceOf(
      lab,
      service.device,
      entries.reduce((sum, { votes }) => sum + votes, 0),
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
