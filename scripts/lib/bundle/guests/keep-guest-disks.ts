/** A disk never shrinks and is never removed, whatever the lab or a rollback wants. */
import { isDiskKey } from '../../../../renderers/shared/guests/keys.ts'

const anyLine = /^([^:\n]+): ([^,\n]*)(.*)\n/gm

/** The lines of a guest's view that start with the size of a disk. */
function matchDiskLines(view: string): readonly RegExpMatchArray[] {
  return [...view.matchAll(anyLine)].filter(([, key = '']) => isDiskKey(key))
}

const mebibytesPerUnit: Readonly<Record<string, number>> = { K: 1 / 1024, M: 1, G: 1024, T: 1024 * 1024 }

/** NaN for a value that is not a size, such as the version of a TPM. */
export function parseMebibytes(size: string): number {
  return Number(size.slice(0, -1)) * (mebibytesPerUnit[size.slice(-1)] ?? NaN)
}

/** Lists the disks that are larger in the `current` view than in the `wanted` one, as a rollback leaves them. */
export function findLargerDisks(
  wanted: string,
  current: string,
): readonly { readonly key: string; readonly wanted: string; readonly size: string; readonly line: string }[] {
  const sizes = new Map(matchDiskLines(current).map(([, key, size]) => [key, size]))
  return matchDiskLines(wanted).flatMap(([, key = '', wantedSize = '', rest]) => {
    const size = sizes.get(key) ?? ''
    const isLarger = parseMebibytes(size) > parseMebibytes(wantedSize)
    return isLarger ? [{ key, wanted: wantedSize, size, line: `${key}: ${size}${rest}\n` }] : []
  })
}

/**
 * Returns the lab's entries with the sizes of the disks that are already larger, because a disk cannot shrink. A size
 * below the `deployed` one remains, so that the planner refuses that edit.
 */
export function keepLargerDisks(
  entries: ReadonlyMap<string, string>,
  current: string,
  deployed: string,
): ReadonlyMap<string, string> {
  const wanted = [...entries.values()].join('')
  const reduced = findLargerDisks(wanted, deployed).map(({ key }) => key)
  const larger = findLargerDisks(wanted, current).filter(({ key }) => !reduced.includes(key))
  return new Map([...entries, ...larger.map(({ key, line }) => [key, line] as const)])
}

/**
 * Returns the `reverted` view with the disks of the `current` one, because a disk cannot shrink and is never removed.
 * Backup flags are still reverted.
 */
export function keepGuestDisks(reverted: string, current: string): string {
  const flags = new Map(matchDiskLines(reverted).map(([, key, , rest]) => [key, rest]))
  const disks = matchDiskLines(current).map(([, key, size, rest]) => `${key}: ${size}${flags.get(key) ?? rest}\n`)
  return reverted.replaceAll(anyLine, (line, key: string) => (isDiskKey(key) ? '' : line)) + disks.join('')
}
