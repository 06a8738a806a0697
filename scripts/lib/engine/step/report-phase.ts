/** Describes a step's phases for the progress output. */
import type { RolloutStepPhase } from '../../hosts/event.ts'
import type { HealthCheckSpec } from '../../hosts/groups/group-health.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import type { StepContext } from './context.ts'
import type { StepJob } from './job.ts'
import { displayCommand } from '../../../../renderers/shared/plaintext-secrets/hide-secrets.ts'

export function reportPhase(context: StepContext, job: StepJob, phase: RolloutStepPhase, detail: string): void {
  const hosts = job.stages.map(({ host }) => host)
  context.report({ kind: 'phase', ...stepNumbers(job), hosts, phase, detail, isRollback: job.isRollback })
}

export function reportStepFailure(context: StepContext, job: StepJob, why: string): void {
  const hosts = job.stages.map(({ host }) => host)
  context.report({ kind: 'failed', ...stepNumbers(job), hosts, why })
}

export function formatFileCount(job: StepJob): string {
  const written = job.stages.flatMap(({ files }) => files).filter(({ op }) => op !== 'keep' && op !== 'copy')
  return pluralize(written.length, 'file')
}

export function describeActions(job: StepJob): string {
  const actions = job.stages
    .flatMap(({ actions: stageActions, lockstep }) => [...(lockstep?.preActions ?? []), ...stageActions])
    .map((action) => ('run' in action ? displayCommand(action.run) : `${action.do} ${action.unit}`))
  return actions.length === 0 ? 'files installed' : unique(actions).join(', ')
}

export function formatGroupNames(specs: readonly HealthCheckSpec[]): string {
  return specs.map(({ group }) => group.id).join(', ')
}

export function describeGateHealth({ step, gateHealthChecks, lost }: StepJob, down: readonly string[]): string {
  // Such a group only needs its hosts to answer, and a host belongs to it even if it gets no files.
  const unprobed = gateHealthChecks
    .filter(({ group }) => group.minimum === 0 && group.members.every(({ up }) => up.length === 0))
    .flatMap(({ group }) => group.members)
  const healthy = new Set(unprobed.filter(({ host }) => !lost.has(host)).map(({ id }) => id))
  const health = describeHealth([...step.missing.filter((id) => !healthy.has(id)), ...down])
  return step.beside === undefined ? health : `${health}, in a batch with ${step.beside.join(', ')}`
}

export function describeProbedGroups(
  { step: { mayStayDown = [] } }: StepJob,
  specs: readonly HealthCheckSpec[],
): string {
  const probes = mayStayDown.length === 0 ? 'probes ok' : `${mayStayDown.join(', ')} will be probed later`
  const excused = specs.flatMap(({ mayBeDown = [] }) => [...mayBeDown])
  return specs.length === 0 ? probes : `${probes}, ${formatGroupNames(specs)} ${describeHealth(excused)}`
}

function describeHealth(exceptions: readonly string[]): string {
  return exceptions.length === 0 ? 'healthy' : `healthy except for ${exceptions.join(', ')}`
}

/** The step's ids and the total number of steps, as reported in events. */
export function stepNumbers({ step: { ids }, steps }: Pick<StepJob, 'step' | 'steps'>) {
  const [step = 0, ...mergedSteps] = ids
  return { step, ...(mergedSteps.length === 0 ? {} : { mergedSteps }), steps }
}
