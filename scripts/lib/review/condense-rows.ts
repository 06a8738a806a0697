/**
 * Condenses a long rollout to one screen. Each wave gets one row for its risk-free steps and one for each risky part.
 */
import { groupByKey, sumBy, unique } from '../../../renderers/shared/collections.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import type { RolloutTableRow } from './rollout-rows.ts'

/** Longer output does not fit on one screen. */
const screenHeightLines = 40

/**
 * Returns the rows unchanged if they fit. Otherwise merges the rows of each wave, and shows file counts instead of file
 * names.
 */
export function condenseRolloutTableRows(rows: readonly RolloutTableRow[]): readonly RolloutTableRow[] {
  const height = sumBy(rows, ({ changes, actions }) => Math.max(1, Math.min(changes.length, 4), actions.length))
  if (height <= screenHeightLines) return rows
  return [...groupByKey(rows, (row) => JSON.stringify([row.wave, isRiskFree(row) ? null : row.part])).values()].map(
    mergeRows,
  )
}

/** True if the row interrupts nothing and affects neither a group nor SSH access. */
function isRiskFree({ interrupts, steps }: RolloutTableRow): boolean {
  return interrupts.length === 0 && steps.every(({ ways, groups }) => ways.length === 0 && groups.length === 0)
}

function mergeRows(rows: readonly RolloutTableRow[]): RolloutTableRow {
  const steps = rows.flatMap((row) => row.steps).toSorted((a, b) => a.id - b.id)
  const parts = unique(rows.map(({ part }) => part))
  const files = steps.flatMap(({ writes }) => writes.flatMap(({ changes }) => changes)).length
  const summarize = (texts: readonly string[]) => {
    const [first, ...more] = new Set(texts)
    return first === undefined
      ? []
      : [more.length === 0 ? shortenCommand(first) : `${shortenCommand(first)} and ${more.length} more`]
  }
  return {
    wave: rows[0]?.wave ?? 0,
    steps,
    part: parts.join(', '),
    hosts: unique(rows.flatMap(({ hosts }) => hosts)),
    fileCount: files,
    changes: [`${parts.join(', ')}: ${pluralize(files, 'file')}`],
    actions: summarize(rows.flatMap(({ actions }) => actions)),
    // Interruptions are never abbreviated.
    interrupts: unique(rows.flatMap(({ interrupts }) => interrupts)),
  }
}

/** Shortens a long command to its first word, so that it fits on one line. */
function shortenCommand(text: string): string {
  return text.length <= 40 ? text : `${text.split(' ', 1).join()} …`
}
