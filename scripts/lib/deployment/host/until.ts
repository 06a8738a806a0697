import { FailureError } from '../../failure.ts'
import type { Clock } from '../clock.ts'

/** Asks until nothing is in the way, for at most so long; then what still is. A host that does not answer is in the way. */
export async function untilClear(
  clock: Clock,
  seconds: number,
  obstacle: () => Promise<string | null>,
): Promise<string | null> {
  const end = clock.now() + seconds * 1000
  for (;;) {
    const why = await obstacle().catch((error: unknown) => {
      if (!(error instanceof FailureError) || error.exit === 5) throw error
      return error.failure.what
    })
    if (why === null || clock.now() >= end) return why
    await clock.sleep(2000)
  }
}
