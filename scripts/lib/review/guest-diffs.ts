/** Turns the diffs of guests' configurations into what people read: named settings, and each change only once. */
import { unique } from '../../../renderers/shared/collections.ts'
import { isGuestConfigPath, parseGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { displayGuestLine } from '../../../renderers/shared/guests/display.ts'
import { parseGuestPartId } from '../../../renderers/shared/guests/part-id.ts'
import { isSharedFileDiffNote, type FileDiff } from '../bundle/diff.ts'
import { abbreviateNames } from './lists.ts'

export interface DisplayedDiff extends FileDiff {
  /** Set for the settings of guests: one diff for each guest, as the JSON documents have it. */
  readonly originals?: readonly FileDiff[]
}

/** The other diffs stay as they are. A title names at most `maxNames` guests. */
export function displayGuestDiffs(diffs: readonly FileDiff[], maxNames = Infinity): readonly DisplayedDiff[] {
  const groups = Map.groupBy(diffs, (diff) => {
    const type = parseGuestConfigPath(diff.path)?.type
    if (type === undefined || diff.hunks === null || diff.kind === 'removed') return diff
    return JSON.stringify([type, diff.kind, diff.notes, listChangedLines(diff.hunks)])
  })
  return [...groups.values()].map((same) => (isGuestConfigPath(same[0]!.path) ? mergeDiffs(same, maxNames) : same[0]!))
}

function mergeDiffs(originals: readonly FileDiff[], maxNames: number): DisplayedDiff {
  const first = originals[0]!
  const isOne = originals.length === 1
  const names = abbreviateNames(unique(originals.map(nameGuest)), maxNames)
  // The unchanged settings differ between the guests.
  const hunks = isOne || first.hunks === null ? first.hunks : listChangedLines(first.hunks)
  return {
    ...first,
    hosts: unique(originals.flatMap(({ hosts }) => hosts)).toSorted(),
    path: isOne ? first.path : generalizePaths(originals),
    part: `settings of ${isOne ? '' : `${originals.length} guests: `}${names}`,
    hunks: hunks === null ? null : displayGuestHunks(hunks),
    notes: first.notes.filter((note) => !isSharedFileDiffNote(note)),
    originals,
  }
}

function listChangedLines(hunks: string): string {
  return hunks.match(/^[-+].*\n/gm)?.join('') ?? ''
}

/** The lab's name is known only for a guest with `create`. */
function nameGuest({ part, path }: FileDiff): string {
  return parseGuestPartId(part) ?? `guest ${parseGuestConfigPath(path)?.vmid}`
}

function generalizePaths(diffs: readonly FileDiff[]): string {
  const nodes = new Set(diffs.map(({ path }) => parseGuestConfigPath(path)?.node))
  const path = diffs[0]!.path.replace(/[^/]+$/, 'VMID.conf')
  return nodes.size === 1 ? path : path.replace(/(?<=\/nodes\/)[^/]+/, 'NODE')
}

/** Leaves out the line numbers, because they are not those of the file on the node. */
export function displayGuestHunks(hunks: string): string {
  const lines = hunks.split('\n').filter((line) => !line.startsWith('@@'))
  return lines.map((line) => `${line.slice(0, 1)}${displayGuestLine(line.slice(1))}`).join('\n')
}

/** True for a guest's configuration, and for the cluster's lists of backup jobs, replication jobs and HA resources. */
export function followsFromGuests({ path }: FileDiff): boolean {
  return isGuestConfigPath(path) || /^\/etc\/pve\/(?:jobs\.cfg$|replication\.cfg$|ha\/)/.test(path)
}

/** The configuration of a guest that leaves the lab stays on its node, unless the guest is among `destroyed`. */
export function markDestroyedGuests(diffs: readonly FileDiff[], destroyed: readonly string[]): readonly FileDiff[] {
  const isDestroyed = ({ kind, part }: FileDiff) =>
    kind === 'removed' && destroyed.includes(parseGuestPartId(part) ?? '')
  return diffs.map((diff) => (isDestroyed(diff) ? { ...diff, notes: [] } : diff))
}
