/** Confirms a step on one host, which makes its changes permanent. */
import { confirmGeneration, type GenerationRef } from '../../hosts/client/generation.ts'
import type { StepContext } from './context.ts'

/**
 * Also reports where overwritten unmanaged files were saved. Throws a FailureError if the host does not acknowledge the
 * confirmation.
 */
export async function confirmStepOnHost(
  { session, report }: StepContext,
  { host, generation }: GenerationRef,
): Promise<void> {
  for (const { path, savedAt } of await confirmGeneration(session, { host, generation }))
    report({ kind: 'kept', host, path, backupPath: savedAt })
}
