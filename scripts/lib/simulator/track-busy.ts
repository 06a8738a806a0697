/**
 * Tracks whether a program on a simulated host is busy or only waiting, because simulated time speeds up only while
 * nothing is busy.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { SimulatedClock } from './clock.ts'
import { readIfExists } from './file-races.ts'

/**
 * Marks the clock as busy until the returned function is called, except while a program on the host is waiting. A
 * program signals that by writing its PID to run/sim/waits.
 */
export function markBusyForProgram(clock: SimulatedClock, sim: string): () => void {
  let done: (() => void) | null = clock.markBusy()
  const poller = setInterval(() => {
    if (isWaiting(join(sim, 'waits'))) {
      done?.()
      done = null
    } else done ??= clock.markBusy()
  }, 50).unref()
  return () => {
    clearInterval(poller)
    done?.()
  }
}

/** A process that has been killed does not count as waiting. */
function isWaiting(file: string): boolean {
  const pid = readIfExists(file)?.trim() ?? ''
  return pid !== '' && existsSync(`/proc/${pid}`)
}
