import { refused } from '../../failure.ts'
import { omitNewGuestsFromGroup } from '../../rollout/probed-guest-groups.ts'
import { findGroupsAtRiskOnAnyNode, isProbedMemberInterrupted } from '../../hosts/groups/moved-members.ts'
import { listClusterGuests, type PveClusterGuestSummary } from '../../proxmox/guests.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { DeploymentRun } from '../../engine/run.ts'

/**
 * Repeats the planner's minimum check with the nodes that the probed guests are on now. Asks the cluster only if a step
 * interrupts the network of such a guest.
 */
export async function refuseOutageOfMovedGuests(
  run: Pick<DeploymentRun, 'commands' | 'acceptOutage' | 'without'>,
  { rollout, target }: Pick<RolloutState, 'rollout' | 'target'>,
): Promise<void> {
  let live: readonly PveClusterGuestSummary[] | undefined
  for (const step of rollout.waves.flat()) {
    for (const group of findGroupsAtRiskOnAnyNode(target, step.interrupts)) {
      const { id, members, minimum } = omitNewGuestsFromGroup(group, rollout.makes?.map(({ host }) => host) ?? [])
      const endpoint = members.find((member) => member.endpoint?.vmid !== undefined)?.endpoint
      const queriedNode = endpoint?.nodes.find((node) => !run.without.includes(node))
      if (queriedNode === undefined || members.length < minimum || run.acceptOutage.includes(id)) continue
      const { commands } = run
      const guests = (live ??= await listClusterGuests(commands, queriedNode))
      const down = members.flatMap((member) => {
        const node = guests.find(({ vmid }) => vmid === member.endpoint?.vmid)?.node ?? member.endpoint?.nodes[0] ?? ''
        const isLost = run.without.includes(node) || run.without.includes(member.host)
        return isLost || isProbedMemberInterrupted(member, node, step) ? [`${member.host} on ${node}`] : []
      })
      if (members.length - down.length >= minimum) continue
      throw refused('group-below-minimum', id, {
        what: `in step ${step.id}, ${id} would drop to ${members.length - down.length}, below its minimum of ${minimum}, without ${down.join(', ')}`,
        next: `migrate the guests back to their nodes, or add --accept-outage ${id}`,
      })
    }
  }
}
