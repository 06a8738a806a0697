/** Applies the gate of a step to an operation that interrupts a guest, such as a migration or a destruction. */
import type { Group, GroupMember, Id, PerHost } from '../../../renderers/renderer.ts'
import { findStorageDependants, listStorageUsers } from '../bundle/guests/storage-dependants.ts'
import { listRenderedGroups } from '../bundle/list-groups.ts'
import type { HostConfigBundle } from '../bundle/rendering.ts'
import { asFailure, nothingChangedMessage, refused, reworded } from '../failure.ts'
import {
  describeDownMembers,
  excuseMembers,
  findDownMembers,
  type DownMembers,
} from '../hosts/groups/find-down-members.ts'
import type { HealthCheckSpec } from '../hosts/groups/group-health.ts'
import { rebuildDeployedState } from '../hosts/state/deployed-rendering.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { applyMinimumsDuringChange, isGroupOutageAccepted } from '../rollout/groups.ts'
import { canSpareGuestAfterSteps } from '../rollout/relocation-refusals.ts'
import type { Step } from '../rollout/rollout.ts'
import { needsAllMembers } from '../rollout/safety/down-members.ts'
import { createHostDowntimeModel, type HostDowntimeImpact } from '../rollout/safety/host-downtime.ts'
import { listLeftOutHosts } from './left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from './run.ts'
import { omitAbsentGroupMembers } from './step/group-specs.ts'
import { assertStepSafeToStart, findOutageBesideDownMembers, type GateRequest } from './step/quorum-gate.ts'

export interface GuestInterruption {
  readonly guest: string
  /** Completes "it is not safe to", as in "shut down wiki". */
  readonly action: string
  /** What goes down with the guest, if only the hosts that the run leaves out are down already. */
  readonly impact: HostDowntimeImpact
  /** The groups of `impact`, with the probes that apply now. */
  readonly groups: readonly Group[]
  /** Set if steps have been confirmed since the hosts were inspected. */
  readonly followsSteps?: boolean
}

interface InterruptedGuest extends Pick<GuestInterruption, 'guest' | 'action'> {
  readonly node: string
  /** Whether the guests that use its storage are interrupted too. */
  readonly affectsDependants: boolean
  /** The hosts' bundles after the steps that have run. They may have other groups, and other probes. */
  readonly reached?: PerHost<HostConfigBundle> | undefined
}

/** Goes by the groups that the hosts have, not by those of the commit. Pure. */
export function describeGuestInterruption(
  run: DeploymentRun,
  facts: LabFacts,
  { guest, action, node, affectsDependants, reached }: InterruptedGuest,
): GuestInterruption {
  const { target } = run
  const guestOrder = affectsDependants ? listStorageUsers(target) : []
  const inspected = { ...rebuildDeployedState(target.lab, facts.values()), guestOrder }
  // New guests may not exist yet.
  const existing = [...facts.values()].filter(({ isUncreated }) => isUncreated !== true)
  const hosts = Object.fromEntries(existing.flatMap(({ host }) => (reached?.[host] ? [[host, reached[host]]] : [])))
  const [current, other] = reached === undefined ? [inspected, target] : [{ ...inspected, hosts }, inspected]
  const deployed = applyMinimumsDuringChange(listRenderedGroups(current), listRenderedGroups(other))

  const impact = createHostDowntimeModel(deployed, { [guest]: node }, listLeftOutHosts(run))(guest)
  const groups = deployed.filter(({ id }) => impact.groups.some(({ group }) => group === id))
  return { guest, action, impact, groups, followsSteps: reached !== undefined }
}

/** Whether the groups cannot spare the guest as they are, but can once the steps have changed them. Pure. */
export function mustWaitForNewGroups(run: DeploymentRun, interruption: GuestInterruption, node: string): boolean {
  const { guest, groups: old } = interruption
  const groups = listGroupsBelowMinimum(run, interruption)
  if (groups.length === 0) return false

  const restart = { guest, groups, nodes: { [guest]: node }, lost: listLeftOutHosts(run) }
  return canSpareGuestAfterSteps({ old, next: listRenderedGroups(run.target) }, restart)
}

