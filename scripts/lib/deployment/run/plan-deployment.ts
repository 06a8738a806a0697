/** Turns the hosts' state into the rollout that will be carried out. */
import type { Rendering } from '../../bundle/rendering.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import { withheld } from '../../rollout/steps/withheld.ts'
import { existingGuests } from '../guests/unmade.ts'
import { noSecrets } from '../state/assess.ts'
import { assumed, withDone, withKept } from '../state/assumed-state.ts'
import type { Facts } from '../state/facts.ts'
import { runningParts } from '../state/running.ts'
import { storesOf } from '../state/stores.ts'
import { serialPaths } from '../state/survey.ts'
import type { Course } from '../step/course.ts'
import { compareWithHosts, findDeploymentScope, type HostComparison } from './compare-with-hosts.ts'
import { planOrRefuse, type PlannerInput } from './plan-or-refuse.ts'
import { refuseIfCheckFails } from './preflight.ts'
import type { Run } from './run.ts'

/** Throws a FailureError if no safe order exists or a preflight check refuses. */
export async function planDeployment(run: Run, facts: ReadonlyMap<string, Facts>): Promise<Course> {
  const scope = findDeploymentScope(run, facts)
  await refuseIfCheckFails('options', { run, formation: scope.formation })

  const comparison = await compareWithHosts(run, facts, scope)
  run.progress.adopted = comparison.adopted
  await refuseIfCheckFails('files', { run, comparison })

  const running = await runningParts(run.session, comparison.facts, run.target)
  const plannerInput = toPlannerInput(run, comparison, running)
  const { rollout, strands } = planOrRefuse(
    { ...run, last: hostsToDeployLast(run, comparison.facts) },
    { ...plannerInput, before: withKept(plannerInput.before, comparison.assessment.kept) },
  )

  const unchecked = { ...initialState(run, comparison, rollout), strands, running, assumed: plannerInput.before.hosts }
  const { state } = await refuseIfCheckFails('rollout', { run, comparison, plannerInput, state: unchecked })
  run.progress.rollout = rollout
  return state
}

function toPlannerInput(run: Run, comparison: HostComparison, running: Course['running']): PlannerInput {
  const { before, target, facts, settled, assessment } = comparison
  const withRunningParts = (side: Rendering) => assumed(side, run.target, running, run.without)
  const inspected = [...facts.values()].filter(({ unmade }) => unmade !== true).map(({ host }) => host)
  return {
    before: withDone(withRunningParts(before), run.target, settled),
    after: withRunningParts(target),
    changes: assessment.changes,
    observed: { settled, stores: storesOf(facts), existing: [...inspected, ...existingGuests(facts, target)] },
  }
}

/** A host whose update has stopped comes first, because its groups are unhealthy until it has the corrected files. */
function hostsToDeployLast({ last }: Run, facts: ReadonlyMap<string, Facts>): readonly string[] {
  const others = [...facts.values()].filter(({ isUpkeepOpen }) => isUpkeepOpen !== true).map(({ host }) => host)
  return others.length === facts.size ? last : others
}

function initialState(
  run: Run,
  { before, target, formation, facts, serials, assessment }: HostComparison,
  rollout: Rollout,
): Omit<Course, 'strands' | 'running' | 'assumed'> {
  const manualServices = (rollout.byHand ?? []).map(({ service }) => service)
  return {
    rollout,
    formation,
    before: before.hosts,
    formerWays: run.formerWays ?? {},
    target: withheld(before, target, manualServices),
    secrets: run.secrets ?? noSecrets,
    serials,
    serialPaths: serialPaths(target),
    facts,
    kept: assessment.kept,
    lost: new Set(run.without),
    oldBytes: null,
    done: new Map(),
    // While a manual step is open, no host is at the commit.
    commit: manualServices.length > 0 ? null : run.commit,
    at: new Date(run.clock.now()).toISOString(),
  }
}
