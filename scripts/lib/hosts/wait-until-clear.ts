import { pollUntil } from './poll-until.ts'
import type { HostCommands } from './hosts.ts'
import { reasonOf } from '../failure.ts'
import { timeoutFactor } from '../bundle/timeout-factors.ts'

/**
 * Polls `findBlocker` until it returns null or `seconds` have passed, and renews the lease meanwhile. Returns the
 * remaining blocker, or null. An unreachable host counts as a blocker. `awaited` completes "waiting for …", or states a
 * problem, which is shown only once a check has found it. The timeout factor is that of `hosts`, or of the whole lab.
 */
export async function waitUntilClear(
  { commands, clock, keepLease }: HostCommands,
  awaited: string | { readonly problem: string },
  seconds: number,
  findBlocker: () => Promise<string | null>,
  hosts: readonly string[] = [],
): Promise<string | null> {
  const end = clock.now() + seconds * 1000 * timeoutFactor(commands, ...hosts)
  let blocker: string | null = null
  const describeAwaited = (): string => {
    if (typeof awaited === 'string') return awaited
    return blocker === null ? 'a health check to finish' : `this to clear: ${awaited.problem}`
  }
  const subject = () =>
    `${describeAwaited()} (${blocker === null ? '' : `${blocker}; `}${Math.max(0, Math.ceil((end - clock.now()) / 1000))} s left)`
  const check = async () => {
    await keepLease?.()
    return await findBlocker()
  }
  return await pollUntil(clock, {
    awaited: subject,
    poll: async () => (blocker = await check().catch(reasonOf)),
    isDone: (found) => found === null,
    deadline: end,
    pauseMs: 2000,
  })
}
