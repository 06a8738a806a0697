/**
 * Shortens soaks (the health watch after a step) during a rehearsal. Each kind of step gets one full soak, normally on
 * its first host. The kind that ends the rollout gets it on the last host, because the end is monitored anyway. Other
 * hosts get a shorter soak, and unit-monitor.ts keeps checking their units while the rollout continues.
 */
import type { Clock } from '../clock.ts'
import type { DeployEvent } from '../hosts/event.ts'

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
