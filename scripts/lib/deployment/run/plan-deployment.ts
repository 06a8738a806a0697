/** Turns the hosts' state into the rollout that will be carried out. */
import type { Rendering } from '../../bundle/rendering.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { withholdServiceChanges } from '../../rollout/steps/withhold-services.ts'
import { listExistingGuests } from '../proxmox-guests/missing-guests.ts'
import { unavailableSecrets } from '../state/assess.ts'
import { withAssumedParts, withManuallyAppliedGroups, withUpToDateSecrets } from '../state/assumed-state.ts'
import type { HostFacts } from '../state/facts.ts'
import { findRunningParts } from '../state/running-parts.ts'
import { pmxcfsIdsByHost } from '../state/pmxcfs-sharing.ts'
import { serialsByPath } from '../state/survey.ts'
import type { RolloutState } from '../step/rollout-state.ts'
import { compareWithHosts, findDeploymentScope, type HostComparison } from './compare-with-hosts.ts'
import { planOrRefuse, type PlannerInput } from './plan-or-refuse.ts'
import { refuseIfCheckFails } from './preflight.ts'
import type { DeploymentRun } from './run.ts'

/** Throws a FailureError if no safe order exists or a preflight check refuses. */
export async function planDeployment(run: DeploymentRun, facts: ReadonlyMap<string, HostFacts>): Promise<RolloutState> {
  const scope = findDeploymentScope(run, facts)
  await refuseIfCheckFails('options', { run, formation: scope.formation })

  const comparison = await compareWithHosts(run, facts, scope)
  run.progress.adopted = comparison.adopted
  await refuseIfCheckFails('files', { run, comparison })

  const running = await findRunningParts(run.session, comparison.facts, run.target)
  const plannerInput = toPlannerInput(run, comparison, running)
  const { rollout, strands } = planOrRefuse(
    { ...run, last: hostsToDeployLast(run, comparison.facts) },
    { ...plannerInput, before: withUpToDateSecrets(plannerInput.before, comparison.assessment.kept) },
  )

  const unchecked = { ...initialState(run, comparison, rollout), strands, running, assumed: plannerInput.before.hosts }
  const { state } = await refuseIfCheckFails('rollout', { run, comparison, plannerInput, state: unchecked })
  run.progress.rollout = rollout
  return state
}

function toPlannerInput(
  run: DeploymentRun,
  comparison: HostComparison,
  running: RolloutState['running'],
): PlannerInput {
  const { before, target, facts, settled, assessment } = comparison
  const withRunningParts = (side: Rendering) => withAssumedParts(side, run.target, running, run.without)
  const inspected = [...facts.values()].filter(({ unmade }) => unmade !== true).map(({ host }) => host)
  return {
    before: withManuallyAppliedGroups(withRunningParts(before), run.target, settled),
    after: withRunningParts(target),
    changes: assessment.changes,
    observed: {
      settled,
      stores: pmxcfsIdsByHost(facts),
      existing: [...inspected, ...listExistingGuests(facts, target)],
    },
  }
}

/** A host whose update has stopped comes first, because its groups are unhealthy until it has the corrected files. */
function hostsToDeployLast({ last }: DeploymentRun, facts: ReadonlyMap<string, HostFacts>): readonly string[] {
  const others = [...facts.values()].filter(({ isUpkeepOpen }) => isUpkeepOpen !== true).map(({ host }) => host)
  return others.length === facts.size ? last : others
}

function initialState(
  run: DeploymentRun,
  { before, target, formation, facts, serials, assessment }: HostComparison,
  rollout: Rollout,
): Omit<RolloutState, 'strands' | 'running' | 'assumed'> {
  const manualServices = (rollout.byHand ?? []).map(({ service }) => service)
  return {
    rollout,
    formation,
    before: before.hosts,
    formerWays: run.formerWays ?? {},
    target: withholdServiceChanges(before, target, manualServices),
    secrets: run.secrets ?? unavailableSecrets,
    serials,
    serialPaths: serialsByPath(target),
    facts,
    kept: assessment.kept,
    lost: new Set(run.without),
    rollbackSources: null,
    done: new Map(),
    // While a manual step is open, no host is at the commit.
    commit: manualServices.length > 0 ? null : run.commit,
    at: new Date(run.clock.now()).toISOString(),
  }
}
