/** Finds what worked before a run changed the hosts, and does not work afterwards. It never changes the exit code. */
import { layers } from '../../../../renderers/shared/model/part.ts'
import { listLabAuthoredServices } from '../../bundle/lab-authored-services.ts'
import type { Breakage, DeployOutcome } from '../../engine/outcome.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { DeployEvent, DeployEventListener } from '../../hosts/event.ts'
import { findStopReason } from '../../hosts/stop.ts'
import type { RunPlan } from '../plan-run.ts'
import { findBrokenBackends, readWorkingBackends, type ProxyBaseline } from './backends.ts'
import { findUnreachableGuests, listAnsweringGuests, type AnsweringGuest } from './guests.ts'

export interface BreakageWatch {
  /** Replaces the run's listener, to learn when the hosts change. */
  readonly report: DeployEventListener
  /** Call it before a plan is carried out. Asks the hosts only for the first plan that changes more than records. */
  readonly recordBaseline: (plan: RunPlan) => Promise<void>
  /** Only reads, so it needs no lease. */
  findBreakages(outcome: DeployOutcome): Promise<readonly Breakage[]>
}

/** How long something may stay down before it is reported. The run waits only while something is down. */
const graceSeconds = { usual: 10, afterBoot: 90 }

export function watchForBreakages(run: DeploymentRun): BreakageWatch {
  let baseline: [readonly ProxyBaseline[], readonly AnsweringGuest[]] | null = null
  let ownServices: readonly string[] = []
  let lastChangeAt = -Infinity

  return {
    report(event) {
      run.report(event)
      if (mayBreakBackends(run, event, ownServices)) lastChangeAt = run.clock.now()
    },

    async recordBaseline({ state, operations }) {
      const hasWork = state.rollout.waves.length > 0 || operations.some(({ isRoutine }) => isRoutine !== true)
      if (!hasWork || baseline !== null) return

      const [proxies, guests] = await Promise.all([readWorkingBackends(run, state), listAnsweringGuests(run, state)])
      baseline = [proxies, guests]
      if (proxies.length > 0) ownServices = await listLabAuthoredServices(state.target)
    },

    async findBreakages(outcome) {
      // With exit code 5, another run is changing the hosts.
      const isAbandoned = outcome.exit === 5 || findStopReason(run)?.code === 'run-interrupted'
      if (baseline === null || isAbandoned || !hasStartedWork(outcome)) return []

      const [proxies, guests] = baseline
      const grace = mayBeBooting(run, outcome) ? graceSeconds.afterBoot : graceSeconds.usual
      const found = await Promise.all([
        findBrokenBackends(run, proxies, { outcome, graceSeconds: grace, lastChangeAt }),
        findUnreachableGuests(run, guests, outcome, grace),
      ])
      return found.flat()
    },
  }
}

/**
 * Whether a change is worth waiting for the proxies' next check. It may be on any host, such as a database or a router.
 * Nothing that worked depends on a new guest, and the built-in services of the access layer, such as sshd, serve no backend.
 */
function mayBreakBackends({ progress }: DeploymentRun, event: DeployEvent, ownServices: readonly string[]): boolean {
  if (event.kind === 'guest' || event.kind === 'installing' || event.kind === 'reverted') return true
  if (event.kind !== 'phase' || event.phase !== 'activated') return false
  if (event.isRollback) return true

  const { waves = [], makes = [] } = progress.rollout ?? {}
  if (event.hosts.every((name) => makes.some(({ host }) => host === name))) return false

  const ids = [event.step, ...(event.mergedSteps ?? [])]
  const steps = waves.flat().filter(({ id }) => ids.includes(id))
  return steps.some(({ layer, service }) => layer !== layers.access || ownServices.includes(service))
}

function hasStartedWork({ steps, operations = [] }: DeployOutcome): boolean {
  const work = [...steps, ...operations.filter(({ routine }) => routine !== true)]
  return work.some(({ outcome }) => outcome !== 'not-started' && outcome !== 'nothing-to-do')
}

function mayBeBooting({ progress }: DeploymentRun, { operations = [] }: DeployOutcome): boolean {
  const steps = progress.rollout?.waves.flat() ?? []
  return (
    steps.some(({ id, restarts }) => restarts !== undefined && progress.stepResults.has(id)) ||
    operations.some(({ interrupts, outcome }) => interrupts !== undefined && outcome !== 'not-started')
  )
}
