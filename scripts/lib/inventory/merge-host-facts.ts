/** Merges the facts read from all hosts into one lab without services. */
import {
  reconcileObservedValues,
  parseDebianRelease,
  type ImportConflict,
  type ImportFact,
  type Host,
  type Lab,
  type PerHost,
  type ImportRemark,
  type RunningHost,
} from '../../../renderers/renderer.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import { parseIpAddress, parseCidrAddress } from '../../../renderers/shared/network/subnet.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { filterImportFactsByKind, type ImportFactOfKind } from './filter-facts.ts'
import { importNodeNetworkAttachments } from './networks/node-attachments.ts'
import type { ImportedNetworkAttachment } from './networks/attachment.ts'
import { importGuests } from './import-guests.ts'
import { importVirtualIps } from './networks/virtual-ips.ts'
import { assignNetworkNames } from './networks/assign-network-names.ts'
import { addGuestNetworks } from './networks/guest-networks.ts'
import { importNetworks } from './networks/import-networks.ts'
import { dropRedundantMeshAttachments } from './networks/mesh-attachments.ts'
import { removeUnusedNetworks } from './prune-lab.ts'

export interface LabMergedFromHostFacts {
  readonly lab: Lab
  readonly disagreements: readonly ImportConflict[]
  readonly remarks: readonly ImportRemark[]
}

/**
 * If hosts disagree, the lab takes the first host's value and `disagreements` lists all values. `routes` are the SSH
 * routes by which the hosts were reached. Pure.
 */
export function mergeFactsIntoLab(
  hosts: readonly RunningHost[],
  facts: readonly ImportFact[],
  routes: PerHost<SshRoute>,
): LabMergedFromHostFacts {
  const disagreements: ImportConflict[] = []
  const remarks: ImportRemark[] = []
  const guests = filterImportFactsByKind(facts, 'guest')
  // A guest may have the same name as a node, and a template the same name as a guest.
  const isGuest = (name: string) =>
    guests.some((guest) => guest.name === name && guest.isTemplate !== true) &&
    !guests.some(({ node }) => node === name)
  const nodes = hosts.filter(({ name }) => !isGuest(name))
  const found = nodes.map((host) =>
    importNodeNetworkAttachments(host, facts, connectedAddress(routes[host.name]), remarks),
  )
  const carried = found.flatMap((node) => node.vpnAttachments)
  const named = assignNetworkNames(
    dropRedundantMeshAttachments(found.flatMap((node) => node.physical)),
    new Set(carried.map(({ network }) => network)),
  )
  const management = chooseManagementNetwork(named)
  const physical = named.map((attachment) =>
    keepsBridge(attachment, management) ? attachment : { ...attachment, bridge: null },
  )
  const attachments = [...physical, ...carried]
  const bridges = new Set(guests.flatMap((guest) => guest.feet.map(({ bridge }) => bridge)))
  const nodeNetworks = importNetworks(attachments, bridges, disagreements)
  const nics = guests.flatMap((guest) => (guest.isTemplate === true ? [] : guest.feet))
  const networks = addGuestNetworks(nodeNetworks, attachments, nics, filterImportFactsByKind(facts, 'link'))
  const ids = assignNodeIds(nodes, attachments, filterImportFactsByKind(facts, 'node'), disagreements, remarks)
  const { user, port } = Object.values(routes)[0] ?? { user: 'root', port: 22 }
  const all = [
    ...nodes.map((node) =>
      buildNode(node, ids[node.name] ?? 0, attachments, networks, connectedAddress(routes[node.name])),
    ),
    ...importGuests(
      guests,
      nodes.map(({ name }) => name),
      hosts,
      networks,
      remarks,
      // quorate would log in as root to a guest that it can create.
      { areExisting: user !== 'root' },
    ),
  ].toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const labHosts = addDebianReleases(all, nodes)
  const clusterName = reconcileObservedValues(
    'the name of the lab',
    reportedValues(filterImportFactsByKind(facts, 'lab'), 'name'),
    disagreements,
  )
  const domain = reconcileObservedValues(
    'the domain',
    reportedValues(filterImportFactsByKind(facts, 'domain'), 'domain'),
    disagreements,
  )
  const lab: Lab = {
    name: sanitizeLabName(clusterName ?? 'lab'),
    domain: domain ?? null,
    management: { user, port, network: management },
    networks: importVirtualIps(
      filterImportFactsByKind(facts, 'moving'),
      gatewayAddresses(labHosts, facts),
      networks,
      labHosts,
      remarks,
    ),
    hosts: labHosts,
    services: {},
    files: {},
  }
  return { lab: removeUnusedNetworks(lab), disagreements, remarks }
}

/**
 * Whether the bridge stays a bridge in the lab. A bridge without a port can serve only guests there, so one that has a
 * gateway or is in the management network is imported as a port instead.
 */
function keepsBridge({ port, bridge, network, gateways }: ImportedNetworkAttachment, management: string): boolean {
  return port !== bridge || (gateways.length === 0 && network !== management)
}

/** Null if the host was given by a DNS name. */
function connectedAddress(route: SshRoute | undefined): string | null {
  return parseIpAddress(route?.addresses[0] ?? '')?.ip ?? null
}

