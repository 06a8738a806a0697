import type { Probe } from '../../../../../renderers/renderer.ts'
import { failed, type FailureError } from '../../../failure.ts'
import { runConfigCheckersOnStagedFiles, runProbeCommands } from '../../../hosts/client/commands.ts'
import { HostRefusedCallError } from '../../../hosts/call-errors.ts'
import type { CommandResult } from '../../../hosts/probe-failure.ts'
import type { Session } from '../../../hosts/session.ts'
import { isCheckSkipped, judgeCheck, needsLiveResult } from './complaints.ts'

export interface ValidationResult {
  /** False if the validators saw only a copy instead of the files at their real paths. */
  readonly atRealPaths: boolean
  /** The titles of the checks that ran and found nothing. */
  readonly passed: readonly string[]
  readonly warnings: readonly string[]
}

/** Runs the daemons' own validators on the staged files, and throws if one rejects them. */
export async function validateStagedFiles(
  session: Session,
  host: string,
  generation: string,
  checks: readonly Probe[],
): Promise<ValidationResult> {
  if (checks.length === 0) return { atRealPaths: true, passed: [], warnings: [] }
  const commands = checks.map((check) => check.run)
  const { results, atRealPaths } = await runConfigCheckersOnStagedFiles(session, { host, generation }, commands).catch(
    (error: unknown) => {
      throw error instanceof HostRefusedCallError ? validationError(host, error.detail) : error
    },
  )
  const completed = checks
    .map((check, index) => ({ check, staged: results[index] as CommandResult }))
    .filter(({ check, staged }) => !isCheckSkipped(check, staged))
  const repeated = completed.filter(({ check, staged }) => needsLiveResult(check, staged)).map(({ check }) => check.run)
  const live = repeated.length === 0 ? [] : await runProbeCommands(session, host, repeated)
  const verdicts = completed.map(({ check, staged }) => ({
    title: check.title,
    ...judgeCheck(check, staged, live[repeated.indexOf(check.run)]),
  }))
  const faults = verdicts.flatMap((verdict) => verdict.faults)
  if (faults.length > 0) throw validationError(host, faults.join('; '))
  return {
    atRealPaths,
    passed: verdicts.filter(({ warnings }) => warnings.length === 0).map(({ title }) => title),
    warnings: verdicts.flatMap(({ warnings }) => warnings.map((warning) => `${host}: ${warning}`)),
  }
}

function validationError(host: string, reason: string): FailureError {
  return failed('validation-failed', host, {
    what: `the new files failed validation on ${host}: ${reason}`,
    now: 'the files were uploaded but not installed',
    next: 'fix the reported problem in the lab and deploy again',
    exit: 3,
  })
}