function listGroupsBelowMinimum({ acceptOutage }: DeploymentRun, { impact }: GuestInterruption): readonly Id[] {
  return impact.groups
    .filter(
      ({ group, during, needs, external }) => during < needs && !isGroupOutageAccepted(acceptOutage, group, external),
    )
    .map(({ group }) => group)
}

/** Does the planner's part: refuses what the groups could not spare even if all their members were healthy. Pure. */
export function refuseOutage(run: DeploymentRun, interruption: GuestInterruption): void {
  const { guest, action, groups } = interruption
  const belowMinimum = listGroupsBelowMinimum(run, interruption)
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
 * Whether the guest has the last healthy member of a group, so that the operation has to follow the `steps`, which may
 * repair the others. Throws a FailureError if there are none. It runs only deployed probes.
 */
export async function mustWaitForRepairs(
  run: DeploymentRun,
  facts: LabFacts,
  interruption: GuestInterruption,
  steps: readonly Step[],
): Promise<boolean> {
  const groups = interruption.groups.map((group) => ({ ...group, members: listOwnDefinitions(facts, group) }))
  const { request, down } = await buildGateRequest(run, { ...interruption, groups })
  const outage = findOutageBesideDownMembers(request, down)
  if (outage === null) return false
  if (steps.length === 0) throw reworded(outage, { now: nothingChangedMessage })

  const repaired = steps.flatMap(({ repairs = [] }) => repairs)
  const remaining = findOutageBesideDownMembers(request, new Map([...down].filter(([id]) => !repaired.includes(id))))
  if (remaining !== null && !run.apply) {
    const { what, next } = remaining.failure
    reportWarningsOnce(run, [`--apply would stop after the steps unless they repair this, because ${what}; ${next}`])
  }
  return true
}

/** One host's manifest must not choose what other hosts run. A host that is left out has no manifest. */
function listOwnDefinitions(facts: LabFacts, { id, members }: Group): readonly GroupMember[] {
  return members.flatMap((member) => {
    if (member.endpoint !== undefined) return [member]
    const own = facts.get(member.host)?.manifest?.groups.find((group) => group.id === id)
    return own?.members.filter((each) => each.id === member.id && each.host === member.host) ?? []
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
  const { request } = await buildGateRequest(run, interruption)
  const down = await assertStepSafeToStart(run, request).catch((error: unknown) => {
    throw reworded(asFailure(error), { now: nothingChangedMessage })
  })
  return request.gateHealthChecks.flatMap((spec) => omitMembers(spec, down))
}

/** As in a step, members that are already down block only if a group cannot spare the guest's healthy member. */
async function buildGateRequest(
  run: DeploymentRun,
  { guest, action, impact, groups: all, followsSteps = false }: GuestInterruption,
): Promise<{ readonly request: GateRequest; readonly down: DownMembers }> {
  const { acceptOutage, target } = run
  const lost = new Set(listLeftOutHosts(run))
  const gated = all.filter(({ id, external }) => !isGroupOutageAccepted(acceptOutage, id, external))
  const specs = gated.map((group) => describeCheck(group, lost))

  const isStorageServer = findStorageDependants(target, [guest]).length > 0
  const pools = specs.filter(({ group }) => !isStorageServer && !needsAllMembers(group, target))
  const down = await findDownMembers(run.session, pools, lost)
  reportWarningsOnce(run, describeDownMembers(down))

  const groups = impact.groups.flatMap((margin) => {
    const kind = gated.find(({ id }) => id === margin.group)?.kind
    return kind === undefined ? [] : [{ ...margin, kind }]
  })
  const step = { interrupts: impact.interrupts, groups, missing: [] }
  const gateHealthChecks = specs.map((spec) => excuseMembers(spec, down))
  return { request: { step, action, gateHealthChecks, followsSteps, lost, acceptOutage, nodes: [] }, down }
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
