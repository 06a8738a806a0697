/** Uploads, validates and discards a step's staged files on its hosts. */
import { FailureError } from '../../../failure.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import { HostRefusedCallError } from '../../../hosts/call-errors.ts'
import type { StepJob } from '../job.ts'
import { uploadAndStageHostFiles } from '../../../hosts/client/stage.ts'
import { discardGeneration, type GenerationRef } from '../../../hosts/client/generation.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import type { Session } from '../../../hosts/session.ts'
import { validateStagedFiles, type ValidationResult } from './validate.ts'

export async function stageStepFiles(session: Session, { stages }: StepJob): Promise<void> {
  await mapConcurrently(stages, (hostStage) => uploadAndStageHostFiles(session, hostStage))
}

/** Throws a FailureError if a host rejects the files. */
export async function validateStepFiles(session: Session, { stages, checks }: StepJob): Promise<ValidationResult> {
  const results = await mapConcurrently(stages, ({ host, generation }) =>
    validateStagedFiles(session, host, generation, checks[host] ?? []),
  )
  return {
    atRealPaths: results.every(({ atRealPaths }) => atRealPaths),
    passed: unique(results.flatMap(({ passed }) => passed)),
    warnings: unique(results.flatMap(({ warnings }) => warnings)),
  }
}

/** Files that cannot be removed now are removed by the next run. */
export async function discardStagedFiles(session: Session, stages: readonly GenerationRef[]): Promise<void> {
  await mapConcurrently(stages, (staged) => discardOnHost(session, staged))
}

async function discardOnHost(session: Session, { host, generation }: GenerationRef): Promise<void> {
  for (const isLast of [false, true]) {
    try {
      await discardGeneration(session, { host, generation })
      return
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      if (isLast || error instanceof HostRefusedCallError) return
      session.reconnect(host)
    }
  }
}
