/** What each node watches, and the connections over which the nodes tell each other what they have found and sent. */
import {
  isHostSelected,
  isManagedHost,
  listNodes,
  runsProxmox,
  serviceDefinition,
  fullMeshFlow,
  type Host,
  type Lab,
  type PerHost,
  type Flow,
} from '../renderer.ts'
import { acmeCertificate, acmeCertificateUses, haproxyTlsListeners } from '../shared/certificates.ts'
import { findBackupInterval } from '../shared/model/backups.ts'
import { isWatchedByProxmoxService, type BackupAndReplicationTargets } from '../shared/health/health-check.ts'
import { listAlertTargets, type AlertTarget } from '../shared/health/alert-targets.ts'
import { unique, filterValues, mapValues } from '../shared/collections.ts'
import { formatHostAndPort, findAddressPair } from '../shared/service-members.ts'
import type { Traffic } from '../shared/model/flow.ts'
import { listCorosyncNetworks } from '../shared/network/corosync-links.ts'

/** The agent reads these settings as they are, from settings.json. */
export type NotifySettings = Pick<BackupAndReplicationTargets, 'ceph'> & {
  readonly lab: string
  readonly node: string
  readonly targets: Readonly<Record<string, AlertTarget>>
  /** Whether the node may be in a corosync cluster. A Proxmox VE node may be in one that the lab does not describe. */
  readonly clustered: boolean
  /** Whether this service deploys the health check, because the proxmox service does not. */
  readonly deploysHealthCheck: boolean
  /** Set if the node monitors a UPS. */
  readonly ups?: true
  readonly port: number
  /** The other nodes that share a network with this one. */
  readonly peers: PerHost<readonly ExchangeRoute[]>
  readonly nodes: readonly string[]
  /** The nodes that belong in the cluster, whether or not corosync currently lists them. */
  readonly voters: readonly string[]
  /** All guests, because any of them may migrate to this node. */
  readonly guests: PerHost<WatchedGuest>
  /** The ACME certificates that each host orders. */
  readonly orders: PerHost<readonly string[]>
  /** The TLS listeners that this node checks. */
  readonly listeners: readonly WatchedListener[]
  /** The sockets of all TLS listeners in the lab. */
  readonly sockets: readonly string[]
}

/** A node's own address, and the other node's address in the same network and family. */
export type ExchangeRoute = { readonly from: string; readonly to: string }

type WatchedGuest = {
  readonly type: 'lxc' | 'vm'
  readonly vmid: number
  readonly managed: boolean
  readonly backup: boolean
}

type WatchedListener = {
  readonly certificate: string
  readonly acme: boolean
  readonly ip: string
  readonly port: number
  readonly socket: string
}

const exchangePort = 5490

export function notifySettingsByHost(lab: Lab): PerHost<NotifySettings> {
  const targets = listAlertTargets(lab)
  if (Object.keys(targets).length === 0) return {}
  const nodes = listNodes(lab)
  const links = listCorosyncNetworks(lab)
  const networks = listExchangeNetworks(lab)
  const isWatched = isWatchedByProxmoxService(lab)
  const hasLink = (node: Host): boolean => links.some((network) => Object.hasOwn(node.addresses, network))
  const ceph = serviceDefinition<{ readonly acceptedChecks?: readonly string[] }>(lab, 'ceph')
  const ups = serviceDefinition<{ readonly host?: string; readonly feeds: readonly string[] }>(lab, 'ups')
  const shared = {
    lab: lab.name,
    targets,
    port: exchangePort,
    nodes: nodes.map(({ name }) => name),
    voters: nodes.filter(links.length === 0 ? runsProxmox : hasLink).map(({ name }) => name),
    ...(ceph === null ? {} : { ceph: { acceptedChecks: ceph.acceptedChecks ?? [] } }),
    guests: listGuests(lab),
    orders: listOrders(lab),
    sockets: listListeners(lab, () => true).map(({ socket }) => socket),
  }
  const nodeSettings = (node: Host): NotifySettings => ({
    ...shared,
    node: node.name,
    clustered: runsProxmox(node) || hasLink(node),
    deploysHealthCheck: !(isWatched && runsProxmox(node)),
    ...(ups !== null && (ups.host === node.name || isHostSelected(node, ups.feeds)) ? { ups: true } : {}),
    peers: listPeers(networks, node, nodes),
    // A listener in a guest is checked by every node, because the guest may be on any of them.
    listeners: listListeners(lab, (host) => host === node.name || lab.hosts[host]?.kind === 'guest'),
  })
  return Object.fromEntries(nodes.map((node) => [node.name, nodeSettings(node)]))
}

function listGuests(lab: Lab): PerHost<WatchedGuest> {
  const guests = filterValues(lab.hosts, ({ guest }) => guest !== null)
  return mapValues(guests, (host) => {
    const { type, vmid } = host.guest!
    return { type, vmid, managed: isManagedHost(host), backup: findBackupInterval(lab, host) !== undefined }
  })
}

function listOrders(lab: Lab): PerHost<readonly string[]> {
  const byHost = Object.fromEntries(Map.groupBy(acmeCertificateUses(lab), ({ host }) => host))
  return mapValues(byHost, (uses) => unique(uses.map(({ certificate }) => certificate)).toSorted())
}

function listListeners(lab: Lab, isWanted: (host: string) => boolean): readonly WatchedListener[] {
  const bySocket = new Map<string, WatchedListener>()
  for (const { certificate, ip, port } of haproxyTlsListeners(lab).filter(({ host }) => isWanted(host))) {
    const socket = formatHostAndPort(ip, port)
    bySocket.set(socket, { certificate, acme: acmeCertificate(lab, certificate) !== null, ip, port, socket })
  }
  return [...bySocket.values()]
}

export function notifyExchangeFlows(lab: Lab): readonly Flow[] {
  if (serviceDefinition(lab, 'notify') === null) return []
  const traffic: Traffic[] = [{ protocol: 'tcp', ports: [exchangePort] }]
  const networks = listExchangeNetworks(lab).filter((network) => listNodes(lab, network).length > 1)
  return networks.map((network) => fullMeshFlow(lab, 'notify', listNodes(lab, network), network, traffic))
}

/** Returns one route for each network that the node shares with a peer, in the order to try them. */
function listPeers(networks: readonly string[], node: Host, nodes: readonly Host[]): NotifySettings['peers'] {
  const peers: Record<string, readonly ExchangeRoute[]> = {}
  for (const peer of nodes) {
    // Both nodes must choose the same pair, because each listens only on the addresses of its own routes.
    const routes = networks.flatMap((network) => findAddressPair(node, peer, network) ?? [])
    if (peer !== node && routes.length > 0) peers[peer.name] = routes
  }
  return peers
}

/** The networks of corosync's links, and the management network if a node is in none of them. */
function listExchangeNetworks(lab: Lab): readonly string[] {
  const links = listCorosyncNetworks(lab)
  const isComplete = listNodes(lab).every((node) => links.some((network) => Object.hasOwn(node.addresses, network)))
  return unique([...links, ...(isComplete ? [] : [lab.management.network])])
}
