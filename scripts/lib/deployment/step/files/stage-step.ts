/** Uploads, validates and discards a step's files on all its hosts, without activating them. */
import { FailureError } from '../../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { HostRefusal } from '../../host/host-refusal.ts'
import type { StepJob } from '../job.ts'
import { stageGeneration } from '../../host/client/stage.ts'
import { validateStagedFiles } from './validate.ts'
import { type GenerationRef, discardGeneration } from '../../host/client/generation.ts'
import type { StepContext } from '../context.ts'

/** Whether the validators saw the files at their real paths. */
export type StagedValidation = Awaited<ReturnType<typeof validateStagedFiles>>

export async function stageStepFiles({ session }: StepContext, { stages }: StepJob): Promise<void> {
  await mapConcurrently(stages, (hostStage) => stageGeneration(session, hostStage))
}

/** Throws a FailureError if a host rejects the files. */
export async function validateStepFiles(
  { session }: StepContext,
  { stages, checks }: StepJob,
): Promise<StagedValidation> {
  const results = await mapConcurrently(stages, ({ host, generation }) =>
    validateStagedFiles(session, host, generation, checks[host] ?? []),
  )
  return { real: results.every(({ real }) => real) }
}

/** Files that cannot be removed now are removed by the next run. */
export async function discardStagedFiles(context: StepContext, stages: readonly GenerationRef[]): Promise<void> {
  await mapConcurrently(stages, (staged) => discardOnHost(context, staged))
}

async function discardOnHost({ session }: StepContext, { host, generation }: GenerationRef): Promise<void> {
  for (const isLast of [false, true]) {
    try {
      await discardGeneration(session, { host, generation })
      return
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      if (isLast || error instanceof HostRefusal) return
      session.reconnect(host)
    }
  }
}
