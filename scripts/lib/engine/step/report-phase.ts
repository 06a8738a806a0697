/** Describes a step's phases for the progress output. */
import type { RolloutStepPhase } from '../../hosts/event.ts'
import type { GroupHealthCheckSpec } from '../../hosts/groups/group-health.ts'
import { sumBy, unique } from '../../../../renderers/shared/collections.ts'
import type { RolloutStepContext } from './context.ts'
import { stepNumbers, type PreparedRolloutStep } from './job.ts'

export function reportPhase(
  context: RolloutStepContext,
  job: PreparedRolloutStep,
  phase: RolloutStepPhase,
  detail: string,
): void {
  const hosts = job.stages.map(({ host }) => host)
  context.report({
    kind: 'phase',
    ...stepNumbers(job),
    hosts,
    phase,
    detail,
    isRollback: job.isRollback,
  })
}

export function formatFileCount(job: PreparedRolloutStep): string {
  const count = sumBy(
    job.stages,
    ({ files: staged }) => staged.filter(({ op }) => op !== 'keep' && op !== 'copy').length,
  )
  return `${count} ${count === 1 ? 'file' : 'files'}`
}

export function describeActions(job: PreparedRolloutStep): string {
  const actions = job.stages
    .flatMap(({ actions: stageActions, lockstep }) => [...(lockstep?.preActions ?? []), ...stageActions])
    .map((action) => ('run' in action ? action.run.join(' ') : `${action.do} ${action.unit}`))
  return actions.length === 0 ? 'files installed' : unique(actions).join(', ')
}

export function formatGroupNames(specs: readonly GroupHealthCheckSpec[]): string {
  return specs.map(({ group }) => group.id).join(', ')
}

export function describeGateHealth({ step }: PreparedRolloutStep): string {
  const health = step.missing.length === 0 ? 'healthy' : `healthy except for ${step.missing.join(', ')}`
  return step.beside === undefined ? health : `${health}, in a batch with ${step.beside.join(', ')}`
}
