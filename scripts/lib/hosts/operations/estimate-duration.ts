/** Estimates the duration of a run, by following the order of runner.ts and run/execute-run.ts. Pure. */
import { groupByKey } from '../../../../renderers/shared/collections.ts'
import type { Rollout, Step } from '../../rollout/rollout.ts'
import { addDurations, type DurationEstimate } from '../../rollout/typical-times.ts'
import { addRebootToStepSeconds } from '../../rollout/duration.ts'
import { operationId, type OperationDescription, type OperationTiming } from './operation.ts'

export type TimedOperation = Pick<
  OperationDescription,
  'kind' | 'subject' | 'when' | 'steps' | 'needs' | 'queue' | 'duration'
>

/** Work that runs in parallel counts once. Nothing is assumed to fail. */
export function estimateRunDuration(
  operations: readonly TimedOperation[],
  { waves }: Pick<Rollout, 'waves'> = { waves: [] },
): DurationEstimate {
  const run = createTimeline()
  const select = (timing: OperationTiming) => operations.filter(({ when }) => when === timing)
  const [before, after] = [indexByStep(select('before-step')), indexByStep(select('after-step'))]
  const runStep = (step: Step, start: number) =>
    run(after(step), run(before(step), start) + addRebootToStepSeconds(step))
  const rolloutStart = run(select('before-rollout'), run(select('first'), 0))
  const rolloutEnd = waves.reduce(
    (start, wave) => wave.reduce((end, step) => Math.max(end, runStep(step, start)), start),
    rolloutStart,
  )
  return {
    ...addDurations(operations.map(({ duration }) => duration)),
    seconds: run(select('after-rollout'), rolloutEnd),
  }
}

/** The returned function starts operations at a time, and returns the time at which the last has ended. */
function createTimeline(): (operations: readonly TimedOperation[], start: number) => number {
  const ends = new Map<string, number>()
  const queueEnds = new Map<string | undefined, number>()
  const runOnce = (operation: TimedOperation, earliest: number): number => {
    const { queue, needs = [], duration } = operation
    const known = ends.get(operationId(operation))
    if (known !== undefined) return known
    const start = Math.max(earliest, queueEnds.get(queue) ?? 0, ...needs.map((id) => ends.get(id) ?? 0))
    const end = start + duration.seconds
    ends.set(operationId(operation), end)
    if (queue !== undefined) queueEnds.set(queue, end)
    return end
  }
  return (operations, start) =>
    [...groupByKey(operations, ({ kind }) => kind).values()].reduce(
      (earliest, batch) => batch.reduce((end, operation) => Math.max(end, runOnce(operation, earliest)), earliest),
      start,
    )
}

function indexByStep(operations: readonly TimedOperation[]): (step: Step) => readonly TimedOperation[] {
  const pairs = operations.flatMap((operation) => (operation.steps ?? []).map((id) => ({ id, operation })))
  const index = groupByKey(pairs, ({ id }) => id)
  return ({ id }) => index.get(id)?.map(({ operation }) => operation) ?? []
}
