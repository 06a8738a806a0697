/** Selects the groups whose failure users would notice. */
import { networkAttachmentId, type Group, type Id, type Lab, type Renderer } from '../../../renderers/renderer.ts'
import { groupByKey } from '../../../renderers/shared/collections.ts'

/**
 * Returns the groups that users rely on:
 * - The given groups, with two exceptions. A pool that only supports other groups is left out, because its failure
 * shows in those groups. A pool with a minimum of 0 is left out, because each member serves only its own host.
 * - The pools that the services declare.
 * - A group for each remaining guest, whose workload is unknown to the lab. Guests with the same `work` value share one
 * group.
 */
export function userFacingAvailabilityGroups(
  lab: Lab,
  groups: Iterable<Group>,
  renderers: readonly Renderer[],
): readonly Group[] {
  const serviceGroups = [...groups].filter(({ kind, minimum, members }) => {
    const isCarrier = kind === 'pool' && members.every(({ provides }) => provides.length > 0)
    return !isCarrier && (minimum > 0 || members.length === 1)
  })
  const pools = renderers
    .filter(({ service }) => Object.hasOwn(lab.services, service))
    .flatMap((renderer) => Object.entries(renderer.pools?.(lab) ?? {}))
    .map(([id, names]) => workloadPool(lab, id, names))
  const all = [...serviceGroups, ...pools]
  const coveredHosts = new Set(all.flatMap(({ members }) => members.map(({ host }) => host)))
  const otherGuests = Object.values(lab.hosts).filter(({ name, guest }) => guest !== null && !coveredHosts.has(name))
  const byWorkload = groupByKey(otherGuests, ({ name, guest }) =>
    guest?.work === undefined ? `guest@${name}` : `guests.${guest.work}`,
  )
  const guestPools = [...byWorkload].map(([id, guests]) =>
    workloadPool(
      lab,
      id,
      guests.map(({ name }) => name),
    ),
  )
  return [...all, ...guestPools]
}

/**
 * A pool that needs one of `hosts`. A host counts as up while one of its networks is up. A host outside the lab always
 * counts as up.
 */
function workloadPool(lab: Lab, id: Id, hosts: readonly string[]): Group {
  const members = hosts.map((name) => {
    const host = Object.hasOwn(lab.hosts, name) ? lab.hosts[name] : undefined
    const attachments = Object.keys(host?.addresses ?? {}).map((network) => networkAttachmentId(network, name))
    const needs = host === undefined ? [] : [attachments]
    return { id: `${id.split('@')[0]}@${name}`, host: host?.name ?? '', votes: 1, needs, provides: [], up: [] }
  })
  return { id, kind: 'pool', minimum: 1, soakSeconds: 0, members, agree: [] }
}
