/** Resolves services/corosync.yaml to the cluster's nodes, links, timers and quorum device. */
import { serviceDefinition, listNodes, type Host, type Lab, type PerHost } from '../renderer.ts'
import { nodeInterfaceName, listIpsInNetwork } from '../shared/network/attachments.ts'
import { unique, sumBy, omitUndefined } from '../shared/collections.ts'
import type { Attachment } from '../shared/model/lab.ts'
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

/** The quorum device: a corosync-qnetd outside the cluster that votes for one partition if the cluster splits. */
export type QdeviceDefinition = NonNullable<CorosyncService['device']>

/**
 * ffsplit: the device gives one vote to one half of an evenly split cluster.
 * lms (last man standing): the device gives the surviving nodes N - 1 votes, where N is the total of all nodes' votes.
 */
export type QdeviceAlgorithm = NonNullable<QdeviceDefinition['algorithm']>

export type QdeviceSettings = {
  /** A literal IP address. */
  readonly address: string
  /** The host name in the lab, or null if the device is not a lab host. */
  readonly host: string | null
  readonly network: string
  readonly algorithm: QdeviceAlgorithm
  readonly votes: number
  readonly tls: 'on' | 'off' | 'required'
}

/** Returns the settings of each cluster node, that is each node attached to the networks of the links. */
export function corosyncSettingsByHost(lab: Lab): PerHost<CorosyncSettings> {
  const service = serviceDefinition<CorosyncService>(lab, 'corosync')
  if (service === null) return {}
  const links = corosyncLinks(service).map(({ network }) => network)
  const nodes = corosyncNodes(lab, service)
  const cluster = buildCluster(lab, service, nodes)
  const all: Record<string, CorosyncSettings> = {}
  for (const node of nodes) {
    const interfaces = unique(links.flatMap((link) => nodeInterfaceName(lab, node, link) ?? [])).toSorted()
    const standing = Object.fromEntries(links.map((network) => [network, listIpsInNetwork(node, network)]))
    all[node.name] = { node: node.name, platform: node.platform, cluster, links, interfaces, standing }
  }
  return all
}

function buildCluster(lab: Lab, service: CorosyncService, nodes: readonly Host[]): CorosyncClusterSettings {
  const links = corosyncLinks(service)
  const entries = nodes.map((node) => {
    const { name, id } = node
    const addresses = links.map(({ network }) => listIpsInNetwork(node, network)[0] ?? '')
    const written = links.map(({ names }, index) => names[name] ?? addresses[index] ?? '')
    const hasNames = links.some(({ names }) => names[name] !== undefined)
    return { name, id: id ?? 0, votes: service.votes?.[name] ?? 1, addresses, ...(hasNames && { written }) }
  })
  const nodeVotes = sumBy(entries, ({ votes }) => votes)
  return omitUndefined({
    name: service.cluster,
    crypto: service.crypto ?? true,
    twoNode: service.twoNode ?? false,
    device: service.device === undefined ? null : resolveQdeviceSettings(lab, service.device, nodeVotes),
    token: service.token ?? null,
    tokenCoefficient: service.tokenCoefficient,
    consensus: service.consensus ?? null,
    retransmits: service.retransmits ?? null,
    pingInterval: service.pingInterval,
    pingTimeout: service.pingTimeout,
    numbers: links.map(({ number }) => number),
    priorities: links.map(({ priority }) => priority),
    nodes: entries.toSorted((a, b) => a.id - b.id),
  })
}

/**
 * Fills in the address and the defaults. `nodeVotes` is the total of all nodes. The device gets one vote with ffsplit,
 * and otherwise one vote less than that total (corosync-qdevice(8)).
 */
export function resolveQdeviceSettings(lab: Lab, device: QdeviceDefinition, nodeVotes: number): QdeviceSettings {
  const algorithm = device.algorithm ?? 'ffsplit'
  const host = Object.hasOwn(lab.hosts, device.host) ? lab.hosts[device.host] : undefined
  return {
    address: host === undefined ? device.host : (host.addresses[device.network]?.addresses[0]?.ip ?? ''),
    host: host?.name ?? null,
    network: device.network,
    algorithm,
    votes: device.votes ?? (algorithm === 'ffsplit' ? 1 : Math.max(1, nodeVotes - 1)),
    tls: device.tls ?? 'on',
  }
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
  return service.links.map((link, index) => {
    const { network, number = index, priority = null, names = {} } = typeof link === 'string' ? { network: link } : link
    return { network, number, priority, names }
  })
}

/**
 * Returns the nodes with an address in at least one link network. `validateCorosyncService` requires an address in each of
 * them.
 */
export function corosyncNodes(lab: Lab, service: CorosyncService): readonly Host[] {
  const links = corosyncLinks(service)
  return listNodes(lab).filter(({ addresses }) => links.some(({ network }) => addresses[network] !== undefined))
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

/**
 * The shortest ping interval that knet's timer supports. By default, a link counts as down after one lost ping (two
 * intervals), and as up again after two responses (corosync 3.1.9, totemconfig.c; libknet, threads_heartbeat.c). In
 * five minutes over tinc with `token: 8000`, three idle rehearsal hosts had 8 link failures by default, and none with this.
 */
export const minKnetPingIntervalMs = 200

export function findAttachmentWithIp(host: Host, ips: readonly string[]): Attachment | undefined {
  return Object.values(host.addresses).find(({ addresses }) => addresses.some(({ ip }) => ips.includes(ip)))
}
