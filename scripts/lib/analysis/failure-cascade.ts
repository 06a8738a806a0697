/** Works out what else goes down if a host fails, or a service that provides a network, such as a VPN daemon. */
import type { Id, Lab, GroupMember } from '../../../renderers/renderer.ts'
import { groupByKey } from '../../../renderers/shared/collections.ts'
import {
  indexIdsLostWithEachHost,
  extractHostFromMemberId,
  createOutagePropagationModel,
} from '../rollout/safety/interruption.ts'

/**
 * Returns everything that is down, given the failed hosts (a node takes its guests down) and the ids of other failed
 * components.
 */
export type CascadingFailureResolver = (failedHosts: readonly string[], failed: readonly Id[]) => ReadonlySet<Id>

/** `relocated` maps each guest that has failed over to its new node, on which it now depends. */
export function createCascadingFailureResolver(
  lab: Lab,
  members: readonly GroupMember[],
  relocated: ReadonlyMap<string, string> = new Map(),
): CascadingFailureResolver {
  const current = relocated.size === 0 ? members : members.map((member) => relocateMember(lab, member, relocated))
  const interruption = createOutagePropagationModel(current)
  const losses = indexIdsLostWithEachHost(current)
  const unmovedGuests = Object.values(lab.hosts).filter(({ name, guest }) => guest !== null && !relocated.has(name))
  const guestsByNode = groupByKey(unmovedGuests, ({ guest }) => guest?.node ?? '')
  return (failedHosts, failed) => {
    const hosts = [
      ...failedHosts,
      ...failedHosts.flatMap((node) => (guestsByNode.get(node) ?? []).map(({ name }) => name)),
    ]
    return interruption([...failed, ...hosts.flatMap((host) => [...(losses.get(host) ?? [])])])
  }
}

export function relocateMember(
  { hosts }: Lab,
  member: GroupMember,
  relocated: ReadonlyMap<string, string>,
): GroupMember {
  const to = relocated.get(member.host)
  const from = hosts[member.host]?.guest?.node
  if (to === undefined || from === undefined) return member
  const onNewNode = (id: Id) => (extractHostFromMemberId(id) === from ? `${id.slice(0, -from.length)}${to}` : id)
  return { ...member, needs: member.needs.map((alternatives) => alternatives.map(onNewNode)) }
}
