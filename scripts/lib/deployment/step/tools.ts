/** What every part of a step works with. */
import type { Session } from '../host/session.ts'
import type { Clock } from '../clock.ts'
import type { Report } from '../event.ts'

export interface Tools {
  readonly session: Session
  readonly clock: Clock
  readonly report: Report
  /** Called when all that a step changed is well, and has only to stay so for its soak. */
  readonly soaks?: () => void
}
