/** Fewer and shorter diffs for a comment. The artifact has them all. */
import type { FileDiff } from '../bundle/diff.ts'
import { grouped } from '../rollout/grouped.ts'

/** Scripts and units that quorate ships, and that no key of the lab writes line by line. */
export function isOwnScript({ path, kind }: FileDiff): boolean {
  return kind === 'new' && /^\/usr\/local\/(?:s?bin|lib|libexec)\/quorate|^\/etc\/systemd\/system\/quorate-/.test(path)
}

/** Diffs of one file that are the same except for hashes become one, with the lines of the first host. */
export function mergeByHash(diffs: readonly FileDiff[]): readonly FileDiff[] {
  const keyOf = ({ path, part, kind, hunks, notes, hosts }: FileDiff) => {
    const lines = hunks?.match(/^[+-].*/gm)?.map((line) => line.replaceAll(/\b[0-9a-f]{12,64}\b/g, ''))
    return JSON.stringify([path, part, kind, notes, lines ?? hosts])
  }
  return [...grouped(diffs, keyOf).values()].map((same) => ({
    ...(same[0] as FileDiff),
    hosts: same.flatMap(({ hosts }) => hosts),
  }))
}
