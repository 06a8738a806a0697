/** Reduces the number and size of diffs for a pull request comment. The artifact contains all of them. */
import type { FileDiff } from '../bundle/diff.ts'
import { groupByKey } from '../rollout/group-by-key.ts'

/**
 * True for a new script or systemd unit that ships with quorate, as opposed to a file generated from the lab's
 * settings.
 */
export function isNewBuiltInScriptOrUnit({ path, kind }: FileDiff): boolean {
  return kind === 'new' && /^\/usr\/local\/(?:s?bin|lib|libexec)\/quorate|^\/etc\/systemd\/system\/quorate-/.test(path)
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
