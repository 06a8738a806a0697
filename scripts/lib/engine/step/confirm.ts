/** Confirms a step on one host, which makes its changes permanent. */
import { confirmDeployedGeneration, type HostFileGenerationRef } from '../../hosts/client/generation.ts'
import type { RolloutStepContext } from './context.ts'

/**
 * Also reports where overwritten unmanaged files were saved. Throws a FailureError if the host does not acknowledge the
 * confirmation.
 */
export async function confirmStepOnHost(
  { session, report }: RolloutStepContext,
  { host, generation }: HostFileGenerationRef,
): Promise<void> {
  for (const { path, savedAt } of await confirmDeployedGeneration(session, { host, generation }))
    report({ kind: 'kept', host, path, backupPath: savedAt })
}
