/** Plans the rollout with what can change at any time: which members are down, and which storages the guests use. */
import type { Id } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { findStorageDependants } from '../bundle/guests/storage-dependants.ts'
import { listRenderedGroups } from '../bundle/list-groups.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { planRolloutOnHosts, planSafeRolloutOrThrow, type RolloutPlannerInput } from '../engine/plan-or-refuse.ts'
import { listLeftOutHosts } from '../engine/left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import { omitAbsentGroupMembers } from '../engine/step/group-specs.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { groupMembersOnReaddressedGuests } from '../engine/step/changed-guests.ts'
import { findBundlePart } from '../hosts/state/bundle-lookup.ts'
import { isServicePartOfGroupMember } from '../hosts/state/mid-rollout.ts'
import {
  addNewProbes,
  buildPartCheck,
  describeDownMembers,
  findDownMembers,
} from '../hosts/groups/find-down-members.ts'
import type { HealthCheckSpec } from '../hosts/groups/group-health.ts'
import { findGroupsAtRiskOnAnyNode } from '../hosts/groups/moved-members.ts'
import { buildGroupHealthCheckSpec, type RolloutProgressLookup } from '../hosts/groups/rollout-checks.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { isServiceLayer, needsAllMembers } from '../rollout/safety/down-members.ts'
import { isContainerProbe } from '../hosts/container-problems.ts'
import type { HostComparison } from './compare-with-hosts.ts'
import { collectWrittenHosts } from './step-writes.ts'

type PlannedSteps = Pick<RolloutState, 'rollout' | 'sequences'>

/**
 * The digest stays that of the lab's own plan, so that neither a failed daemon nor a disk that is moved by hand voids a
 * review. If the planner refuses, the refusal is collected, and the other checks get the rollout that would run with every
 * outage accepted.
 */
export async function planLiveRollout(
  run: DeploymentRun,
  input: RolloutPlannerInput,
  found: HostComparison,
): Promise<PlannedSteps & { readonly downMembers: readonly Id[] }> {
  const own = planRolloutOnHosts(run, input)
  const outlook = own.kind === 'rollout' ? own : planWithOutages(run, input)
  const specs = [
    ...listChecksBeforeRollout(run, input, found, outlook.rollout),
    ...listChecksOfSingleParts(found, outlook.rollout),
  ]
  const down = await findDownMembers(run.session, specs, new Set(listLeftOutHosts(run)))
  reportWarningsOnce(run, describeDownMembers(down))

  const downMembers = [...down.keys()]
  const after = withLiveGuests(input.after, found.target)
  if (own.kind === 'rollout' && down.size === 0 && after === input.after) return { ...own, downMembers }

  const live = { ...input, after, observed: { ...input.observed, downMembers } }
  const safe = await run.progress.checks.attempt(() => planSafeRolloutOrThrow(run, live))
  const { rollout, sequences } = safe ?? planWithOutages(run, live)
  return { rollout: { ...rollout, digest: outlook.rollout.digest }, sequences, downMembers }
}

function planWithOutages(run: DeploymentRun, input: RolloutPlannerInput): PlannedSteps {
  const groups = [input.before, input.after].flatMap((rendering) => listRenderedGroups(rendering))
  const acceptOutage = [...run.acceptOutage, ...groups.map(({ id }) => id)]
  const result = planRolloutOnHosts({ ...run, acceptOutage }, input)
  // Throws the whole refusal, instead of one without the outages.
  return result.kind === 'rollout' ? result : planSafeRolloutOrThrow(run, input)
}

/** Returns `lab` itself if the same guests depend on each storage server. */
function withLiveGuests(lab: LabRendering, live: LabRendering): LabRendering {
  const { liveGuests, guestOrder = [] } = live
  const describeDependants = (side: LabRendering) =>
    guestOrder.map(({ name }) => findStorageDependants(side, [name]).map((guest) => guest.name)).join(';')
  return liveGuests === undefined || describeDependants(live) === describeDependants(lab) ? lab : { ...lab, liveGuests }
}

/** The groups that the steps check, as their first gate would probe them. A dry run uses only the deployed probes. */
function listChecksBeforeRollout(
  run: DeploymentRun,
  input: RolloutPlannerInput,
  { before, target, facts }: HostComparison,
  { waves, makes = [] }: Rollout,
): readonly HealthCheckSpec[] {
  const { apply } = run
  const lost = new Set(listLeftOutHosts(run))
  const steps = waves.flat()
  const written = collectWrittenHosts(steps)
  const position: RolloutProgressLookup = {
    before: apply ? input.before.hosts : before.hosts,
    after: target.hosts,
    newGuests: makes.map(({ host }) => host),
    isUpdated: (host) => apply && !written.has(host),
    isTouched: () => false,
    hasChangeStarted: () => false,
    isCompleted: () => false,
  }

  const interrupts = unique(steps.flatMap((step) => step.interrupts))
  const onAnyNode = findGroupsAtRiskOnAnyNode(target, interrupts).map(({ id }) => id)
  const specs: HealthCheckSpec[] = []
  for (const id of unique([...steps.flatMap(({ gate }) => gate), ...onAnyNode])) {
    const spec = buildGroupHealthCheckSpec(id, position)
    if (spec === null || needsAllMembers(spec.group, target)) continue

    const undeployed = spec.members
      .filter(({ host }) => facts.get(host)?.isUncreated === true)
      .map((member) => member.id)
    const first = steps.find(({ gate }) => gate.includes(id))
    // A member that goes missing with its address is still there before that step.
    const readdressed = first === undefined ? [] : groupMembersOnReaddressedGuests(first)
    const missing = [...undeployed, ...(first?.missing ?? []).filter((member) => !readdressed.includes(member))]
    const present = omitAbsentGroupMembers(spec, { missing, removedMembers: [], lost })
    specs.push(apply ? addNewProbes(present) : present)
  }
  return specs
}

/**
 * The parts without a group that the steps change or restart, each as a group of one. Whether such a part is down matters
 * only if the step of another part may repair it.
 */
function listChecksOfSingleParts({ before, target }: HostComparison, { waves }: Rollout): readonly HealthCheckSpec[] {
  const steps = waves.flat()
  if (unique(steps.map(({ part }) => part)).length < 2) return []

  const written = new Set(steps.flatMap(({ part, writes }) => writes.map(({ host }) => `${part}@${host}`)))
  const restarted = new Set(steps.flatMap(({ restarts = [] }) => restarts))
  const specs: HealthCheckSpec[] = []
  for (const { host, parts, groups } of Object.values(before.hosts))
    for (const { id: part, layer, probe: all, application } of parts) {
      const id = `${part}@${host}`
      // Containers are excused one by one, and so are the probes of an application whose guest restarts.
      const probe = all.filter((each) => !isContainerProbe(each))
      const isChanged = written.has(id) || (restarted.has(host) && application === undefined)
      if (probe.length === 0 || !isServiceLayer(layer) || !isChanged) continue
      if (findBundlePart(target.hosts[host], part) === undefined) continue

      const members = groups.flatMap((group) => group.members).filter((member) => member.host === host)
      if (!members.some((member) => isServicePartOfGroupMember(part, member.id))) specs.push(buildPartCheck(id, probe))
    }
  return specs
}
