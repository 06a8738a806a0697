/** How a step learns whether the servers of proxies that its applications provide work again. */
import type { Fault } from '../../failure.ts'

export interface BackendWatch {
  /** What the rollback timer must allow in addition to the probes, without the timeout factor. */
  readonly seconds: number
  /**
   * Call it once the containers are healthy. Returns one fault for each server that worked before the step, and does
   * not in time. Both arguments are times on the run's clock.
   */
  findFaults(activatedAt: number, until: number): Promise<readonly Fault[]>
  /** Call it after the step's rollback, so that nothing later in the run finds a server that is still starting. */
  waitUntilRestored(): Promise<void>
}
