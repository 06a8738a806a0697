/** The result of a traffic check. */
import type { ConfigSnippet } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

export interface FirewallCheckFindings {
  /** The findings that stop the run. */
  readonly blockers: readonly BlockingFirewallFinding[]
  readonly warnings: readonly string[]
  readonly snippets: readonly ConfigSnippet[]
}

export interface BlockingFirewallFinding {
  readonly hosts: readonly string[]
  readonly what: string
  readonly fix: string
  /** The --accept-outage values that turn this blocker into a warning. */
  readonly ids: readonly string[]
}

export const emptyFirewallCheckFindings: FirewallCheckFindings = { blockers: [], warnings: [], snippets: [] }

/** Sorts and deduplicates the items, and formats them like "a, b, c and 4 more". */
export function formatSortedShortList(items: readonly string[], maximum = 6): string {
  const all = unique(items).toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
  return all.length <= maximum ? all.join(', ') : `${all.slice(0, maximum).join(', ')} and ${all.length - maximum} more`
}
