/** Handles the guests that a rollout adds. A deployment creates each one before its first step. */
import type { Id, GuestCreationPlan, PerHost } from '../../../../renderers/renderer.ts'
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { interfacesMemberId } from '../../../../renderers/shared/network/option-bridges.ts'
import type { FileChange } from '../../bundle/compare.ts'
import { isBridgeAdded } from '../../bundle/guests/guest-bridges.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { listBindMountProviders, listFolderProviders, type PartOnHost } from '../ordering/folder-providers.ts'
import type { HostWrite } from '../rollout.ts'
import { findServicePartOnHost, partMemberIds, type PlannerModel } from '../planner-model.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import { unique, filterValues, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import type { DraftStep } from './draft.ts'

/**
 * Returns the guests to which nothing has been deployed yet, by name. Such a guest may already exist, which only a
 * query to the cluster can show.
 */
export function findNewGuests(before: LabRendering, { guests = {} }: LabRendering): PerHost<GuestCreationPlan> {
  return filterValues(guests, ({ existing }, name) => existing !== true && !Object.hasOwn(before.hosts, name))
}

/**
 * Whether a change adds the Proxmox VE configuration file of a guest in `guests`. That file is created with the guest.
 */
export function isNewGuestConfig({ path, kind }: FileChange, guests: PerHost<GuestCreationPlan>): boolean {
  const vmid = parseGuestConfigPath(path)?.vmid
  return kind === 'new' && Object.values(guests).some((guest) => guest.vmid === vmid)
}

/**
 * Returns a function that lists the `guests` that must exist before the given writes. A guest must exist before a write
 * to the guest itself, or to a file that refers to it. So must the guests that it needs.
 */
export function createNeededGuestLookup(
  guests: PerHost<GuestCreationPlan>,
): (writes: readonly HostWrite[]) => readonly string[] {
  const guestsByFile = new Map<string, string[]>()
  for (const [name, { namedIn = [] }] of Object.entries(guests))
    for (const file of namedIn) guestsByFile.set(file, [...(guestsByFile.get(file) ?? []), name])
  const isGuest = (name: string) => Object.hasOwn(guests, name)
  const addDependencies = (names: readonly string[]) =>
    unique(names.flatMap((name) => [...(guests[name]?.after ?? []), name])).filter(isGuest)
  return (writes) => {
    const written = writes.map(({ host }) => host).filter(isGuest)
    if (guestsByFile.size === 0) return addDependencies(written)
    const others = writes.flatMap(({ changes }) => changes.flatMap(({ path }) => guestsByFile.get(path) ?? []))
    return addDependencies([...written, ...others])
  }
}

/**
 * Returns a function that lists the prerequisites for creating a step's new guests: their attachments to the node's
 * networks, their router and DHCP servers, and their other dependencies. A step that creates or changes a guest also
 * needs the new bridges of its node, and one that restarts a guest needs its DHCP servers. Any step needs the parts that
 * create the folders which it uses.
 */
export function createNewGuestPrerequisiteLookup(model: PlannerModel): (draft: DraftStep) => ReadonlySet<Id> {
  const renderings = { before: model.before.rendering, after: model.after.rendering }
  const newGuests = findNewGuests(renderings.before, renderings.after)
  const newBridges = mapNewBridges(model)
  const prerequisites = mapGuestPrerequisites(model, newGuests)
  const requiredGuests = createNeededGuestLookup(newGuests)
  return (draft) => {
    const { writes } = draft
    const own = [...listLeasePrerequisites(model, draft), ...toIds(model, listFolderProviders(renderings, draft))]
    const changed = newBridges.size === 0 ? [] : writes.flatMap(({ changes }) => changes)
    const [first = none, ...more] = [
      ...requiredGuests(writes).flatMap((guest) => prerequisites.get(guest) ?? []),
      ...(own.length === 0 ? [] : [new Set(own)]),
      ...changed.flatMap(({ path }) => newBridges.get(parseGuestConfigPath(path)?.node ?? '') ?? []),
    ]
    return more.length === 0 ? first : new Set([first, ...more].flatMap((ids) => [...ids]))
  }
}

const none: ReadonlySet<Id> = new Set()

