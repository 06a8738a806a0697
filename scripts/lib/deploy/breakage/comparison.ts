/** What the comparisons of backends, storages, guests and probes share. */
import type { Breakage } from '../../engine/outcome.ts'
import type { DeploymentRun, LockedRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { doublingPauses, pollUntil } from '../../hosts/poll-until.ts'
import type { RunScope } from './scope.ts'

/** Notes what works before the first change. Only reads. */
export type BaselineReader = (run: DeploymentRun, state: RolloutState, scope: RunScope) => Promise<Comparison>

/** Finds what has stopped working since then. Only reads, and waits only while something is down. */
export type Comparison = (moment: Moment) => Promise<readonly Breakage[]>

/** The point of a run at which it compares. */
export interface Moment {
  readonly run: DeploymentRun & Partial<Pick<LockedRun, 'keepLease'>>
  /** Its confirmed parts are those of the steps that are still applied. */
  readonly state: RolloutState
  /** False once a step or an operation has failed, or the rollback has begun. */
  readonly isDeployed: boolean
  /** The time of the last change that may have affected a backend, or null if there was none. */
  readonly lastChangeAt: number | null
  /** Limits the comparison to the probes of one part, while other steps may be running. */
  readonly only?: { readonly host: string; readonly part: string }
}

/** For what its host could not be asked about. Nothing suggests that the commit is at fault, so the advice does not. */
export function describeUnchecked(subject: string, reason?: string): Pick<Breakage, 'what' | 'next'> {
  const what = `${subject} cannot be checked${reason === undefined ? '' : ` (${reason})`}`
  return { what, next: 'run "quorate status" once the host responds again' }
}

/** How long something may stay down, before the timeout factor. A program that was restarted may be slow to start. */
export const settleSeconds = { usual: 30, afterRestart: 120 } as const

export interface SettlingSubjects<Subject, Fault> {
  /** Completes "still waiting for …". */
  readonly awaited: string
  /** Its timeout factor applies. */
  readonly host: string
  readonly subjects: readonly Subject[]
  readonly seconds: (subject: Subject) => number
  /** Returns a fault or null for each subject, in order. */
  readonly findFaults: (subjects: readonly Subject[]) => Promise<readonly (Fault | null)[]>
}

/**
 * Asks again until each subject has worked once, so that one that fails by chance cannot hold up another. Returns the
 * remaining faults as soon as a subject has used up its time, or the run is interrupted.
 */
export async function findLastingFaults<Subject, Fault>(
  { run }: Moment,
  { awaited, host, subjects, seconds, findFaults }: SettlingSubjects<Subject, Fault>,
): Promise<readonly Fault[]> {
  if (subjects.length === 0) return []
  const { clock, session, interruption } = run
  const start = clock.now()
  let failing = subjects

  return await pollUntil(clock, {
    awaited,
    async poll() {
      const faults = await findFaults(failing)
      failing = failing.filter((_, index) => faults[index] !== null)
      return faults.filter((fault) => fault !== null)
    },
    isDone: ({ length }) => length === 0 || interruption?.aborted === true,
    deadline: () => start + Math.min(...failing.map(seconds)) * 1000 * timeoutFactor(session, host),
    pauseMs: doublingPauses(500, 4000),
    beforePause: () => run.keepLease?.(),
  })
}
