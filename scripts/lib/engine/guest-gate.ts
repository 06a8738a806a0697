/** Applies the gate of a step to an operation that interrupts a guest, such as a migration or a destruction. */
import type { Group, Id } from '../../../renderers/renderer.ts'
import { findStorageDependants, listStorageUsers } from '../bundle/guests/storage-dependants.ts'
import { listRenderedGroups } from '../bundle/list-groups.ts'
import { asFailure, nothingChangedMessage, refused, reworded } from '../failure.ts'
import { describeDownMembers, excuseMembers, findDownMembers } from '../hosts/groups/find-down-members.ts'
import type { HealthCheckSpec } from '../hosts/groups/group-health.ts'
import { rebuildDeployedState } from '../hosts/state/deployed-rendering.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { isGroupOutageAccepted } from '../rollout/groups.ts'
import { needsAllMembers } from '../rollout/safety/down-members.ts'
import { createHostDowntimeModel, type HostDowntimeImpact } from '../rollout/safety/host-downtime.ts'
import { listLeftOutHosts } from './left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from './run.ts'
import { omitAbsentGroupMembers } from './step/group-specs.ts'
import { assertStepSafeToStart } from './step/quorum-gate.ts'

export interface GuestInterruption {
  readonly guest: string
  /** Completes "it is not safe to", as in "shut down wiki". */
  readonly action: string
  /** What goes down with the guest, if only the hosts that the run leaves out are down already. */
  readonly impact: HostDowntimeImpact
  /** The groups of `impact`, with the probes that apply now. */
  readonly groups: readonly Group[]
}

interface InterruptedGuest extends Pick<GuestInterruption, 'guest' | 'action'> {
  readonly node: string
  /** Whether the guests that use its storage are interrupted too. */
  readonly affectsDependants: boolean
}

/** Goes by the groups that the hosts have, not by those of the commit. Pure. */
export function describeGuestInterruption(
  run: DeploymentRun,
  facts: LabFacts,
  { guest, action, node, affectsDependants }: InterruptedGuest,
): GuestInterruption {
  const { target } = run
  const guestOrder = affectsDependants ? listStorageUsers(target) : []
  const deployed = listRenderedGroups({ ...rebuildDeployedState(target.lab, facts.values()), guestOrder })

  const impact = createHostDowntimeModel(deployed, { [guest]: node }, listLeftOutHosts(run))(guest)
  const groups = deployed.filter(({ id }) => impact.groups.some(({ group }) => group === id))
  return { guest, action, impact, groups }
}

/** Does the planner's part: refuses what the groups could not spare even if all their members were healthy. Pure. */
export function refuseOutage(run: DeploymentRun, interruption: GuestInterruption): void {
  const { acceptOutage } = run
  const { guest, action, impact, groups } = interruption
  const belowMinimum = impact.groups
    .filter(
      ({ group, during, needs, external }) => during < needs && !isGroupOutageAccepted(acceptOutage, group, external),
    )
    .map(({ group }) => group)
  if (belowMinimum.length === 0) return

  const members = groups.filter(({ id }) => belowMinimum.includes(id)).flatMap((group) => group.members)
  const leftOut = listLeftOutHosts(run)
  const absent = leftOut.filter((name) => members.some(({ host }) => host === name)).join(', ')
  const accept = `to accept the outage, add --accept-outage ${belowMinimum.join(' ')}`
  throw refused('group-below-minimum', guest, {
    what: `it is not safe to ${action}: that would take ${belowMinimum.join(', ')} below its minimum${absent && `, without ${absent}`}`,
    next: absent === '' ? accept : `bring ${absent} back online, and deploy again; or, ${accept}`,
  })
}

/**
 * Probes the groups now, and throws a FailureError if they cannot spare the guest. Returns what must be healthy once the
 * guest is back: the groups without the members that are down already.
 */
export async function assertGuestSafeToInterrupt(
  run: DeploymentRun,
  interruption: GuestInterruption,
): Promise<readonly Group[]> {
  const { acceptOutage } = run
  const { action, impact } = interruption
  const lost = new Set(listLeftOutHosts(run))
  const gated = interruption.groups.filter(({ id, external }) => !isGroupOutageAccepted(acceptOutage, id, external))
  const gateHealthChecks = await excuseDownMembers(run, interruption.guest, gated)

  const groups = impact.groups.flatMap((margin) => {
    const kind = gated.find(({ id }) => id === margin.group)?.kind
    return kind === undefined ? [] : [{ ...margin, kind }]
  })
  const step = { interrupts: impact.interrupts, groups, missing: [] }
  const down = await assertStepSafeToStart(run, {
    step,
    action,
    gateHealthChecks,
    lost,
    acceptOutage,
    nodes: [],
  }).catch((error: unknown) => {
    throw reworded(asFailure(error), { now: nothingChangedMessage })
  })
  return gateHealthChecks.flatMap((spec) => omitMembers(spec, down))
}

/** As in a step, members that are already down block only if a group cannot spare the guest's healthy member. */
async function excuseDownMembers(
  run: DeploymentRun,
  guest: string,
  groups: readonly Group[],
): Promise<readonly HealthCheckSpec[]> {
  const lost = new Set(listLeftOutHosts(run))
  const specs = groups.map((group) => describeCheck(group, lost))
  if (findStorageDependants(run.target, [guest]).length > 0) return specs

  const pools = specs.filter(({ group }) => !needsAllMembers(group, run.target))
  const down = await findDownMembers(run.session, pools, lost)
  reportWarningsOnce(run, describeDownMembers(down))
  return specs.map((spec) => excuseMembers(spec, down))
}

/** A member that is not probed may be the active one. */
function describeCheck(group: Group, lost: ReadonlySet<string>): HealthCheckSpec {
  const isComplete = group.members.every(({ host }) => !lost.has(host))
  const agree = group.agree.filter(({ across }) => isComplete || across === 'same')
  const spec = { group: { ...group, agree }, members: group.members }
  return omitAbsentGroupMembers(spec, { missing: [], removedMembers: [], lost })
}

function omitMembers({ group, members }: HealthCheckSpec, down: readonly Id[]): readonly Group[] {
  const remaining = members.filter(({ id }) => !down.includes(id))
  return remaining.length === 0 ? [] : [{ ...group, members: remaining }]
}