/** What must be deployed before each of the `guests` is created. */
export function mapGuestPrerequisites(
  model: PlannerModel,
  guests: PerHost<GuestCreationPlan>,
): ReadonlyMap<string, ReadonlySet<Id>> {
  const { before, after } = model
  const newBridges = mapNewBridges(model)
  const routing = listNewRoutingParts(model, Object.keys(guests))
  const renderings = { before: before.rendering, after: after.rendering }
  return new Map(
    Object.entries(guests).map(([name, { needs, node, dhcpNetworks = [] }]) => {
      const attachments = after.groups.get(`guest@${name}`)?.members.map(({ id }) => id) ?? []
      const dhcp = dhcpNetworks.flatMap((network) => listDhcpServers(model, network, name))
      const onNode = [...(newBridges.get(node) ?? []), ...toIds(model, listBindMountProviders(renderings, name))]
      return [name, new Set([...attachments, ...needs, ...onNode, ...routing, ...dhcp])] as const
    }),
  )
}

/** Maps each node that gets a new bridge to the member that provides it. */
function mapNewBridges({ before, after }: PlannerModel): ReadonlyMap<string, ReadonlySet<Id>> {
  const added = (after.rendering.guestBridges ?? []).filter((bridge) =>
    isBridgeAdded(before.rendering.hosts, after.rendering.hosts, bridge),
  )
  return new Map(added.map(({ node }) => [node, new Set([interfacesMemberId(node)])]))
}

function toIds(model: PlannerModel, parts: readonly PartOnHost[]): readonly Id[] {
  return parts.flatMap(({ host, part }) => unlessEmpty(partMemberIds(model, host, part)) ?? partId(host, part))
}

/** The prerequisites that a step can fulfil. A part that defines no group member has an ID of its own. */
export function listFulfilledIds({ ownMembers, part, writes }: DraftStep): readonly Id[] {
  return ownMembers.length > 0 ? ownMembers : writes.map(({ host }) => partId(host, part))
}

const partId = (host: string, part: string): Id => `part:${part}@${host}`

/**
 * A new guest downloads its packages at once, and a node may be its router. That takes forwarding, and a virtual IP and
 * masquerading, which any service in the routers' layer may provide. Parts that depend on a new guest are left out.
 */
function listNewRoutingParts(model: PlannerModel, newGuests: readonly string[]): readonly Id[] {
  if (newGuests.length === 0) return []
  const nodes = Object.values(model.after.rendering.hosts).filter(({ kind }) => kind === 'node')
  const ids = nodes.flatMap(({ host, parts }) =>
    parts
      .filter(({ layer, files }) => layer === layers.infrastructure || files.some(maySetForwarding))
      .filter(({ id }) => findServicePartOnHost(model.before.rendering, host, id) === undefined)
      .flatMap(({ id }) => unlessEmpty(partMemberIds(model, host, id)) ?? partId(host, id)),
  )
  if (ids.length === 0) return []
  const ofGuests = model.members.filter(({ host }) => newGuests.includes(host)).map(({ id }) => id)
  const dependants = model.interruption(ofGuests, 'degraded')
  return ids.filter((id) => !dependants.has(id))
}

const maySetForwarding = ({ path }: { readonly path: string }) => path.startsWith('/etc/sysctl.')

/** A guest asks for a lease when it restarts. In a renumbered network, its node needs a new address to reach it. */
export function listLeasePrerequisites(model: PlannerModel, { part, restarts, readdresses }: DraftStep): readonly Id[] {
  return restarts.flatMap(({ guest, renewsLease }) => {
    const { dhcpNetworks = [], node = '' } = model.after.rendering.guests?.[guest] ?? {}
    // In a rollback, only the part has the networks that the guest returns to.
    const { nics = {} } = findServicePartOnHost(model.after.rendering, node, part)?.dhcpClient ?? {}
    const servers = unique([...dhcpNetworks, ...Object.keys(nics)]).flatMap((network) =>
      listDhcpServers(model, network, guest),
    )
    return renewsLease === true && readdresses.length > 0 ? [...servers, interfacesMemberId(node)] : servers
  })
}

/** A server needs a guest's reservation before the guest's first request, or it leases another address to it. */
function listDhcpServers({ after }: PlannerModel, network: string, guest: string): readonly Id[] {
  return [...after.groups.values()]
    .filter(({ offers = [] }) => offers.some((offer) => offer.kind === 'leases' && offer.network === network))
    .filter(({ members }) => members.every(({ host }) => host !== guest))
    .flatMap(({ members }) => members.map(({ id }) => id))
}
