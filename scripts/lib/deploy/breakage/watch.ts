/** Compares what works after a run with what worked before it, and turns a difference into the run's failure. */
import { parseApplicationPartId } from '../../../../renderers/shared/model/application.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import { listLabAuthoredServices } from '../../bundle/lab-authored-services.ts'
import type { Breakage, RunFailure } from '../../engine/outcome.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { markRolloutStepConfirmed, type RolloutState } from '../../engine/step/rollout-state.ts'
import { tolerateLostConnection } from '../../hosts/call-errors.ts'
import type { DeployEvent, DeployEventListener } from '../../hosts/event.ts'
import { findStopReason } from '../../hosts/stop.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { RunPlan } from '../plan-run.ts'
import { watchBackends } from './backends.ts'
import type { BaselineReader, Comparison, Moment } from './comparison.ts'
import { watchEndpoints } from './endpoints.ts'
import { watchGuests } from './guests.ts'
import { watchProbes } from './probes.ts'
import { readProxyBaselines, type ProxyBaseline } from './proxies.ts'
import { findRunScope } from './scope.ts'
import { watchStorages } from './storages.ts'
import { addRemainingBreakages } from './verdict.ts'

export interface BreakageWatch {
  /** Replaces the run's listener, to learn when the hosts change. */
  readonly report: DeployEventListener
  /** Call it before a plan is carried out. Asks the hosts only for the first plan that changes more than records. */
  readonly recordBaseline: (plan: RunPlan) => Promise<void>
  /** For the run's steps. */
  readonly watchStepBackends: NonNullable<DeploymentRun['watchStepBackends']>
  /** Call it after the last step. */
  compare(run: Moment['run']): Promise<readonly Breakage[]>
  /** Call it after the rollback of the part's step. Whether the probes that passed before the run pass again. */
  isHealthyAsBefore(run: Moment['run'], part: NonNullable<Moment['only']>): Promise<boolean>
  /**
   * Call it last. Compares again if a step has failed, or if a rollback or a destruction has followed `compare`.
   * Records what remains broken, and returns how the run ends in view of that. Needs no lease.
   */
  finish(run: Moment['run'], ending: RunFailure | null): Promise<RunFailure | null>
}

export function watchForBreakages(first: DeploymentRun): BreakageWatch {
  let comparisons: readonly Comparison[] | null = null
  let latest: RolloutState | null = null
  let ownServices: readonly string[] = []
  let lastChangeAt: number | null = null
  let compared: readonly Breakage[] | null = null
  let proxies: readonly ProxyBaseline[] = []

  const watchProxies: BaselineReader = async (run, state, scope) => {
    proxies = await readProxyBaselines(run, state)
    return watchBackends(proxies, scope)
  }
  const readers = [watchGuests, watchStorages, watchProxies, watchProbes, watchEndpoints]

  const findBreakages = async (run: Moment['run'], isDeployed: boolean) => {
    if (comparisons === null || latest === null || !hasStartedWork(run)) return []
    const moment = { run, state: markAppliedSteps(run, latest), isDeployed, lastChangeAt }
    return omitProbesOfUnreachableGuests((await mapConcurrently(comparisons, (compare) => compare(moment))).flat())
  }

  return {
    report(event) {
      first.report(event)
      if (mayBreakBackends(first, event, ownServices)) lastChangeAt = first.clock.now()
    },

    async recordBaseline({ state, operations }) {
      latest = state
      const hasWork = state.rollout.waves.length > 0 || operations.some(({ isRoutine }) => isRoutine !== true)
      if (!hasWork || comparisons !== null) return

      const scope = findRunScope(state, operations)
      comparisons = await mapConcurrently(readers, (read) => read(first, state, scope))
      ownServices = await listLabAuthoredServices(state.target)
    },

    async watchStepBackends(step) {
      if (proxies.length === 0 || step.parts.every((part) => parseApplicationPartId(part) === null)) return null
      const { watchApplicationBackends } = await import('../apps/backend-health.ts')
      return await watchApplicationBackends(first, markAppliedSteps(first, latest!), step, proxies)
    },

    async compare(run) {
      compared = await findBreakages(run, true)
      return compared
    },

    async isHealthyAsBefore(run, only) {
      const moment = { run, state: markAppliedSteps(run, latest!), isDeployed: false, lastChangeAt, only }
      const broken = await comparisons![readers.indexOf(watchProbes)]!(moment)
      return broken.length === 0
    },

    async finish(run, ending) {
      const { operations, rollbackResults } = run.progress
      // With exit code 5, another run is changing the hosts.
      if (ending?.exit === 5 || findStopReason(run)?.code === 'run-interrupted') return ending

      const isRolledBack = rollbackResults.size > 0
      const hasDestroyed = operations.listRecords().some(({ destroyed }) => destroyed !== undefined)
      const isCurrent = !isRolledBack && !hasDestroyed
      // Nodes that are down must not turn the run's failure into one of the lease.
      const keepLease = async () => {
        await run.keepLease?.().catch(tolerateLostConnection)
      }
      const compareAgain = () => findBreakages({ ...run, keepLease }, compared !== null && !isRolledBack)
      const broken = (isCurrent ? compared : null) ?? (await compareAgain())

      if (broken.length > 0) run.progress.notices = { ...run.progress.notices, broken }
      return addRemainingBreakages(ending, broken)
    },
  }
}

/**
 * Whether a change can affect a backend. It may be on any host, such as a database or a router. Nothing that worked
 * depends on a new guest, and the built-in services of the access layer, such as sshd, serve no backend.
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

function hasStartedWork({ progress }: DeploymentRun): boolean {
  const operations = progress.operations.listRecords().filter(({ isRoutine }) => isRoutine !== true)
  return (
    progress.stepResults.values().some(({ kind }) => kind !== 'not-started') ||
    operations.some(({ status }) => status === 'done' || status === 'failed')
  )
}

function markAppliedSteps({ progress }: DeploymentRun, state: RolloutState): RolloutState {
  const { stepResults, rollbackResults } = progress
  const steps = state.rollout.waves.flat()
  const applied = steps.filter(({ id }) => stepResults.get(id)?.kind === 'confirmed' && !rollbackResults.has(id))
  return applied.reduce((each, { writes, part }) => markRolloutStepConfirmed(each, { writes, parts: [part] }), state)
}

/** They would only repeat that the guest does not answer. */
function omitProbesOfUnreachableGuests(broken: readonly Breakage[]): readonly Breakage[] {
  const guests = new Set(broken.filter(({ kind }) => kind === 'guest').map(({ name }) => name))
  return broken.filter(({ kind, hosts }) => kind !== 'probe' || !hosts.every((host) => guests.has(host)))
}
