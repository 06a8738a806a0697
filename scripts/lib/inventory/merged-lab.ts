/** What the files of all hosts say of the lab → one lab, without services. */
import type { Disagreement, Fact, Host, Lab, PerHost, Remark, RunningHost } from '../../../renderers/renderer.ts'
import { agreed, releaseIn } from '../../../renderers/renderer.ts'
import type { Way } from '../bundle/rendering.ts'
import { factsOf, type FactOf } from './facts-of.ts'
import { readAddress } from '../definition/address.ts'
import { attachmentsOf } from './networks/attachments.ts'
import type { Attachment } from './networks/attachment.ts'
import { guestsIn } from './guests.ts'
import { movingIn } from './networks/moving.ts'
import { namedAttachments } from './networks/named-attachments.ts'
import { networksOf } from './networks/networks.ts'
import { withPrefix } from './networks/with-prefix.ts'

export interface MergedLab {
  readonly lab: Lab
  readonly disagreements: readonly Disagreement[]
  readonly remarks: readonly Remark[]
}

/** Pure. `ways`: how the hosts were reached. Nothing is averaged: where hosts say different things the first one's word stands in the lab, and all are in `disagreements`. */
export function mergedLab(hosts: readonly RunningHost[], facts: readonly Fact[], ways: PerHost<Way>): MergedLab {
  const disagreements: Disagreement[] = []
  const remarks: Remark[] = []
  const guests = factsOf(facts, 'guest')
  // A guest may have the name of a node, and a template that of a guest.
  const isGuest = (name: string) =>
    guests.some((guest) => guest.name === name && guest.isTemplate !== true) &&
    !guests.some(({ node }) => node === name)
  const nodes = hosts.filter(({ name }) => !isGuest(name))
  const found = nodes.map((host) => attachmentsOf(host, facts, reachedBy(ways[host.name]), remarks))
  const carried = found.flatMap((each) => each.carried)
  const named = namedAttachments(
    found.flatMap((each) => each.physical),
    new Set(carried.map(({ network }) => network)),
  )
  const management = managementIn(named)
  const physical = named.map((attachment) =>
    isForGuests(attachment, management) ? attachment : { ...attachment, bridge: null },
  )
  const attachments = [...physical, ...carried]
  const bridges = new Set(guests.flatMap((guest) => guest.feet.map(({ bridge }) => bridge)))
  const networks = networksOf(attachments, bridges, disagreements)
  const ids = idsOf(nodes, attachments, factsOf(facts, 'node'), disagreements, remarks)
  const all = [
    ...nodes.map((node) => nodeOf(node, ids[node.name] ?? 0, attachments, networks, reachedBy(ways[node.name]))),
    ...guestsIn(
      guests,
      nodes.map(({ name }) => name),
      networks,
      remarks,
    ),
  ].toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const known = withReleases(all, nodes)
  const called = agreed('the name of the lab', claimsOf(factsOf(facts, 'lab'), 'name'), disagreements)
  const domain = agreed('the domain', claimsOf(factsOf(facts, 'domain'), 'domain'), disagreements)
  const { user, port } = Object.values(ways)[0] ?? { user: 'root', port: 22 }
  const lab: Lab = {
    name: labName(called ?? 'lab'),
    domain: domain ?? null,
    management: { user, port, network: management },
    networks: movingIn(factsOf(facts, 'moving'), routersIn(known, facts), networks, known, remarks),
    hosts: known,
    services: {},
    files: {},
  }
  return { lab, disagreements, remarks }
}

/** To a lab a bridge without a port is one for guests alone; where it is more, it is a port. */
function isForGuests({ port, bridge, network, gateways }: Attachment, management: string): boolean {
  return port !== bridge || (gateways.length === 0 && network !== management)
}

/** Null where the host was named by a name. */
function reachedBy(way: Way | undefined): string | null {
  return readAddress(way?.addresses[0] ?? '')?.ip ?? null
}

/** Whatever anybody has for a gateway. */
function routersIn(hosts: Lab['hosts'], facts: readonly Fact[]): ReadonlySet<string> {
  const gateways = Object.values(hosts).flatMap(({ addresses }) =>
    Object.values(addresses).flatMap((attachment) => attachment.gateways),
  )
  return new Set([...gateways, ...factsOf(facts, 'router').map(({ address }) => address)])
}

function claimsOf<K extends string>(facts: readonly ({ at: Fact['at'] } & Readonly<Record<K, string>>)[], key: K) {
  return facts.map((fact) => ({ at: fact.at, value: fact[key] }))
}

