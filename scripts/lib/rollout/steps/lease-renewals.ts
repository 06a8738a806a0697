/**
 * A guest whose DHCP reservation changes has to ask for a new lease. None of its settings need differ, so the planner
 * adds a step for its configuration, which restarts it.
 */
import { setDifference, type HostEffect, type Renderer } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { isSamePathIgnoringGuestNode } from '../../../../renderers/shared/guests/config-path.ts'
import type { DhcpNic, DhcpServer } from '../../../../renderers/shared/model/dhcp.ts'
import { sha256OfCanonicalJson } from '../../bundle/canonical.ts'
import type { FileChange } from '../../bundle/compare.ts'
import type { HostBundles, PartManifest } from '../../bundle/rendering.ts'
import type { PartChange } from './host-changes.ts'

export interface LeaseRenewal {
  readonly guest: string
  /** Gives the guest a step if its configuration has no other change. */
  readonly change: FileChange
  readonly restart: HostEffect
  readonly gains: readonly string[]
  readonly loses: readonly string[]
}

/** Takes the DHCP servers and nodes in `lost` to be down. */
export function findLeaseRenewals(
  before: HostBundles,
  after: HostBundles,
  renderers: readonly Renderer[],
  lost: readonly string[] = [],
): readonly LeaseRenewal[] {
  const clients = listNodeParts(after).filter(({ node, part }) => part.dhcpClient !== undefined && !lost.includes(node))
  if (clients.length === 0) return []

  const oldParts = new Map(listNodeParts(before).map(({ part }) => [part.id, part]))
  const oldServers = listServers(before, renderers).filter(({ host }) => !lost.includes(host))
  const servers = listServers(after, renderers)
  const renewals: LeaseRenewal[] = []

  for (const { node, part } of clients) {
    const oldPart = oldParts.get(part.id)
    if (oldPart === undefined || !isSamePathIgnoringGuestNode(oldPart.files[0]!.path, part.files[0]!.path)) continue

    const { nics, renewal: restart } = part.dhcpClient!
    const guest = restart.restarts!.guest
    const changed = Object.entries(nics).flatMap(([network, nic]) => {
      const isInNetwork = (server: DhcpServer) => server.network === network
      const own = servers.filter(isInNetwork)
      // With --only or --without, the restart is left to the run that changes a server.
      if (own.length > 0 && !own.some((server) => !lost.includes(server.host) && hasReservation(server, nic))) return []

      const recorded = oldPart.dhcpClient?.nics[network]
      const old =
        findOtherRecord(nic, recorded, own.length > 0) ??
        findOtherReservation(guest, nic, own.length > 0 ? oldServers.filter(isInNetwork) : []) ??
        (recorded === undefined ? findOtherSshAddress(nic, before[guest], after[guest]) : undefined)
      return old === undefined ? [] : [{ old: old.address ?? [], next: nic.address ?? [] }]
    })
    if (changed.length === 0) continue

    const old = changed.flatMap((addresses) => addresses.old)
    const next = changed.flatMap((addresses) => addresses.next)
    const change = buildChange(node, part)
    renewals.push({ guest, change, restart, gains: setDifference(next, old), loses: setDifference(old, next) })
  }
  return renewals
}

function listNodeParts(hosts: HostBundles): readonly { readonly node: string; readonly part: PartManifest }[] {
  const nodes = Object.values(hosts).filter(({ kind }) => kind === 'node')
  return nodes.flatMap(({ host, parts }) =>
    parts.filter(({ files }) => files.length > 0).map((part) => ({ node: host, part })),
  )
}

function listServers(hosts: HostBundles, renderers: readonly Renderer[]) {
  const servers: (DhcpServer & { readonly host: string })[] = []
  for (const renderer of renderers.filter(({ dhcpServer }) => dhcpServer !== undefined)) {
    for (const { host, services } of Object.values(hosts)) {
      const stored = services[renderer.service]
      const server = stored?.version === renderer.version ? renderer.dhcpServer!(stored.settings) : null
      if (server !== null) servers.push({ ...server, host })
    }
  }
  return servers
}

