import type { Probe } from '../../../../../renderers/renderer.ts'
import { FailureError } from '../../../failure.ts'
import { runConfigCheckersOnStagedFiles } from '../../host/client/commands.ts'
import { HostRefusedCallError } from '../../host/host-refusal.ts'
import { describeProbeFailure, type CommandResult } from '../../host/probe-failure.ts'
import type { Session } from '../../host/session.ts'

/**
 * Runs the daemons' own validators on the staged files, and throws if one rejects them. In the result, `real` is false
 * if the validators saw only a copy instead of the files at their real paths.
 */
export async function validateStagedFiles(
  session: Session,
  host: string,
  generation: string,
  checks: readonly Probe[],
): Promise<{ readonly real: boolean }> {
  if (checks.length === 0) return { real: true }
  const commands = checks.map((check) => check.run)
  const { results, atRealPaths } = await runConfigCheckersOnStagedFiles(session, { host, generation }, commands).catch(
    (error: unknown) => {
      throw error instanceof HostRefusedCallError ? validationError(host, error.detail) : error
    },
  )
  const faults = checks.flatMap((check, index) => describeProbeFailure(check, results[index] as CommandResult) ?? [])
  if (faults.length > 0) throw validationError(host, faults.join('; '))
  return { real: atRealPaths }
}

function validationError(host: string, reason: string): FailureError {
  return new FailureError(
    {
      code: 'validation-failed',
      what: `the new files failed validation on ${host}: ${reason}`,
      where: host,
      now: 'the files were uploaded but not installed',
      next: 'fix the reported problem in the lab and deploy again',
    },
    3,
  )
}
