/** Completes and checks a container's `idmap`. */
import { errorFinding, hostLabPath, type Finding } from '../../renderer.ts'
import type { VmOrContainerHost } from './select-guests.ts'

/** pve-container 6.1.10, LXC.pm parse_id_maps. */
const defaultOffset = 100_000
const defaultCount = 65_536

interface IdRange {
  readonly kind: string
  readonly inside: number
  readonly outside: number
  readonly count: number
}

function parseRange(text: string): IdRange {
  const [kind = '', inside, outside, count] = text.split(' ')
  return { kind, inside: Number(inside), outside: Number(outside), count: Number(count) }
}

/** Returns the values of lxc.idmap, with the default mapping for the IDs that `given` leaves out. */
export function completeIdMap(given: readonly string[]): readonly string[] {
  return ['u', 'g'].flatMap((kind) => {
    const fill = (from: number, to: number) =>
      from < to ? [`${kind} ${from} ${defaultOffset + from} ${to - from}`] : []
    const lines: string[] = []
    let next = 0
    for (const text of given
      .filter((each) => each.startsWith(kind))
      .toSorted((a, b) => parseRange(a).inside - parseRange(b).inside)) {
      const { inside, count } = parseRange(text)
      lines.push(...fill(next, Math.min(inside, defaultCount)), text)
      next = inside + count
    }
    return [...lines, ...fill(next, defaultCount)]
  })
}

/** The inverse of `completeIdMap`. */
export function omitDefaultIdRanges(lines: readonly string[]): readonly string[] {
  return lines.filter((line) => {
    const { inside, outside, count } = parseRange(line)
    return outside !== defaultOffset + inside || inside + count > defaultCount
  })
}

export function findIdMapProblems(host: VmOrContainerHost): readonly Finding[] {
  const { idmap, privileged, clone } = host.guest.create ?? {}
  if (idmap === undefined) return []
  const error = (message: string, help: string) => [
    errorFinding('idmap-invalid', hostLabPath(host, 'create', 'idmap'), message, help),
  ]
  if (privileged === true)
    return error(`${host.name} is privileged, so its IDs are not mapped`, 'remove "idmap" or "privileged"')
  if (clone !== undefined)
    return error(`${host.name} is a clone, and keeps the ID map of its template`, 'remove "idmap"')
  const lines = completeIdMap(idmap)
  for (const [index, line] of lines.entries()) {
    const range = parseRange(line)
    if (range.outside === 0)
      return error(`"${line}" would give the container the rights of root on the node`, 'use another ID of the node')
    if (Math.max(range.inside, range.outside) + range.count >= 2 ** 32)
      return error(`"${line}" goes beyond the largest ID`, 'use IDs up to 4294967294')
    const other = lines.slice(0, index).find((each) => doRangesOverlap(parseRange(each), range))
    if (other !== undefined)
      return error(
        `"${line}" overlaps with "${other}"`,
        'use each ID once; those that you do not list are 100000 plus the ID on the node',
      )
  }
  return []
}

function doRangesOverlap(a: IdRange, b: IdRange): boolean {
  return (
    a.kind === b.kind &&
    (['inside', 'outside'] as const).some((side) => a[side] < b[side] + b.count && b[side] < a[side] + a.count)
  )
}
