/** Finds what worked before a run changed the hosts, and does not work afterwards. It never changes the exit code. */
import { layers } from '../../../../renderers/shared/model/part.ts'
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
  const changes: { readonly at: number; readonly hosts: readonly string[] | 'all' }[] = []
  const findLastChange = (watched: readonly string[]) =>
    changes.findLast(({ hosts }) => hosts === 'all' || hosts.some((host) => watched.includes(host)))?.at ?? -Infinity

  return {
    report(event) {
      run.report(event)
      const hosts = findChangedHosts(run, event)
      if (hosts !== null) changes.push({ at: run.clock.now(), hosts })
    },

    async recordBaseline({ state, operations }) {
      const hasWork = state.rollout.waves.length > 0 || operations.some(({ isRoutine }) => isRoutine !== true)
      if (hasWork) baseline ??= await Promise.all([readWorkingBackends(run, state), listAnsweringGuests(run, state)])
    },

    async findBreakages(outcome) {
      // With exit code 5, another run is changing the hosts.
      const isAbandoned = outcome.exit === 5 || findStopReason(run)?.code === 'run-interrupted'
      if (baseline === null || isAbandoned || !hasStartedWork(outcome)) return []

      const [proxies, guests] = baseline
      const grace = mayBeBooting(run, outcome) ? graceSeconds.afterBoot : graceSeconds.usual
      const found = await Promise.all([
        findBrokenBackends(run, proxies, { outcome, graceSeconds: grace, findLastChange }),
        findUnreachableGuests(run, guests, outcome, grace),
      ])
      return found.flat()
    },
  }
}

/**
 * Returns the hosts on which a service may just have failed. Most changes can reach any host, as that of a database or
 * a router does. Those of the access layer, such as sshd's, count only for their own hosts.
 */
function findChangedHosts({ progress }: DeploymentRun, event: DeployEvent): readonly string[] | 'all' | null {
  if (event.kind === 'guest' || event.kind === 'installing' || event.kind === 'reverted') return 'all'
  if (event.kind !== 'phase' || event.phase !== 'activated') return null
  if (event.isRollback) return 'all'

  const ids = [event.step, ...(event.mergedSteps ?? [])]
  const steps = progress.rollout?.waves.flat().filter(({ id }) => ids.includes(id)) ?? []
  return steps.every(({ layer }) => layer === layers.access) ? event.hosts : 'all'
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
