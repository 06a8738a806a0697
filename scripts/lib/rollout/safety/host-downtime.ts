/**
 * Works out what is interrupted while a whole host is down, and in which order to take hosts down. Uses the same
 * dependency model as rollout steps.
 */
import type { Group, Id, GroupMember, PerHost } from '../../../../renderers/renderer.ts'
import type { RenderedGroup } from '../../bundle/list-groups.ts'
import { labelExternalGroup, hasSingleMaster } from '../groups.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import type { GroupFailureMargin } from '../rollout.ts'
import { extractHostFromMemberId, indexIdsLostWithEachHost, createOutagePropagationModel } from './interruption.ts'

export interface HostDowntimeImpact {
  /** Sorted. */
  readonly interrupts: readonly Id[]
  /**
   * Every group that loses a member that is still up, or one of its paths. Counted in votes for a quorum and in members for a
   * pool.
   */
  readonly groups: readonly Omit<GroupFailureMargin, 'kind' | 'margin'>[]
}

/**
 * `nodes` maps each guest to its current node, and `lost` lists hosts that are already down. A node's guests count as
 * down with it, because even those that migrate may have to restart. So do the guests that use a storage which one
 * of these hosts serves.
 */
export function createHostDowntimeModel(
  groups: readonly RenderedGroup[],
  nodes: PerHost<string>,
  lost: readonly string[],
): (host: string) => HostDowntimeImpact {
  const members = groups.flatMap((group) =>
    group.members.map((member) => (group.id === `guest@${member.host}` ? relocateMember(member, nodes) : member)),
  )
  const [interruption, losses] = [createOutagePropagationModel(members), indexIdsLostWithEachHost(members)]
  const clients = groups.filter(({ storageServers }) => storageServers !== undefined)
  const hostIds = (host: string) => {
    const hosts = new Set([host, ...Object.keys(nodes).filter((guest) => nodes[guest] === host)])
    for (const server of hosts)
      for (const { id, storageServers = [] } of clients)
        if (storageServers.includes(server)) hosts.add(extractHostFromMemberId(id))
    return [...hosts].flatMap((name) => [...(losses.get(name) ?? [])])
  }
  const alreadyDown = interruption(lost.flatMap(hostIds))
  return (host) => {
    const [down, touched] = [interruption([...alreadyDown, ...hostIds(host)]), interruption(hostIds(host), 'degraded')]
    return {
      interrupts: [...down].filter((id) => !alreadyDown.has(id)).toSorted(),
      groups: groups
        .filter((group) => group.members.some(({ id }) => touched.has(id) && !alreadyDown.has(id)))
        .map((group) => ({
          group: group.id,
          before: remainingWeight(group, alreadyDown),
          during: remainingWeight(group, down),
          needs: group.minimum,
          ...labelExternalGroup(group),
        })),
    }
  }
}

/** Sorts standbys before masters, by each host's position in the groups that have a master. */
export function sortStandbyHostsFirst(hosts: readonly string[], groups: readonly Group[]): readonly string[] {
  const withMaster = groups.filter(hasSingleMaster)
  const rank = (host: string) =>
    Math.max(0, ...withMaster.map(({ members }) => members.findIndex((member) => member.host === host)))
  return hosts.toSorted((a, b) => rank(a) - rank(b))
}

function relocateMember(member: GroupMember, nodes: PerHost<string>): GroupMember {
  const relocate = (id: Id) => `${id.slice(0, id.indexOf('@'))}@${nodes[member.host] ?? ''}`
  return { ...member, needs: member.needs.map((alternatives) => alternatives.map(relocate)) }
}

function remainingWeight({ kind, members }: Group, down: ReadonlySet<Id>): number {
  return sumBy(members, ({ id, votes }) => (down.has(id) ? 0 : kind === 'quorum' ? votes : 1))
}
