/**
 * Shortens soaks (the health watch after a step) during a rehearsal. Each kind of step gets one full soak, normally on
 * its first host. The kind that ends the rollout gets it on the last host, because the end is monitored anyway. Other
 * hosts get a shorter soak, and a `UnitMonitor` keeps checking their units while the rollout continues.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Clock } from '../clock.ts'
import type { DeployEvent } from '../hosts/event.ts'
import { systemdUnitMinUptimeSeconds } from '../rollout/duration.ts'
import type { Step } from '../rollout/rollout.ts'
import type { HostAction } from '../../../renderers/shared/model/host-effect.ts'
import type { RehearsalMachine } from './machines/machine.ts'

export interface SoakShortener {
  /** The clock for the deployment. It skips ahead while every running step is only waiting out a shortened soak. */
  readonly clock: Clock
  /** Must receive every event before any other listener. */
  onEvent(event: DeployEvent): void
  /** The IDs of the steps whose soak was shortened. */
  shortened(): readonly number[]
}

/** How many times faster a shortened soak ends. */
const speedUp = 8
/**
 * A sleep up to this length counts as polling for a daemon that is not up yet. A longer sleep counts as a soak, which
 * only checks that healthy daemons stay healthy.
 */
const maxPollMs = 1000
/** The interval at which a soak checks whether other steps are busy. */
const sliceMs = 100

interface RunningStep {
  readonly ids: readonly number[]
  readonly kind: string
  /** How far the clock was ahead when the step began. */
  readonly aheadMs: number
}

/** Soaks are not shortened from step `fullSoaksFrom` on. */
export function createSoakShortener(wall: Clock, fullSoaksFrom: number): SoakShortener {
  const kinds = new Map<number, string>()
  const completedKinds = new Set<string>()
  const running = new Map<number, RunningStep>()
  const shortened = new Set<number>()
  /** The kinds of the steps in the last wave, by step ID. */
  let lastWave = new Map<number, string | undefined>()
  let [aheadMs, soaking, hasFailed] = [0, 0, false]
  const now = () => wall.now() + aheadMs
  const isKindInLastWave = (id: number) => [...lastWave.values()].includes(kinds.get(id))
  const isSoakedElsewhere = ({ ids, kind }: RunningStep) =>
    ids.every((id) => id < fullSoaksFrom && !lastWave.has(id)) &&
    (completedKinds.has(kind) || ids.every(isKindInLastWave))
  /** Skip ahead only if every running step is soaking, because any other work needs real time. */
  const canSkipAhead = () =>
    !hasFailed && running.size > 0 && soaking === running.size && [...running.values()].every(isSoakedElsewhere)

  const soak = async (ms: number) => {
    const [due, earliest] = [now() + ms, wall.now() + ms / speedUp]
    soaking += 1
    try {
      while (now() < due) {
        await wall.sleep(Math.min(sliceMs, due - now()))
        if (now() >= due || wall.now() < earliest || !canSkipAhead()) continue
        aheadMs += due - now()
        for (const { ids } of running.values()) for (const id of ids) shortened.add(id)
      }
    } finally {
      soaking -= 1
    }
  }

  const onEvent = (event: DeployEvent) => {
    if (event.kind === 'planned') {
      for (const { id, part, writes, reloaded } of event.rollout.waves.flat())
        kinds.set(id, JSON.stringify([part, writes.map(({ acts }) => acts), reloaded]))
      lastWave = new Map(event.rollout.waves.at(-1)?.map(({ id }) => [id, kinds.get(id)]))
    }
    if (event.kind === 'failed') {
      // Undo the time skipped during this step, because the rollback timers on the hosts run on real time.
      aheadMs = running.get(event.step)?.aheadMs ?? aheadMs
      hasFailed = true
    }
    if (event.kind !== 'phase') return
    const ids = [event.step, ...(event.mergedSteps ?? [])]
    const kind = JSON.stringify(ids.map((id) => kinds.get(id)))
    if (event.phase === 'gated') running.set(event.step, { ids, kind, aheadMs })
    if (event.phase !== 'probed') return
    running.delete(event.step)
    completedKinds.add(kind)
  }

  return {
    clock: { ...wall, now, sleep: (ms) => (ms > maxPollMs ? soak(ms) : wall.sleep(ms)) },
    onEvent,
    shortened: () => [...shortened].toSorted((a, b) => a - b),
  }
}

/** Keeps checking the units of a step for the rest of the real soak time. */
export interface UnitMonitor {
  /** Must receive every deployment event. */
  onEvent(event: DeployEvent): void
  /** Waits until the units of these steps have been watched long enough, then returns one sentence per problem. */
  collectProblems(steps: readonly number[]): Promise<readonly string[]>
}

interface WatchedUnit {
  readonly step: number
  readonly host: string
  readonly unit: string
  readonly at: number
  /** The unit's state when the step passed its probes. */
  readonly initialState: Promise<string>
}

export function createUnitMonitor(machine: (host: string) => Pick<RehearsalMachine, 'exec'>): UnitMonitor {
  let steps = new Map<number, Step>()
  /** The latest start, reload or restart of each unit, keyed by host and unit. */
  const watched = new Map<string, WatchedUnit>()
  /** By host, when a step was last activated there. */
  const lastActivated = new Map<string, number>()
  const queryState = async (host: string, unit: string) => {
    const { stdout } = await machine(host).exec(['systemctl', 'show', '--property=ActiveState,InvocationID,Type', unit])
    return stdout.trim().split('\n').toSorted().join(' ')
  }
  const watchUnits = ({ id, writes }: Step) => {
    const at = Date.now()
    for (const { host, acts } of writes) {
      for (const unit of listLoadedUnits(acts)) {
        const initialState = queryState(host, unit).catch(() => '')
        watched.set(`${host} ${unit}`, { step: id, host, unit, at, initialState })
      }
    }
  }
  return {
    onEvent(event) {
      if (event.kind === 'planned') steps = new Map(event.rollout.waves.flat().map((step) => [step.id, step]))
      if (event.kind !== 'phase' || event.isRollback) return
      if (event.phase === 'activated') for (const host of event.hosts) lastActivated.set(host, Date.now())
      if (event.phase !== 'probed') return
      for (const id of [event.step, ...(event.mergedSteps ?? [])]) {
        const step = steps.get(id)
        if (step !== undefined) watchUnits(step)
      }
    },
    async collectProblems(shortened) {
      const all = [...watched.values()].filter(({ step }) => shortened.includes(step))
      const problems = all.map(async ({ step, host, unit, at, initialState }) => {
        await sleep(Math.max(0, at + systemdUnitMinUptimeSeconds * 1000 - Date.now()))
        const [before, now] = [await initialState, await queryState(host, unit)]
        if (before === now || before.includes('Type=oneshot')) return []
        const isUp = now.includes('ActiveState=active')
        // A later step on the host may have restarted this unit through another unit.
        if (isUp && (lastActivated.get(host) ?? 0) > at) return []
        const since = `within ${systemdUnitMinUptimeSeconds} s of passing the health check of step ${step}`
        return [`${unit} on ${host} ${isUp ? 'exited and was restarted' : 'went down'} ${since}`]
      })
      return (await Promise.all(problems)).flat()
    },
  }
}

/** Returns the units that the actions start, reload or restart. */
export function listLoadedUnits(actions: readonly HostAction[]): readonly string[] {
  const unitActions = actions.filter((action) => 'unit' in action)
  return unitActions.filter((action) => ['start', 'reload', 'restart'].includes(action.do)).map(({ unit }) => unit)
}
