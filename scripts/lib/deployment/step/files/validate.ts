import type { Probe } from '../../../../../renderers/renderer.ts'
import { FailureError } from '../../../failure.ts'
import { runCheckers } from '../../host/client/commands.ts'
import { HostRefusal } from '../../host/host-refusal.ts'
import { describeProbeFailure, type CommandResult } from '../../host/probe-failure.ts'
import type { Session } from '../../host/session.ts'

/**
 * Runs the daemons' own validators on the staged files, and throws if one rejects them. `real` is false if they only
 * saw a copy.
 */
export async function validateStagedFiles(
  session: Session,
  host: string,
  generation: string,
  checks: readonly Probe[],
): Promise<{ readonly real: boolean }> {
  if (checks.length === 0) return { real: true }
  const commands = checks.map((check) => check.run)
  const { results, atRealPaths } = await runCheckers(session, { host, generation }, commands).catch(
    (error: unknown) => {
      throw error instanceof HostRefusal ? validationError(host, error.detail) : error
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
