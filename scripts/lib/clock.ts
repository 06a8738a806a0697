import { setTimeout as sleep } from 'node:timers/promises'

/** The time source of a deployment. It is injected so that tests and the demo can speed time up. */
export interface Clock {
  /** Milliseconds since 1970. Monotonic from the start of the run, even if the system clock is changed. */
  now(): number
  sleep(ms: number): Promise<void>
  /** Calls `callback` once after `ms` and returns a function that cancels the call. Does not keep the process alive. */
  after(ms: number, callback: () => void): () => void
  /**
   * Speed relative to real time (default 1). On a faster clock, local work appears to take longer by the same factor.
   */
  readonly pace?: number
  /**
   * The pause between two health checks during a soak, the observation period after a change. A soak always ends with a
   * check. Defaults to the value for real hosts.
   */
  readonly soakPauseMs?: number
  /** The maximum interval for polling the health of daemons or HA. Defaults to the value for real hosts. */
  readonly maxPollIntervalMs?: number
}

/** The real-time clock, used with real hosts. */
export const wallClock: Clock = {
  // Monotonic, because the system clock may be changed during a soak or before a deadline.
  now: () => performance.timeOrigin + performance.now(),
  // Round up, because Node.js rounds down and a caller that wakes too early has to wait again.
  sleep: (ms) => sleep(Math.ceil(ms)),
  after: (ms, callback) => {
    const timer = setTimeout(callback, ms).unref()
    return () => clearTimeout(timer)
  },
}
