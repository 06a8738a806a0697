/** Refuses the outages that only the hosts can reveal, unless --accept-outage names them. */
import { listServicePartRisks } from '../../bundle/risks.ts'
import { failed, refused } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { describeProbeFailure, type CommandResult } from '../../hosts/probe-failure.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import { createCommandFilter } from '../../hosts/state/undeployed-commands.ts'
import { isLeftOut } from '../../engine/left-out.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { chooseMinimumDuringChange, collectAvailabilityGroups, omitNewGuestsFromGroup } from '../../rollout/groups.ts'
import { findGroupsAtRiskOnAnyNode, isProbedMemberInterrupted } from '../../hosts/groups/moved-members.ts'
import { listClusterGuests, type GuestSummary } from '../../proxmox/guests.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { HostComparison } from '../compare-with-hosts.ts'
import { listGuestStates } from '../../hosts/state/guest-state.ts'
import type { PartRisk } from '../../../../renderers/renderer.ts'

/** Refuses a risk that the lab introduces for the first time, if its probe shows that a host is not ready for it. */
export async function refuseUnacceptedOutageRisks(run: DeploymentRun, comparison: HostComparison): Promise<void> {
  const { session, acceptOutage } = run
  const { deployed, target } = comparison
  const accepted = new Set([...acceptOutage, ...listServicePartRisks(deployed).map(({ id }) => id)])
  const newRisks = listServicePartRisks(target)
    .filter(({ id, host }) => !accepted.has(id) && !isLeftOut(run, host))
    .filter((risk) => !isRiskOfReturningGuest(risk, comparison, run.clock.now()))
  const mayRun = await createCommandFilter(run, comparison.facts)
  await mapConcurrently(newRisks, async ({ id, host, part, what, unless }) => {
    if (!mayRun(host, part, unless.run)) return
    const [answer] = await runBatchedCommands(host, session, [unless.run])
    const why = describeProbeFailure(unless, answer as CommandResult, 'the check')
    if (why === null) return
    throw failed('risk-not-accepted', host, {
      what: `${what}; on ${host}, quorate ${why}`,
      now: 'no step was started',
      next: `deploy this once ${unless.title}, or accept the risk with --accept-outage ${id}`,
    })
  })
}

const dayMs = 24 * 3_600_000

/**
 * The destruction of the last HA guest turns HA off. The lab need not accept such a risk again when that guest comes back,
 * with its old VMID or a new one, until the probe can judge the time since. Pure.
 */
export function isRiskOfReturningGuest(
  { id, periodDays = 0 }: PartRisk,
  { facts, target }: Pick<HostComparison, 'facts' | 'target'>,
  now: number,
): boolean {
  return listGuestStates(facts).some(({ destruction }) => {
    if (destruction === undefined) return false
    const { name, at, risks = [] } = destruction.record
    return risks.includes(id) && Object.hasOwn(target.hosts, name) && now - Date.parse(at) < periodDays * dayMs
  })
}

/**
 * Repeats the planner's minimum check with the nodes that the probed guests are on now. Asks the cluster only if a step
 * interrupts the network of such a guest.
 */
export async function refuseOutageOfMovedGuests(run: DeploymentRun, state: RolloutState): Promise<void> {
  const { rollout, target } = state
  const deployed = collectAvailabilityGroups({ ...target, hosts: state.before })
  const unrepaired = new Set(state.downMembers)
  let live: readonly GuestSummary[] | undefined
  for (const step of rollout.waves.flat()) {
    for (const group of findGroupsAtRiskOnAnyNode(target, step.interrupts)) {
      const { id, members } = omitNewGuestsFromGroup(group, rollout.makes?.map(({ host }) => host) ?? [])
      const minimum = chooseMinimumDuringChange(group, deployed.get(id))
      const endpoint = members.find((member) => member.endpoint?.vmid !== undefined)?.endpoint
      const queriedNode = endpoint?.nodes.find((node) => !isLeftOut(run, node))
      if (queriedNode === undefined || members.length < minimum || run.acceptOutage.includes(id)) continue
      const guests = (live ??= await listClusterGuests(run.commands, queriedNode))
      const healthy = members.filter((member) => !unrepaired.has(member.id))
      const down = healthy.flatMap((member) => {
        const node = guests.find(({ vmid }) => vmid === member.endpoint?.vmid)?.node ?? member.endpoint?.nodes[0] ?? ''
        const isLost = isLeftOut(run, node) || isLeftOut(run, member.host)
        return isLost || isProbedMemberInterrupted(member, node, step) ? [`${member.host} on ${node}`] : []
      })
      if (down.length === 0 || healthy.length - down.length >= minimum) continue
      const failing = members.filter((member) => unrepaired.has(member.id)).map(({ host }) => host)
      const remedy = failing.length > 0 ? `repair ${failing.join(', ')}` : 'migrate the guests back to their nodes'
      throw refused('group-below-minimum', id, {
        what: `in step ${step.id}, ${id} would drop to ${healthy.length - down.length}, below its minimum of ${minimum}, without ${[...failing, ...down].join(', ')}`,
        next: `${remedy}, or add --accept-outage ${id}`,
      })
    }
    for (const id of step.repairs ?? []) unrepaired.delete(id)
  }
}
