/** One-line summaries of changes. */
import { isRemovedFileLeftOnHost, type FileDiff } from '../bundle/diff.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { sumBy } from '../../../renderers/shared/collections.ts'

const outcomes = ['new', 'changed', 'removed', 'no longer managed'] as const

function classifyFileDiff(diff: FileDiff): (typeof outcomes)[number] {
  return isRemovedFileLeftOnHost(diff) ? 'no longer managed' : diff.kind
}

/** For example "5 files on 3 hosts: 2 new, 3 changed", or "no changes". */
export function summarizeFileChangeCounts(diffs: readonly FileDiff[]): string {
  if (diffs.length === 0) return 'no changes'
  const hosts = new Set(diffs.flatMap((diff) => diff.hosts)).size
  const files = sumBy(diffs, (diff) => diff.hosts.length)
  const kinds = outcomes.flatMap((kind) => {
    const count = sumBy(
      diffs.filter((diff) => classifyFileDiff(diff) === kind),
      (diff) => diff.hosts.length,
    )
    return count === 0 ? [] : [`${count} ${kind}`]
  })
  return `${pluralize(files, 'file')} on ${pluralize(hosts, 'host')}: ${kinds.join(', ')}`
}

/** For example "new, 14 lines", "+1 −2" or "removed". */
export function summarizeFileDiff(diff: FileDiff): string {
  const { added, removed, hunks } = diff
  const kind = classifyFileDiff(diff)
  if (kind === 'no longer managed') return kind
  if (kind === 'new') return `new, ${pluralize(added, 'line')}`
  if (kind === 'removed') return `removed, ${pluralize(removed, 'line')}`
  return hunks === '' ? 'content unchanged' : `+${added} −${removed}`
}

/** Explains why a file has no line-by-line diff. */
export function describeOmittedDiff({ added, removed }: FileDiff): string {
  return `no diff is shown, because it is too large or the content is not available (${pluralize(removed, 'line')} before, ${pluralize(added, 'line')} after)`
}
