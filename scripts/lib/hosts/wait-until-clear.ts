import { FailureError } from '../failure.ts'
import type { Clock } from '../clock.ts'
import { pollUntil } from './poll-until.ts'

/**
 * Polls `findBlocker` until it returns null or `seconds` have passed. Returns the remaining blocker, or null. An
 * unreachable host counts as a blocker. The caller applies the timeout factor. `awaited` completes "waiting for …",
 * or states a problem, which is shown only once a check has found it.
 */
export async function pollUntilNoBlockerRemains(
  clock: Clock,
  seconds: number,
  findBlocker: () => Promise<string | null>,
  awaited: string | { readonly problem: string } = 'a check to pass',
): Promise<string | null> {
  const end = clock.now() + seconds * 1000
  let blocker: string | null = null
  const describeAwaited = (): string => {
    if (typeof awaited === 'string') return awaited
    return blocker === null ? 'a health check to finish' : `this to clear: ${awaited.problem}`
  }
  const subject = () =>
    `${describeAwaited()} (${blocker === null ? '' : `${blocker}; `}${Math.max(0, Math.ceil((end - clock.now()) / 1000))} s left)`
  const toBlocker = (error: unknown): string => {
    if (!(error instanceof FailureError) || error.exit === 5) throw error
    return error.failure.what
  }
  return await pollUntil(clock, {
    awaited: subject,
    poll: async () => (blocker = await findBlocker().catch(toBlocker)),
    isDone: (found) => found === null,
    deadline: end,
    pauseMs: 2000,
  })
}
