/** Formats lists of step numbers as ranges. */
import { unique } from '../../../renderers/shared/collections.ts'
import { joinWithAnd } from '../../../renderers/shared/words.ts'

/** For example "4", "4–15" or "2, 5". */
export function formatStepNumberRanges(ids: readonly number[]): string {
  return consecutiveRanges(ids)
    .map(([first, final]) => (first === final ? `${first}` : `${first}–${final}`))
    .join(', ')
}

/** For example "step 4", "steps 4 and 5" or "steps 1, 2 and 4 to 6". */
export function formatStepNumbersAsProse(ids: readonly number[]): string {
  const sorted = unique(ids).toSorted((a, b) => a - b)
  if (sorted.length === 1) return `step ${sorted[0]}`
  const items = consecutiveRanges(sorted).flatMap(([first, final]) =>
    final - first > 1 ? [`${first} to ${final}`] : unique([first, final]).map(String),
  )
  return `steps ${joinWithAnd(items)}`
}

function consecutiveRanges(sorted: readonly number[]): readonly (readonly [number, number])[] {
  const ranges: [number, number][] = []
  for (const id of sorted) {
    const current = ranges.at(-1)
    if (current !== undefined && current[1] === id - 1) current[1] = id
    else ranges.push([id, id])
  }
  return ranges
}
