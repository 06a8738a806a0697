import type { FileDiff } from '../bundle/diff.ts'
import type { ChangedLineCountLookup } from './rollout-rows.ts'

/**
 * Returns a function that gives the number of changed lines for a file change, or null if the change is not in `diffs`.
 */
export function createChangedLineCountLookup(diffs: readonly FileDiff[]): ChangedLineCountLookup {
  const counts = new Map(
    diffs.flatMap((diff) =>
      diff.hosts.map((host) => [`${host}:${diff.path}`, Math.max(diff.added, diff.removed)] as const),
    ),
  )
  return (change) => counts.get(`${change.host}:${change.path}`) ?? null
}
