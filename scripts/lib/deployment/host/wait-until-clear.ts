import { FailureError } from '../../failure.ts'
import type { Clock } from '../clock.ts'

/**
 * Polls `findBlocker` until it returns null or `seconds` have passed. Returns the remaining blocker, or null. An
 * unreachable host counts as a blocker.
 */
export async function pollUntilNoBlockerRemains(
  clock: Clock,
  seconds: number,
  findBlocker: () => Promise<string | null>,
): Promise<string | null> {
  const end = clock.now() + seconds * 1000
  for (;;) {
    const blocker = await findBlocker().catch((error: unknown) => {
      if (!(error instanceof FailureError) || error.exit === 5) throw error
      return error.failure.what
    })
    if (blocker === null || clock.now() >= end) return blocker
    await clock.sleep(2000)
  }
}
