/** Formats the keys that `quorate explain WORD` found. */
import type { SchemaKeyDoc } from '../../definition/schema/key-docs.ts'
import { formatTextTable } from './text-table.ts'

const maxRows = 20

/** `matches` must not be empty. `columns` is the available width in characters. */
export function formatKeyMatches(matches: readonly SchemaKeyDoc[], columns: number): string {
  const rows = matches.slice(0, maxRows).map(({ key, title, description }) => [[key], [description || title]])
  const more = matches.length > maxRows ? `… and ${matches.length - maxRows} more; --json lists them all\n` : ''
  const table = formatTextTable(['matching key', 'description'], rows, columns)
  return `${table}${more}\nFor details, run:  quorate explain ${matches[0]?.key}\n`
}
