/** Uploads, validates and discards a step's staged files on its hosts. */
import { FailureError } from '../../../failure.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import { HostRefusedCallError } from '../../../hosts/call-errors.ts'
import type { PreparedRolloutStep } from '../job.ts'
import { uploadAndStageHostFiles } from '../../../hosts/client/stage.ts'
import { discardStagedGeneration, type HostFileGenerationRef } from '../../../hosts/client/generation.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import type { Session } from '../../../hosts/session.ts'
import { validateStagedFiles, type ValidationResult } from './validate.ts'

export async function stageStepFiles(session: Session, { stages }: PreparedRolloutStep): Promise<void> {
  await mapConcurrently(stages, (hostStage) => uploadAndStageHostFiles(session, hostStage))
}

/** Throws a FailureError if a host rejects the files. */
export async function validateStepFiles(
  session: Session,
  { stages, checks }: PreparedRolloutStep,
): Promise<ValidationResult> {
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
export async function discardStagedFiles(session: Session, stages: readonly HostFileGenerationRef[]): Promise<void> {
  await mapConcurrently(stages, (staged) => discardOnHost(session, staged))
}

async function discardOnHost(session: Session, { host, generation }: HostFileGenerationRef): Promise<void> {
  for (const isLast of [false, true]) {
    try {
      await discardStagedGeneration(session, { host, generation })
      return
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      if (isLast || error instanceof HostRefusedCallError) return
      session.reconnect(host)
    }
  }
}
