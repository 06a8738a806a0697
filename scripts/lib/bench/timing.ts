/** Times competing tasks in alternation, so that background load affects them all equally. */
import { mapValues } from '../../../renderers/shared/collections.ts'

export interface TimingStats {
  /** In milliseconds. */
  readonly median: number
  readonly fastest: number
  readonly slowest: number
}

/** Runs the tasks round-robin, `runs` times each, after one warm-up round that is not counted. */
export async function timeTasksRoundRobin<Name extends string>(
  tasks: Readonly<Record<Name, () => Promise<unknown>>>,
  runs: number,
): Promise<Readonly<Record<Name, TimingStats>>> {
  const names = Object.keys(tasks) as Name[]
  const times = new Map<Name, number[]>(names.map((name) => [name, []]))
  for (let run = 0; run <= runs; run += 1) {
    for (const name of names) {
      const start = performance.now()
      await tasks[name]()
      if (run > 0) times.get(name)?.push(performance.now() - start)
    }
  }
  return mapValues(Object.fromEntries(times), summarizeTimings) as Record<Name, TimingStats>
}

/** Expects at least one value. */
export function summarizeTimings(times: readonly number[]): TimingStats {
  const sorted = times.toSorted((a, b) => a - b)
  const half = Math.floor(sorted.length / 2)
  const upper = sorted[half] ?? 0
  const median = sorted.length % 2 === 1 ? upper : (upper + (sorted[half - 1] ?? upper)) / 2
  return { median, fastest: sorted[0] ?? 0, slowest: sorted.at(-1) ?? 0 }
}

/** Returns the wall-clock time of one run. */
export async function measureSeconds(task: () => Promise<unknown>): Promise<number> {
  const start = performance.now()
  await task()
  return (performance.now() - start) / 1000
}
