import type { Probe } from '../../../../../renderers/renderer.ts'
import { FailureError } from '../../../failure.ts'
import { runCheckers } from '../../host/client/commands.ts'
import { HostRefusal } from '../../host/host-refusal.ts'
import { fault, type Answered } from '../../host/probe-fault.ts'
import type { Session } from '../../host/session.ts'

/** Runs the daemons' own checkers on the staged files, and throws if one rejects them. `real` is false if they only saw a copy. */
export async function validate(
  session: Session,
  host: string,
  generation: string,
  checks: readonly Probe[],
): Promise<{ readonly real: boolean }> {
  if (checks.length === 0) return { real: true }
  const commands = checks.map((check) => check.run)
  const { results, atRealPaths } = await runCheckers(session, { host, generation }, commands).catch(
    (error: unknown) => {
      throw error instanceof HostRefusal ? refused(host, error.detail) : error
    },
  )
  const faults = checks.flatMap((check, index) => fault(check, results[index] as Answered) ?? [])
  if (faults.length > 0) throw refused(host, faults.join('; '))
  return { real: atRealPaths }
}

function refused(host: string, why: string): FailureError {
  return new FailureError(
    {
      code: 'validation-failed',
      what: `${host} does not accept the new files: ${why}`,
      where: host,
      now: 'they were sent, but nothing was put in place',
      next: 'fix what it says in the lab, and deploy again',
    },
    3,
  )
}