function hasReservation({ reservations }: DhcpServer, { address, mac }: DhcpNic): boolean {
  return reservations.some((each) => each.ip === address && each.mac === (mac ?? each.mac))
}

/** Without a server in the lab, an address that is only written down or dropped is no change. */
function findOtherRecord(nic: DhcpNic, recorded: DhcpNic | undefined, hasServer: boolean): DhcpNic | undefined {
  if (recorded === undefined || nic.address === undefined) return undefined
  if (recorded.address === undefined) return hasServer ? recorded : undefined

  const hasOtherMac = hasServer && nic.mac !== undefined && nic.mac !== (recorded.mac ?? nic.mac)
  return recorded.address !== nic.address || hasOtherMac ? recorded : undefined
}

/** The node has no record from an older release, and the old one if a run was killed during the restart. */
function findOtherReservation(guest: string, nic: DhcpNic, servers: readonly DhcpServer[]): DhcpNic | undefined {
  if (servers.length === 0 || servers.some((server) => hasReservation(server, nic))) return undefined

  const old = servers[0]!.reservations.find(({ name, mac }) => name === guest || mac === nic.mac)
  return old === undefined ? {} : { address: old.ip }
}

/** The guest's own manifest still has its old address if the server has changed before the node had any record. */
function findOtherSshAddress(
  nic: DhcpNic,
  before?: HostBundles[string],
  after?: HostBundles[string],
): DhcpNic | undefined {
  if (before === undefined || after === undefined || before.parts.length === 0) return undefined

  const [address] = setDifference(before.way.addresses, after.way.addresses)
  const isNew = setDifference(after.way.addresses, before.way.addresses).includes(nic.address ?? '')
  return isNew && address !== undefined ? { address } : undefined
}

/** The new hash covers the reservations, so that a corrected one is not taken for the repetition of a failed step. */
function buildChange(host: string, { id: part, service, files, dhcpClient }: PartManifest): FileChange {
  const { path, content, renderHash: before } = files[0]!
  const after = sha256OfCanonicalJson([before, dhcpClient!.nics])
  return { host, path, service, part, kind: 'changed', before, after, contentBefore: content, contentAfter: content }
}

export function addRenewalChanges(
  changes: readonly FileChange[],
  renewals: readonly LeaseRenewal[],
): readonly FileChange[] {
  if (renewals.length === 0) return changes

  const changedParts = new Set(changes.map(({ part }) => part))
  return [...changes, ...renewals.map(({ change }) => change).filter(({ part }) => !changedParts.has(part))]
}

/** Merges the renewal with the effects of the guest's other changes, so that the guest restarts once. */
export function addRenewalEffect(hostChange: PartChange, renewal: LeaseRenewal | undefined): PartChange {
  if (renewal?.change.host !== hostChange.host) return hostChange

  const { guest, restart, change } = renewal
  const others = hostChange.changes.includes(change) ? [] : hostChange.effects
  const all = [...others, restart].flatMap((effect) => effect.restarts ?? [])
  const restarts = {
    ...restart.restarts!,
    brings: unique(all.map(({ brings }) => brings)).join(', '),
    renewsLease: true as const,
    ...(all.some(({ isRequired }) => isRequired === true) && { isRequired: true as const }),
  }

  // An address may change from static to reserved.
  const moves = [renewal, ...others.flatMap((effect) => effect.readdresses ?? [])]
  const gained = moves.flatMap(({ gains }) => gains)
  const lost = moves.flatMap(({ loses }) => loses)
  const readdresses = { guest, gains: setDifference(gained, lost), loses: setDifference(lost, gained) }
  const isReaddressed = readdresses.gains.length + readdresses.loses.length > 0
  return { ...hostChange, effects: [{ ...restart, restarts, ...(isReaddressed && { readdresses }) }] }
}
