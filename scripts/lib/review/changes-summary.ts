/** Summarizes diffs, and reduces how many of them people read. The JSON documents contain all of them. */
import { isRemovedFileLeftOnHost, type FileDiff } from '../bundle/diff.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { isApplicationDefinition, isQuorateProgram, isQuorateUnit } from '../../../renderers/shared/model/own-files.ts'
import { formatLabelCounts } from './lists.ts'

const outcomes = ['new', 'changed', 'removed', 'no longer managed'] as const

function classifyFileDiff(diff: FileDiff): (typeof outcomes)[number] {
  return isRemovedFileLeftOnHost(diff) ? 'no longer managed' : diff.kind
}

/** For example "5 files on 3 hosts: 2 new, 3 changed", or "no changes". */
export function summarizeFileChangeCounts(diffs: readonly FileDiff[]): string {
  if (diffs.length === 0) return 'no changes'
  const hosts = new Set(diffs.flatMap((diff) => diff.hosts)).size
  const kinds = diffs.flatMap((diff) => diff.hosts.map(() => classifyFileDiff(diff)))
  return `${pluralize(kinds.length, 'file')} on ${pluralize(hosts, 'host')}: ${formatLabelCounts(outcomes, kinds)}`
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

/**
 * True for quorate's programs, and for its systemd units while they are added or removed. A changed unit is shown,
 * because the lab's settings may have caused the change. So is anything whose text comes from the lab, except for an
 * application's definition that only follows the application's other files.
 */
export function isQuorateOwnFile(diff: FileDiff): boolean {
  const { kind, notes, asFound, hunks } = diff
  if (asFound === true || notes.length > 0) return false
  if (isApplicationDefinition(diff))
    return kind === 'removed' || (hunks !== null && !/^[+-](?:folder|probe) /m.test(hunks))
  return isQuorateProgram(diff) || (isQuorateUnit(diff) && kind !== 'changed')
}

/** quorate's own programs that a part adds, changes or removes on the same hosts. */
export interface FoldedDiffs extends Pick<FileDiff, 'hosts' | 'part'> {
  /** For example "quorate's own programs, 17 new". */
  readonly summary: string
  readonly paths: readonly string[]
}

/** Units are not folded, because a new one may contain addresses and limits from the lab. */
export function foldQuoratePrograms(diffs: readonly FileDiff[]): { shown: FileDiff[]; folded: FoldedDiffs[] } {
  const isFolded = (diff: FileDiff) =>
    isQuorateOwnFile(diff) && (isQuorateProgram(diff) || isApplicationDefinition(diff))
  const groups = Map.groupBy(diffs.filter(isFolded), ({ hosts, part, kind }) => JSON.stringify([hosts, part, kind]))
  const folded = [...groups.values()].map((group) => {
    const { hosts, part, kind } = group[0] as FileDiff
    const paths = group.map(({ path }) => path)
    const what = group.some(isApplicationDefinition) ? "quorate's own files" : "quorate's own programs"
    return { hosts, part, summary: `${what}, ${group.length} ${kind}`, paths }
  })
  return { shown: diffs.filter((diff) => !isFolded(diff)), folded }
}

/** Merges diffs of the same file that differ only in hashes. The result shows the lines of the first host. */
export function mergeDiffsIgnoringHashes(diffs: readonly FileDiff[]): readonly FileDiff[] {
  const mergeKey = ({ path, part, kind, hunks, notes, hosts }: FileDiff) => {
    const lines = hunks?.match(/^[+-].*/gm)?.map((line) => line.replaceAll(/\b[0-9a-f]{12,64}\b/g, ''))
    return JSON.stringify([path, part, kind, notes, lines ?? hosts])
  }
  const groups = [...Map.groupBy(diffs, mergeKey).values()]
  return groups.map((group) => ({ ...group[0]!, hosts: group.flatMap(({ hosts }) => hosts) }))
}
