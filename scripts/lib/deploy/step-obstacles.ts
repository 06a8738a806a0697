/**
 * Tells a dry run what would keep a step from starting now. These are warnings, because a deployment looks only when it
 * reaches the step, and a backup may have ended or an earlier step may have repaired the service by then.
 */
import { isDeepStrictEqual } from 'node:util'
import { parseGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { parseGuestLines } from '../../../renderers/shared/guests/keys.ts'
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import { buildGateSpecs } from '../engine/step/job.ts'
import { findOutageBesideDownMembers } from '../engine/step/quorum-gate.ts'
import {
  markMembersRepaired,
  markRolloutStepConfirmed,
  listUnrepairedMembers,
  type RolloutState,
} from '../engine/step/rollout-state.ts'
import { diagnoseProbeFailures } from '../hosts/groups/diagnosis.ts'
import { probeGroupHealth, type HealthCheckSpec } from '../hosts/groups/group-health.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { isGroupWithoutFiles } from '../rollout/groups.ts'
import { mergeSameHostStepsInWave } from '../rollout/steps/merge-steps.ts'
import { listChangesOfStep } from './step-writes.ts'

export async function warnAboutStepObstacles(run: DeploymentRun, state: RolloutState): Promise<void> {
  reportWarningsOnce(run, [
    ...describeLockedGuests(state),
    ...describeOutages(state),
    ...(await describeUnhealthyGroups(run, state)),
  ])
}

function describeLockedGuests({ rollout, facts, target }: RolloutState): readonly string[] {
  const warnings: string[] = []
  for (const step of rollout.waves.flat())
    for (const { host, path } of listChangesOfStep(step)) {
      const guest = parseGuestConfigPath(path)
      const lock = guest && parseGuestLines(facts.get(host)?.texts[path] ?? '').get('lock')
      if (guest === null || lock == null) continue

      const name = target.guestOrder?.find(({ vmid }) => vmid === guest.vmid)?.name ?? `guest ${guest.vmid}`
      const unlock = `${guest.type === 'lxc' ? 'pct' : 'qm'} unlock ${guest.vmid}`
      const next =
        lock === 'suspended' ? 'resume it' : `wait for its task, or run "${unlock}" on its node if none is running`
      warnings.push(`--apply would refuse step ${step.id} while ${name} is locked (${lock}); ${next}`)
    }
  return warnings
}

/** Names the first step that the members which are down would block, if every planned repair succeeds. */
function describeOutages(planned: RolloutState): readonly string[] {
  const { rollout, lost, acceptOutage = [] } = planned
  let state = planned
  for (const step of rollout.waves.flatMap((wave) => mergeSameHostStepsInWave(wave))) {
    const unrepaired = listUnrepairedMembers(state)
    if (unrepaired.length === 0) break

    const gateHealthChecks = buildGateSpecs(state, step)
    const onLostHosts = gateHealthChecks.flatMap(({ members }) => members).filter(({ host }) => lost.has(host))
    const down = new Map(
      [...unrepaired, ...onLostHosts.map(({ id }) => id)].map((id) => [id, 'no earlier step changes it']),
    )
    const outage = findOutageBesideDownMembers({ step, gateHealthChecks, acceptOutage }, down)?.failure
    if (outage !== undefined) return [`--apply would refuse step ${step.id}, because ${outage.what}; ${outage.next}`]
    state = markMembersRepaired(markRolloutStepConfirmed(state, step), step.repairs)
  }
  return []
}

/** Probes each group once, as the gate of its first step would. */
async function describeUnhealthyGroups({ session }: DeploymentRun, state: RolloutState): Promise<readonly string[]> {
  const { before, target, rollout, lost } = state
  // Without the new lab, no probe can run that is not deployed.
  const deployed = { ...state, assumed: before, target: { ...target, hosts: before } }
  // All members of a group without files come from one host's manifest, which must not choose what other hosts run.
  const labGroups = Object.values(target.hosts).flatMap(({ groups }) => groups)
  const isTrusted = ({ group }: HealthCheckSpec) =>
    !isGroupWithoutFiles(group) || labGroups.some((each) => each.id === group.id && isDeepStrictEqual(each, group))

  const gates = new Map<string, { readonly step: number; readonly spec: HealthCheckSpec }>()
  for (const step of rollout.waves.flatMap((wave) => mergeSameHostStepsInWave(wave))) {
    const gate = step.gate.filter((id) => !gates.has(id))
    for (const spec of buildGateSpecs(deployed, { ...step, gate }).filter(isTrusted))
      gates.getOrInsertComputed(spec.group.id, () => ({ step: step.id, spec }))
  }

  const warnings = await mapConcurrently([...gates.values()], async ({ step, spec }) => {
    const problem = diagnoseProbeFailures(
      [],
      [[spec, await probeGroupHealth({ ...spec, newProbes: new Map() }, session, lost)]],
      lost,
    )
    return problem === null
      ? []
      : [`--apply would refuse step ${step} unless this has cleared by then: ${problem.text}`]
  })
  return warnings.flat()
}
