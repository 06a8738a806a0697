/** What a traffic check has found. */
import type { Snippet } from '../../../../renderers/renderer.ts'

export interface Findings {
  /** What stops the run. */
  readonly blockers: readonly Blocker[]
  readonly warnings: readonly string[]
  readonly snippets: readonly Snippet[]
}

export interface Blocker {
  readonly hosts: readonly string[]
  readonly what: string
  readonly fix: string
  /** The values for --accept-outage that turn it into a warning. */
  readonly ids: readonly string[]
}

export const noFindings: Findings = { blockers: [], warnings: [], snippets: [] }

/** The distinct items, sorted: "a, b, c and 4 more". */
export function shortList(items: readonly string[], maximum = 6): string {
  const all = [...new Set(items)].toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
  return all.length <= maximum ? all.join(', ') : `${all.slice(0, maximum).join(', ')} and ${all.length - maximum} more`
}
