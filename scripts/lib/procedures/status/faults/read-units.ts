/** Asks systemd which of the lab's units have failed. */
import { asFailure, FailureError } from '../../../failure.ts'
import { describeTimeout, hasTimedOut } from '../../../hosts/probe-failure.ts'
import { runBatchedCommands } from '../../../hosts/probe.ts'
import type { Session } from '../../../hosts/session.ts'
import type { FailedCheck, UnitCheck } from './checks.ts'

const showCommand = ['systemctl', 'show', '--property=ActiveState,SubState,Result,NRestarts', '--']

/** `earlier` is the result of the previous attempt. */
export async function findFailedUnits(
  session: Session,
  host: string,
  checks: readonly UnitCheck[],
  earlier: readonly FailedCheck[],
): Promise<readonly FailedCheck[]> {
  if (checks.length === 0) return []
  const unread = (reason: string) => checks.map((check): FailedCheck => ({ check, state: 'unknown', reason }))
  const command = [...showCommand, ...checks.map(({ name }) => name)]
  const results = await runBatchedCommands(host, session, [command]).catch(asFailure)
  if (results instanceof FailureError) return unread(results.failure.what)

  const result = results[0]!
  if (hasTimedOut(result)) return unread(`systemctl ${describeTimeout(result)}`)
  // systemctl prints a paragraph for each unit, in the order of its arguments.
  const paragraphs = result.stdout.trim().split('\n\n')
  if (result.exit !== 0 || paragraphs.length !== checks.length)
    return unread(result.stderr.trim().slice(0, 200) || `systemctl exited with ${result.exit}`)

  return checks.flatMap((check, index) => {
    const previous = earlier.find((each) => each.check === check)
    return assessUnit(check, paragraphs[index]!, previous?.restarts) ?? []
  })
}

/** A unit that systemd restarts after each crash may never reach the state "failed", and is "active" in between. */
function assessUnit(check: UnitCheck, properties: string, earlierRestarts = Infinity): FailedCheck | null {
  const read = (name: string) => new RegExp(`^${name}=(.*)$`, 'm').exec(properties)?.[1] ?? ''
  const [state, result, restarts] = [read('ActiveState'), read('Result'), Number(read('NRestarts'))]
  if (state === '') return { check, state: 'unknown', reason: 'systemctl reports no state' }
  if (state === 'failed') return { check, state: 'down', reason: `has failed (${result})` }

  const hasCrashed = read('SubState').startsWith('auto-restart') && result !== 'success'
  if (!hasCrashed && restarts <= earlierRestarts) return null
  return { check, state: 'down', reason: 'keeps failing, and systemd keeps restarting it', restarts }
}