function nodeOf(
  { name, platform }: RunningHost,
  id: number,
  attachments: readonly Attachment[],
  networks: Lab['networks'],
  reached: string | null,
): Host {
  const own = attachments.filter(({ host }) => host === name)
  const entries = own.map(({ network, port, bridge, addresses, gateways, byDhcp }) => {
    // Where the lab has another bridge there, or none, its own is where the host stands.
    const place = port === null || bridge === null || bridge === networks[network]?.bridge ? port : bridge
    const leased = byDhcp === undefined || addresses.length !== 1 ? {} : { byDhcp }
    const attachment = {
      network,
      addresses: addresses.flatMap(withPrefix),
      gateways,
      port: place,
      ...leased,
      line: null,
    }
    return [network, attachment] as const
  })
  const addresses = Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
  const isOwn =
    reached === null ||
    own.some((attachment) => attachment.addresses.flatMap(withPrefix).some(({ ip }) => ip === reached))
  const outside = isOwn ? {} : { reachedAt: reached }
  return { name, kind: 'node', title: name, platform, id, tags: [], ...outside, addresses, guest: null }
}

/** By name. Guests were not asked what they run: as the first node, like all of whom the lab says nothing. */
function withReleases(all: readonly Host[], nodes: readonly RunningHost[]): Lab['hosts'] {
  const asked = new Map(nodes.map(({ name, debian }) => [name, releaseIn(debian)]))
  const first = all.find(({ kind }) => kind === 'node')
  const usual = asked.get(first?.name ?? '')
  const said = all.map((host) => {
    const debian = asked.get(host.name) ?? usual
    return [host.name, debian === undefined ? host : { ...host, debian }] as const
  })
  return Object.fromEntries(said)
}

/** The cluster's numbers; free ones for nodes that are in none. */
function idsOf(
  nodes: readonly RunningHost[],
  attachments: readonly Attachment[],
  facts: readonly FactOf<'node'>[],
  disagreements: Disagreement[],
  remarks: Remark[],
): Readonly<Record<string, number>> {
  const names = nodes.map(({ name }) => name)
  const owners = new Map(
    attachments.flatMap(({ host, addresses }) => addresses.flatMap(withPrefix).map(({ ip }) => [ip, host])),
  )
  const meant = facts.map((fact) => {
    const known = fact.name.split('.')[0]?.toLowerCase() ?? ''
    const byAddress = (fact.addresses ?? []).flatMap((ip) => owners.get(ip) ?? [])[0]
    return { ...fact, host: byAddress ?? names.find((name) => name === known) }
  })
  const strangers = new Set<string>()
  for (const { name, at, host } of meant) {
    if (host !== undefined || strangers.has(name)) continue
    strangers.add(name)
    const message = `"${name}" is a node of the cluster and was not named, so the lab lacks it`
    remarks.push({ at, message })
  }
  const ids: Record<string, number> = {}
  for (const name of names) {
    const claims = meant.filter(({ host }) => host === name).map(({ at, id }) => ({ at, value: id }))
    const id = agreed(`the number of the node "${name}"`, claims, disagreements)
    if (id !== undefined && !Object.values(ids).includes(id)) ids[name] = id
  }
  for (const name of names) ids[name] ??= Math.max(0, ...Object.values(ids), ...facts.map(({ id }) => id)) + 1
  return ids
}

function labName(text: string): string {
  const name = text
    .toLowerCase()
    .replaceAll(/[^a-z0-9-]+/g, '-')
    .replace(/^[^a-z]+/, '')
  return name === '' ? 'lab' : name.slice(0, 32)
}

/** The physical network by whose addresses most hosts were reached; else the one with the way to the internet, or any. */
function managementIn(attachments: readonly Attachment[]): string {
  const hostsIn = (own: readonly Attachment[]) => new Set(own.map(({ host }) => host)).size
  const weight = (network: string) => {
    const own = attachments.filter((attachment) => attachment.network === network)
    return [
      hostsIn(own),
      own.filter(({ isReached }) => isReached === true).length,
      own.filter(({ gateways }) => gateways.length > 0).length,
    ]
  }
  const networks = [...new Set(attachments.map(({ network }) => network))].map((network) => ({
    network,
    weight: weight(network),
  }))
  const [first] = networks.toSorted(
    (a, b) => b.weight.map((value, index) => value - (a.weight[index] ?? 0)).find((by) => by !== 0) ?? 0,
  )
  return first?.network ?? ''
}
