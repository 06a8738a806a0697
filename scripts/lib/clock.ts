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