/** Every address that anything uses as its gateway. */
function gatewayAddresses(hosts: Lab['hosts'], facts: readonly ImportFact[]): ReadonlySet<string> {
  const gateways = Object.values(hosts).flatMap(({ addresses }) =>
    Object.values(addresses).flatMap((attachment) => attachment.gateways),
  )
  return new Set([...gateways, ...filterImportFactsByKind(facts, 'router').map(({ address }) => address)])
}

function reportedValues<K extends string>(
  facts: readonly ({ at: ImportFact['at'] } & Readonly<Record<K, string>>)[],
  key: K,
) {
  return facts.map((fact) => ({ at: fact.at, value: fact[key] }))
}

function buildNode(
  { name, platform }: RunningHost,
  id: number,
  attachments: readonly ImportedNetworkAttachment[],
  networks: Lab['networks'],
  reached: string | null,
): Host {
  const matching = attachments.filter(({ host }) => host === name)
  const entries = matching.map(({ network, port, bridge, addresses, gateways, byDhcp }) => {
    // The host's bridge is imported as its port if the lab's network uses a different bridge or none.
    const portName = port === null || bridge === null || bridge === networks[network]?.bridge ? port : bridge
    const leased = byDhcp === undefined || addresses.length !== 1 ? {} : { byDhcp }
    const attachment = {
      network,
      addresses: addresses.flatMap(parseCidrAddress),
      gateways,
      port: portName,
      ...leased,
      line: null,
    }
    return [network, attachment] as const
  })
  const addresses = Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
  const isLocalAddress =
    reached === null ||
    matching.some((attachment) => attachment.addresses.flatMap(parseCidrAddress).some(({ ip }) => ip === reached))
  const outside = isLocalAddress ? {} : { reachedAt: reached }
  return { name, kind: 'node', title: name, platform, id, tags: [], ...outside, addresses, guest: null }
}

/**
 * Returns the hosts by name. Guests are not queried, so they get the first node's release, which is the lab's default.
 */
function addDebianReleases(all: readonly Host[], nodes: readonly RunningHost[]): Lab['hosts'] {
  const releases = new Map(nodes.map(({ name, debian }) => [name, parseDebianRelease(debian)]))
  const first = all.find(({ kind }) => kind === 'node')
  const defaultRelease = releases.get(first?.name ?? '')
  const entries = all.map((host) => {
    const debian = releases.get(host.name) ?? defaultRelease
    return [host.name, debian === undefined ? host : { ...host, debian }] as const
  })
  return Object.fromEntries(entries)
}

/** Uses the cluster's node IDs, and assigns free ones to nodes outside a cluster. */
function assignNodeIds(
  nodes: readonly RunningHost[],
  attachments: readonly ImportedNetworkAttachment[],
  facts: readonly ImportFactOfKind<'node'>[],
  disagreements: ImportConflict[],
  remarks: ImportRemark[],
): Readonly<Record<string, number>> {
  const names = nodes.map(({ name }) => name)
  const owners = new Map(
    attachments.flatMap(({ host, addresses }) => addresses.flatMap(parseCidrAddress).map(({ ip }) => [ip, host])),
  )
  const resolved = facts.map((fact) => {
    const shortName = fact.name.split('.')[0]?.toLowerCase() ?? ''
    const byAddress = (fact.addresses ?? []).flatMap((ip) => owners.get(ip) ?? [])[0]
    return { ...fact, host: byAddress ?? names.find((name) => name === shortName) }
  })
  const unknownNames = new Set<string>()
  for (const { name, at, host } of resolved) {
    if (host !== undefined || unknownNames.has(name)) continue
    unknownNames.add(name)
    const message = `the cluster node "${name}" was not imported, because it was not listed on the command line`
    remarks.push({ at, message })
  }
  const ids: Record<string, number> = {}
  for (const name of names) {
    const claims = resolved.filter(({ host }) => host === name).map(({ at, id }) => ({ at, value: id }))
    const id = reconcileObservedValues(`the node ID of "${name}"`, claims, disagreements)
    if (id !== undefined && !Object.values(ids).includes(id)) ids[name] = id
  }
  for (const name of names) ids[name] ??= Math.max(0, ...Object.values(ids), ...facts.map(({ id }) => id)) + 1
  return ids
}

function sanitizeLabName(text: string): string {
  const name = text
    .toLowerCase()
    .replaceAll(/[^a-z0-9-]+/g, '-')
    .replace(/^[^a-z]+/, '')
  return name === '' ? 'lab' : name.slice(0, 32)
}

/**
 * Prefers the physical network with the most hosts. Ties go to the network through which most hosts were reached, and
 * then to the one with a default gateway.
 */
function chooseManagementNetwork(attachments: readonly ImportedNetworkAttachment[]): string {
  const countHosts = (matching: readonly ImportedNetworkAttachment[]) => new Set(matching.map(({ host }) => host)).size
  const weight = (network: string) => {
    const matching = attachments.filter((attachment) => attachment.network === network)
    return [
      countHosts(matching),
      matching.filter(({ isReached }) => isReached === true).length,
      matching.filter(({ gateways }) => gateways.length > 0).length,
    ]
  }
  const networks = unique(attachments.map(({ network }) => network)).map((network) => ({
    network,
    weight: weight(network),
  }))
  const [first] = networks.toSorted(
    (a, b) =>
      b.weight.map((value, index) => value - (a.weight[index] ?? 0)).find((difference) => difference !== 0) ?? 0,
  )
  return first?.network ?? ''
}
