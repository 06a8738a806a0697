/** Reduces the number and size of the diffs that people read. The JSON documents contain all of them. */
import { isQuorateProgram, isQuorateUnit } from '../../../renderers/shared/model/own-files.ts'
import type { FileDiff } from '../bundle/diff.ts'
import { groupByKey } from '../../../renderers/shared/collections.ts'

/**
 * True for quorate's programs, and for its systemd units while they are added or removed. A changed unit is shown,
 * because the lab's settings may have caused the change. So is anything whose text comes from the lab.
 */
export function isQuorateOwnFile(diff: FileDiff): boolean {
  const { kind, notes, asFound } = diff
  if (asFound === true || notes.length > 0) return false
  return isQuorateProgram(diff) || (isQuorateUnit(diff) && kind !== 'changed')
}

/** quorate's own programs that a part adds, changes or removes on the same hosts. */
export interface FoldedDiffs extends Pick<FileDiff, 'hosts' | 'part'> {
  /** For example "quorate's own programs, 17 new". */
  readonly summary: string
  readonly paths: readonly string[]
}

/** Units are not folded, because a new one may contain addresses and limits from the lab. */
export function foldQuoratePrograms(diffs: readonly FileDiff[]): {
  readonly shown: readonly FileDiff[]
  readonly folded: readonly FoldedDiffs[]
} {
  const isFolded = (diff: FileDiff) => isQuorateOwnFile(diff) && isQuorateProgram(diff)
  const groups = groupByKey(diffs.filter(isFolded), ({ hosts, part, kind }) => JSON.stringify([hosts, part, kind]))
  const folded = [...groups.values()].map((group) => {
    const { hosts, part, kind } = group[0] as FileDiff
    return {
      hosts,
      part,
      summary: `quorate's own programs, ${group.length} ${kind}`,
      paths: group.map(({ path }) => path),
    }
  })
  return { shown: diffs.filter((diff) => !isFolded(diff)), folded }
}

/** Merges diffs of the same file that differ only in hashes. The result shows the lines of the first host. */
export function mergeDiffsIgnoringHashes(diffs: readonly FileDiff[]): readonly FileDiff[] {
  const mergeKey = ({ path, part, kind, hunks, notes, hosts }: FileDiff) => {
    const lines = hunks?.match(/^[+-].*/gm)?.map((line) => line.replaceAll(/\b[0-9a-f]{12,64}\b/g, ''))
    return JSON.stringify([path, part, kind, notes, lines ?? hosts])
  }
  return [...groupByKey(diffs, mergeKey).values()].map((group) => ({
    ...(group[0] as FileDiff),
    hosts: group.flatMap(({ hosts }) => hosts),
  }))
}
