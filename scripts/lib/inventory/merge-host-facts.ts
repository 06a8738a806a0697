/** Merges the facts read from all hosts into one lab without services. */
import {
  reconcileObservedValues,
  parseDebianRelease,
  type RunningHost,
  type ImportFact,
  type PerHost,
  type Lab,
  type Host,
  type Attachment,
} from '../../../renderers/renderer.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import { omitUndefined } from '../../../renderers/shared/collections.ts'
import { parseCidrAddress } from '../../../renderers/shared/network/subnet.ts'
import { listIps, connectedAddress, type FactsContext, type NodeAttachments } from './networks/node-attachments.ts'
import { importNetworks, type ImportedNetworks } from './networks/import-networks.ts'
import type { LanPredicate } from './networks/assign-network-names.ts'
import { importGuests } from './import-guests.ts'
import { importVirtualIps } from './networks/virtual-ips.ts'
import { removeUnusedNetworks } from './prune-lab.ts'
import type { ScannedHost } from './scan-hosts.ts'

/** If hosts disagree, the lab takes the first host's value and `disagreements` lists all values. Pure. */
export function mergeFactsIntoLab(
  scanned: readonly ScannedHost[],
  facts: readonly ImportFact[],
  routes: PerHost<SshRoute>,
  isLan: LanPredicate,
): FactsContext & Pick<ImportedNetworks, 'lan'> & { readonly lab: Lab } {
  const context: FactsContext = { facts, routes, remarks: [], disagreements: [] }
  const guestFacts = facts.filter((fact) => fact.kind === 'guest')
  // A guest may have the same name as a node, and a template the same name as a guest.
  const isGuest = (name: string) =>
    guestFacts.some((guest) => guest.name === name && guest.isTemplate !== true) &&
    !guestFacts.some(({ node }) => node === name)
  const nodes = scanned.filter(({ name }) => !isGuest(name))
  const imported = importNetworks(context, nodes, isLan)
  const { networks, attachments, management, lan } = imported
  const ids = assignNodeIds(context, nodes, attachments)
  const { user, port } = Object.values(routes)[0] ?? { user: 'root', port: 22 }
  // quorate would log in as root to a guest that it can create.
  const areExisting = user !== 'root'
  const guests = importGuests(guestFacts, { nodes, scanned, networks, remarks: context.remarks, areExisting })
  const labNodes = nodes.map((node) => buildNode(context, node, ids[node.name] ?? 0, imported))
  const hosts = addDebianReleases([...labNodes, ...guests], nodes)
  const names = facts.filter((fact) => fact.kind === 'lab').map(({ at, name }) => ({ at, value: name }))
  const domains = facts.filter((fact) => fact.kind === 'domain').map(({ at, domain }) => ({ at, value: domain }))
  const lab: Lab = {
    name: sanitizeLabName(reconcileObservedValues('the name of the lab', names, context.disagreements) ?? 'lab'),
    domain: reconcileObservedValues('the domain', domains, context.disagreements) ?? null,
    management: { user, port, network: management },
    networks: importVirtualIps(context, networks, hosts),
    hosts,
    services: {},
    files: {},
  }
  return { ...context, lan, lab: removeUnusedNetworks(lab) }
}

/** Uses the cluster's node IDs, and assigns free ones to nodes outside a cluster. */
function assignNodeIds(
  { facts, remarks, disagreements }: FactsContext,
  nodes: readonly RunningHost[],
  attachments: NodeAttachments,
): Readonly<Record<string, number>> {
  const names = nodes.map(({ name }) => name)
  const owners = new Map(attachments.flatMap((each) => listIps(each).map((ip) => [ip, each.host])))
  const members = facts.filter((fact) => fact.kind === 'node')
  const membersByHost = Map.groupBy(members, ({ name, addresses = [] }) => {
    const shortName = name.split('.')[0]?.toLowerCase() ?? ''
    return addresses.flatMap((ip) => owners.get(ip) ?? [])[0] ?? names.find((each) => each.toLowerCase() === shortName)
  })
  for (const [name, [first]] of Map.groupBy(membersByHost.get(undefined) ?? [], (member) => member.name)) {
    const message = `the cluster node "${name}" was not imported, because it was not listed on the command line`
    remarks.push({ at: first!.at, message })
  }
  const ids: Record<string, number> = {}
  for (const name of names) {
    const claims = (membersByHost.get(name) ?? []).map(({ at, id }) => ({ at, value: id }))
    const id = reconcileObservedValues(`the node ID of "${name}"`, claims, disagreements)
    if (id !== undefined && !Object.values(ids).includes(id)) ids[name] = id
  }
  for (const name of names) ids[name] ??= Math.max(0, ...Object.values(ids), ...members.map(({ id }) => id)) + 1
  return ids
}

function buildNode(context: FactsContext, node: RunningHost, id: number, imported: ImportedNetworks): Host {
  const { name, platform } = node
  const own = imported.attachments.filter(({ host }) => host === name)
  const addresses: Record<string, Attachment> = {}
  for (const each of own.toSorted((a, b) => (a.network < b.network ? -1 : 1))) {
    const { network, bridge, gateways } = each
    // The host's bridge is imported as its port if the lab's network uses a different bridge or none.
    const hasOwnBridge = each.port !== null && bridge !== null && bridge !== imported.networks[network]?.bridge
    const port = hasOwnBridge ? bridge : each.port
    const byDhcp = each.addresses.length === 1 ? each.byDhcp : undefined
    const parsed = each.addresses.flatMap(parseCidrAddress)
    addresses[network] = omitUndefined({ network, addresses: parsed, gateways, port, byDhcp, line: null })
  }
  const reachedAt = connectedAddress(context, node)
  const outside = reachedAt !== null && !own.flatMap(listIps).includes(reachedAt) && { reachedAt }
  return { name, kind: 'node', title: name, platform, id, tags: [], ...outside, addresses, guest: null }
}

/** Sorts the hosts by name. Guests are not queried, so they get the first node's release, the lab's default. */
function addDebianReleases(all: readonly Host[], nodes: readonly RunningHost[]): Lab['hosts'] {
  const sorted = all.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const releases = new Map(nodes.map(({ name, debian }) => [name, parseDebianRelease(debian)]))
  const defaultRelease = releases.get(sorted.find(({ kind }) => kind === 'node')?.name ?? '')
  const hosts: Record<string, Host> = {}
  for (const host of sorted) {
    const debian = releases.get(host.name) ?? defaultRelease
    hosts[host.name] = debian === undefined ? host : { ...host, debian }
  }
  return hosts
}

function sanitizeLabName(text: string): string {
  const name = text.toLowerCase().replaceAll(/[^a-z0-9-]+/g, '-')
  return name.replace(/^[^a-z]+/, '').slice(0, 32) || 'lab'
}
