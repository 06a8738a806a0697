/** Describes a step's phases for the progress output. */
import type { RolloutStepPhase } from '../event.ts'
import type { GroupHealthCheckSpec } from '../groups/group-health.ts'
import type { RolloutStepContext } from './context.ts'
import { type PreparedRolloutStep, stepNumbersForProgressEvents } from './job.ts'

export function reportPhase(
  context: RolloutStepContext,
  job: PreparedRolloutStep,
  phase: RolloutStepPhase,
  detail: string,
): void {
  const hosts = job.stages.map(({ host }) => host)
  context.report({
    kind: 'phase',
    ...stepNumbersForProgressEvents(job),
    hosts,
    phase,
    detail,
    takingBack: job.takingBack,
  })
}

export function formatFileCount(job: PreparedRolloutStep): string {
  const count = job.stages.reduce(
    (sum, { files: staged }) => sum + staged.filter(({ op }) => op !== 'keep' && op !== 'copy').length,
    0,
  )
  return `${count} ${count === 1 ? 'file' : 'files'}`
}

export function describeActions(job: PreparedRolloutStep): string {
  const acts = job.stages
    .flatMap(({ acts: own, inTurn }) => [...(inTurn?.first ?? []), ...own])
    .map((act) => ('run' in act ? act.run.join(' ') : `${act.do} ${act.unit}`))
  return acts.length === 0 ? 'files installed' : [...new Set(acts)].join(', ')
}

export function formatGroupNames(views: readonly GroupHealthCheckSpec[]): string {
  return views.map(({ group }) => group.id).join(', ')
}

export function describeGateHealth({ step }: PreparedRolloutStep): string {
  const health = step.missing.length === 0 ? 'healthy' : `healthy except for ${step.missing.join(', ')}`
  return step.beside === undefined ? health : `${health}, in a batch with ${step.beside.join(', ')}`
}
