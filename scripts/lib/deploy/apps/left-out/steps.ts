/** Lets the step of an application fail alone, and passes over the steps that depend on it. */
import { parseApplicationPartId } from '../../../../../renderers/shared/model/application.ts'
import { stepResultToRolloutFailure } from '../../../engine/exit-code.ts'
import { formatPartOnHost, isPartHeld, listHeldParts } from '../../../engine/held-applications.ts'
import type { DeployContext } from '../../../engine/operation-kind.ts'
import type { RolloutState } from '../../../engine/step/rollout-state.ts'
import type { UndoneStep } from '../../../engine/step/step-result.ts'
import type { StepIsolation } from '../../../engine/waves.ts'
import type { Failure } from '../../../failure.ts'
import { isSamePart, listPartLinks, type PartLink } from '../../../rollout/ordering/applications/links.ts'
import type { PartOnHost } from '../../../rollout/ordering/folder-providers.ts'
import { firstHost, writtenHosts, type Step } from '../../../rollout/rollout.ts'
import type { MergedStep } from '../../../rollout/steps/merge-steps.ts'
import type { BreakageWatch } from '../../breakage/watch.ts'
import { holdDependants, linkServiceParts, omitHeldParts } from './dependants.ts'
import { storeMarks } from './records.ts'

export interface ApplicationIsolation extends StepIsolation {
  /** After the last step: the state whose target has only what was deployed. */
  omitHeldParts(state: RolloutState): RolloutState
}

export function isolateApplications({ run, state }: DeployContext, watch: BreakageWatch): ApplicationIsolation {
  const { progress } = run
  const { heldApplications, stepResults } = progress
  const steps = state.rollout.waves.flat()
  const revisions = { before: { ...state.target, hosts: state.before }, after: state.target }
  const started = new Set<number>()
  const findStep = ({ host, part }: PartOnHost) =>
    steps.find((step) => step.part === part && writtenHosts(step).includes(host))

  let links: readonly PartLink[] | undefined
  const listLinks = () => {
    const hosts = [...state.facts.keys()]
    if (links !== undefined) return links
    const own = listPartLinks(revisions, hosts)
    return (links = [...own, ...linkServiceParts(revisions, hosts, own)])
  }
  const updateDependants = () => {
    // A part whose files all move to another has no step.
    const canWait = (part: PartOnHost) => !started.has(findStep(part)?.id ?? 0)
    if (heldApplications.size > 0) holdDependants(progress, listLinks(), canWait)
  }
  /** The other side of a handover has to be rolled back then, so the run fails as a whole. */
  const isHalfDone = (part: PartOnHost) =>
    listLinks().some(
      ({ kind, needed, dependant }) =>
        kind === 'handover' &&
        isSamePart(needed, part) &&
        stepResults.get(findStep(dependant)?.id ?? 0)?.kind === 'confirmed',
    )
  const recordFailure = (step: MergedStep, failure: Failure) => {
    const part = toPart(step)
    const name = parseApplicationPartId(part.part)!
    heldApplications.set(formatPartOnHost(part), { ...part, name, reason: 'failed', failure })
  }

  return {
    isLeftOut(step: Step) {
      updateDependants()
      const part = { host: firstHost(step), part: step.part }
      if (isPartHeld(progress, part)) return !isHalfDone(part)
      // It may be merged with others from now on.
      if (parseApplicationPartId(step.part) === null) started.add(step.id)
      return false
    },

    findHold(step) {
      updateDependants()
      const keys = step.parts.map((part) => formatPartOnHost({ host: firstHost(step), part }))
      const causes = keys.flatMap((key) => heldApplications.get(progress.heldDependants.get(key)?.cause ?? key) ?? [])
      return causes[0]
    },

    markAsStarted: ({ id }) => void started.add(id),

    // The rollback may take long, and the next run must not repeat the step if this one is killed meanwhile.
    async beforeRollback(step, { code, why }, isReachable) {
      if (!isApplicationStep(step)) return
      recordFailure(step, { code, what: why, where: firstHost(step), now: '', next: '' })
      if (isReachable) await storeMarks(run, firstHost(step))
    },

    async isFailureContained(step, result) {
      const part = toPart(step)
      if (result.kind === 'not-started') {
        if (step.parts.length > 1 || !isPartHeld(progress, part) || isHalfDone(part)) return false
        stepResults.delete(step.id)
        return true
      }

      if (heldApplications.get(formatPartOnHost(part))?.reason !== 'failed') return false
      if (!isRolledBack(result) || !(await watch.isHealthyAsBefore(run, part))) {
        heldApplications.delete(formatPartOnHost(part))
        for (const [key, { cause }] of progress.heldDependants)
          if (cause === formatPartOnHost(part)) progress.heldDependants.delete(key)
        return false
      }
      recordFailure(step, stepResultToRolloutFailure(step, result).runFailure.failure)
      updateDependants()
      if (isHalfDone(part)) return false

      const detail = `${part.part} on ${part.host} is as it was before step ${step.id}, so the run goes on without it`
      run.report({ kind: 'waiting', detail })
      return true
    },

    omitHeldParts(current) {
      if (heldApplications.size === 0) return current
      updateDependants()
      // The last step on these hosts has not recorded the commit, because it has not run.
      const hosts = listHeldParts(progress).flatMap((part) => (findStep(part) === undefined ? [] : part.host))
      const staleRecords = new Set([...(current.staleRecords ?? []), ...hosts])
      return { ...current, staleRecords, target: omitHeldParts(progress, { ...revisions, after: current.target }) }
    },
  }
}

function toPart(step: MergedStep): PartOnHost {
  return { host: firstHost(step), part: step.parts[0]! }
}

/** The planner merges no such step with another. */
function isApplicationStep({ parts }: MergedStep): boolean {
  return parseApplicationPartId(parts[0]!) !== null
}

function isRolledBack({ hosts }: UndoneStep): boolean {
  return Object.values(hosts).every(({ state, needsCheck }) => state === 'reverted' && needsCheck !== true)
}
