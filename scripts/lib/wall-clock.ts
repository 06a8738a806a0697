/** The real-time clock, used with real hosts. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Clock } from './clock.ts'

export const wallClock: Clock = {
  // Monotonic, because the system clock may be changed during a soak or before a deadline.
  now: () => performance.timeOrigin + performance.now(),
  sleep: async (ms) => {
    // Round up, because Node.js rounds down and a caller that wakes too early has to wait again.
    await sleep(Math.ceil(ms))
  },
  after: (ms, callback) => {
    const timer = setTimeout(callback, ms).unref()
    return () => clearTimeout(timer)
  },
}
