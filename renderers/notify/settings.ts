import {
  isHostSelected,
  isManagedHost,
  listNodes,
  runsProxmox,
  serviceDefinition,
  type Host,
  type Lab,
  type PerHost,
} from '../renderer.ts'
import { acmeCertificate } from '../shared/certificates/acme-certificates.ts'
import { acmeCertificateUses } from '../shared/certificates/certificate-uses.ts'
import { haproxyTlsListeners } from '../shared/certificates/haproxy-listeners.ts'
import { isWatchedByProxmoxService, type BackupAndReplicationTargets } from '../shared/health/health-check.ts'
import { listAlertTargets, type AlertTarget } from '../shared/health/alert-targets.ts'
import {
  exchangePort,
  listCorosyncNetworks,
  listExchangeNetworks,
  listExchangeRoutes,
  type ExchangeRoute,
} from './exchange.ts'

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

export function notifySettingsByHost(lab: Lab): PerHost<NotifySettings> {
  const targets = listAlertTargets(lab)
  if (Object.keys(targets).length === 0) return {}
  const nodes = listNodes(lab)
  const [links, networks] = [listCorosyncNetworks(lab), listExchangeNetworks(lab)]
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
    peers: Object.fromEntries(
      nodes
        .map((peer) => [peer.name, peer === node ? [] : listExchangeRoutes(networks, node, peer)] as const)
        .filter(([, routes]) => routes.length > 0),
    ),
    // A listener in a guest is checked by every node, because the guest may be on any of them.
    listeners: listListeners(lab, (host) => host === node.name || lab.hosts[host]?.kind === 'guest'),
  })
  return Object.fromEntries(nodes.map((node) => [node.name, nodeSettings(node)]))
}

/** Returns ADDRESS:PORT, with an IPv6 address in brackets. */
export function formatSocket(ip: string, port: number): string {
  return ip.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`
}

function listGuests(lab: Lab): PerHost<WatchedGuest> {
  const guests = Object.values(lab.hosts).flatMap((host) => {
    if (host.guest === null) return []
    const { type, vmid, backup } = host.guest
    return [[host.name, { type, vmid, managed: isManagedHost(host), backup: backup !== undefined }] as const]
  })
  return Object.fromEntries(guests)
}

function listOrders(lab: Lab): PerHost<readonly string[]> {
  const orders = new Map<string, Set<string>>()
  for (const { host, certificate } of acmeCertificateUses(lab))
    orders.set(host, (orders.get(host) ?? new Set<string>()).add(certificate))
  return Object.fromEntries([...orders].map(([host, names]) => [host, [...names].toSorted()]))
}

function listListeners(lab: Lab, isWanted: (host: string) => boolean): readonly WatchedListener[] {
  const listeners = haproxyTlsListeners(lab)
    .filter(({ host }) => isWanted(host))
    .map(({ certificate, ip, port }) => {
      const acme = acmeCertificate(lab, certificate) !== null
      return { certificate, acme, ip, port, socket: formatSocket(ip, port) }
    })
  return [...new Map(listeners.map((listener) => [listener.socket, listener])).values()]
}
