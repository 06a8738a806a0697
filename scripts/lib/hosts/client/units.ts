/** Makes units start at boot. */
import { callVerb } from '../protocol/call.ts'
import type { VerbReply } from '../protocol/verbs.ts'
import type { Session } from '../session.ts'

export interface UnitRepair {
  /**
   * "add-wants" links the unit from multi-user.target. "start" leaves a running unit alone. "check" only reports a
   * unit that is not running.
   */
  readonly command: 'enable' | 'add-wants' | 'start' | 'check'
  readonly unit: string
}

/** A command that fails is reported in the reply, and the others still run. */
export function repairUnitsOnHost(
  session: Session,
  host: string,
  repairs: readonly UnitRepair[],
): Promise<VerbReply<'enable'>> {
  const input = [...new Map(repairs.map(({ command, unit }) => [`${command} ${unit}`, [command, unit]])).values()]
  return callVerb(session, host, 'enable', { input, timeoutMs: 30_000 + 32_000 * input.length })
}
