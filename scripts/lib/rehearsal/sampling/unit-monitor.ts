/**
 * If a rehearsal shortens the health watch after a step (the soak), keeps checking the step's units for the rest of the
 * real soak time while the rollout continues.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { DeployEvent } from '../../hosts/event.ts'
import { systemdUnitMinUptimeSeconds } from '../../rollout/duration.ts'
import type { Step } from '../../rollout/rollout.ts'
import type { RehearsalMachine } from '../machines/machine.ts'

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

const loadingActions: readonly string[] = ['start', 'reload', 'restart']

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
      for (const action of acts) {
        if (!('unit' in action) || !loadingActions.includes(action.do)) continue
        const initialState = queryState(host, action.unit).catch(() => '')
        watched.set(`${host} ${action.unit}`, { step: id, host, unit: action.unit, at, initialState })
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
