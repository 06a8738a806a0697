/** A long rollout for one screen: of each wave a line for what can lose nothing, and one for every risky part. */
import { grouped } from '../rollout/grouped.ts'
import type { Row } from './rollout-rows.ts'
import { plural } from '../plural.ts'

/** Of more lines nobody sees the first and the last one at the same time. */
const screen = 40

/** The rows as they are where they fit; else those of one wave put together, with the number of their files instead of the names. */
export function shortRows(rows: readonly Row[]): readonly Row[] {
  const height = rows.reduce((sum, { changes, acts }) => sum + Math.max(1, Math.min(changes.length, 4), acts.length), 0)
  if (height <= screen) return rows
  return [...grouped(rows, (row) => JSON.stringify([row.wave, isPlain(row) ? null : row.part])).values()].map(joined)
}

/** Nothing is away, and no way in is touched. */
function isPlain({ interrupts, steps }: Row): boolean {
  return interrupts.length === 0 && steps.every(({ ways, groups }) => ways.length === 0 && groups.length === 0)
}

function joined(rows: readonly Row[]): Row {
  const steps = rows.flatMap((row) => row.steps).toSorted((a, b) => a.id - b.id)
  const parts = [...new Set(rows.map(({ part }) => part))]
  const files = steps.flatMap(({ writes }) => writes.flatMap(({ changes }) => changes)).length
  const one = (texts: readonly string[]) => {
    const [first, ...more] = new Set(texts)
    return first === undefined ? [] : [more.length === 0 ? briefly(first) : `${briefly(first)} and ${more.length} more`]
  }
  return {
    wave: rows[0]?.wave ?? 0,
    steps,
    part: parts.join(', '),
    hosts: [...new Set(rows.flatMap(({ hosts }) => hosts))],
    changes: [`${parts.join(', ')}: ${plural(files, 'file')}`],
    acts: one(rows.flatMap(({ acts }) => acts)),
    // What is away is never left out.
    interrupts: [...new Set(rows.flatMap(({ interrupts }) => interrupts))],
  }
}

/** A command without what would need a second line. */
function briefly(text: string): string {
  return text.length <= 40 ? text : `${text.split(' ', 1).join()} …`
}
