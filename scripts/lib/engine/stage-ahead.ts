/**
 * Uploads and validates the next steps' files while the previous steps are being monitored. The files take effect only
 * when their own step runs.
 */
import { isDeepStrictEqual } from 'node:util'
import pLimit from 'p-limit'
import type { MergedStep } from '../rollout/steps/merge-steps.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import type { HostFacts } from '../hosts/state/facts.ts'
import type { Session } from '../hosts/session.ts'
import type { RolloutState } from './step/rollout-state.ts'
import { prepareRolloutStep, type StepJob } from './step/job.ts'
import { discardStagedFiles, stageStepFiles, validateStepFiles } from './step/files/stage-step.ts'
import type { ValidationResult } from './step/files/validate.ts'
import { findGuestSettingsChanges } from '../rollout/ordering/guest-settings.ts'

export interface NextStepFileUploader {
  /**
   * Starts to upload the files of the `next` steps, if that is safe. `soaking` are the steps being monitored now, and
   * `state` is the rollout state after those have finished.
   */
  prestage(state: RolloutState, soaking: readonly MergedStep[], next: readonly MergedStep[]): void
  /**
   * Returns the job. If files were uploaded in advance and still match the job, the job is marked as already validated.
   */
  claim(job: StepJob): Promise<StepJob>
  /** Discards the files that were uploaded in advance and that no step has used. */
  discardUnused(): Promise<void>
}

/** A step that was staged in advance. `validation` is null if staging or validation failed. */
interface PrestagedStep {
  readonly job: StepJob
  readonly validation: ValidationResult | null
}

/** The number of steps that are prestaged at the same time. */
const maxConcurrentSteps = 16

export function createNextStepFileUploader(session: Session): NextStepFileUploader {
  const limit = pLimit(maxConcurrentSteps)
  const prestaged = new Map<number, Promise<PrestagedStep | null>>()
  let reconfigured: readonly { readonly guest: string }[] | undefined
  let discarding: Promise<unknown> = Promise.resolve()
  const prestage = async (state: RolloutState, step: MergedStep): Promise<PrestagedStep | null> => {
    // Errors are ignored here, because the step retries when it runs and reports them then.
    const job = await prepareRolloutStep(session, state, step).catch(() => null)
    if (job === null || !areFilesNewOrIntact(state, job)) return null
    const checked = stageStepFiles(session, job).then(() => validateStepFiles(session, job))
    return { job, validation: await checked.catch(() => null) }
  }
  return {
    prestage(state, soaking, next) {
      // Skips busy hosts, because a host handles one step at a time and may currently be unreachable.
      const busy = new Set(soaking.flatMap(({ affects }) => affects))
      // A guest's files are validated with its new settings.
      reconfigured ??= findGuestSettingsChanges(state.before, state.target, state.rollout.waves.flat())
      for (const { guest } of reconfigured) busy.add(guest)
      for (const step of next) {
        const isFree = step.writes.every(({ host }) => !busy.has(host))
        if (isFree && arePrerequisitesReady(state, step)) prestaged.set(step.id, limit(prestage, state, step))
      }
    },
    async claim(job) {
      const entry = prestaged.get(job.step.id)
      prestaged.delete(job.step.id)
      // Waits for pending discards, which may be removing this step's files.
      await discarding
      const found = (await entry) ?? null
      if (found === null) return job
      if (found.validation !== null && hasSameStaging(found.job, job)) return { ...job, validation: found.validation }
      await discardStagedFiles(session, found.job.stages)
      return job
    },
    async discardUnused() {
      const unused = [...prestaged.values()]
      prestaged.clear()
      const discarded = mapConcurrently(unused, async (entry) => {
        const found = await entry
        if (found !== null) await discardStagedFiles(session, found.job.stages)
      })
      discarding = Promise.all([discarding, discarded])
      await discarding
    },
  }
}

/** Whether the step's guests, its packages and the cluster of its nodes already exist. */
function arePrerequisitesReady({ membershipPlan, facts }: RolloutState, { writes }: MergedStep): boolean {
  const isReady = (fact?: HostFacts) => fact === undefined || (fact.isUncreated !== true && fact.missing.length === 0)
  return membershipPlan === null && writes.every(({ host }) => isReady(facts.get(host)))
}

/**
 * Whether each file is new or unchanged since its deployment. Any change to such a file before the step runs is
 * detected, even a change of mode. Files that all nodes share do not qualify, because they can change at any time.
 */
function areFilesNewOrIntact({ facts }: RolloutState, { stages }: StepJob): boolean {
  return stages.every(({ host, files }) => {
    const intact = new Set(facts.get(host)?.managed.flatMap((file) => (file.intact === 'yes' ? [file.path] : [])))
    return files.every(
      ({ store, path, expectedHash }) => store === 'disk' && (expectedHash === 'absent' || intact.has(path)),
    )
  })
}

function hasSameStaging(a: StepJob, b: StepJob): boolean {
  return isDeepStrictEqual([a.stages, a.checks], [b.stages, b.checks])
}
