/** Runs a step in which a host copies an application's data before it changes an image. */
import { sumBy } from '../../../renderers/shared/collections.ts'
import { applicationPartId } from '../../../renderers/shared/model/application.ts'
import type { MeasuredUpdate } from '../hosts/application-data/description.ts'
import type { DeployEventListener } from '../hosts/event.ts'
import type { LockedRun } from './run.ts'
import type { StartedStepJob, StepJob } from './step/job.ts'
import type { StepResult } from './step/step-result.ts'
import { executeRolloutStep } from './step/step.ts'

/** Like `executeRolloutStep`. An update gets time for its copy, and the outcome says what has become of its data. */
export async function executeStepWithData(run: LockedRun, job: StartedStepJob): Promise<StepResult> {
  const updates = job.isRollback ? [] : (run.progress.updates ?? []).filter((update) => isOfStep(update, job))
  if (updates.length === 0) return await executeRolloutStep(run, job)

  const report: DeployEventListener = (event) => {
    run.report(event)
    if (event.kind !== 'phase' || event.phase !== 'armed') return
    for (const { host, activity } of updates)
      if (activity !== null) run.report({ kind: 'progress', host, detail: activity })
  }
  // The rollback timer, and the limits of the activation and of the rollback, all follow from this.
  const maxSeconds = job.step.maxSeconds + sumBy(updates, (update) => update.maxSeconds)
  const result = await executeRolloutStep({ ...run, report }, { ...job, step: { ...job.step, maxSeconds } })

  const { reportEndedUpdates } = await import('./update-reports.ts')
  return await reportEndedUpdates(run, updates, job.stages[0]!.generation, result)
}

function isOfStep({ host, application }: MeasuredUpdate, { step, stages }: StepJob): boolean {
  return step.parts.includes(applicationPartId(application.name)) && stages.some((stage) => stage.host === host)
}
