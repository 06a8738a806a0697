/** Converts between a container's `idmap` and the values of lxc.idmap. */
import type { GuestLine, GuestLines } from './kind.ts'

/** pve-container 6.1.10, LXC.pm parse_id_maps. */
const defaultOffset = 100_000
const defaultCount = 65_536

export interface IdRange {
  readonly kind: string
  readonly inside: number
  readonly outside: number
  readonly count: number
}

export function parseIdRange(text: string): IdRange {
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
    const ranges = given.filter((text) => text.startsWith(kind)).map((text) => ({ text, ...parseIdRange(text) }))
    for (const { text, inside, count } of ranges.toSorted((a, b) => a.inside - b.inside)) {
      lines.push(...fill(next, Math.min(inside, defaultCount)), text)
      next = inside + count
    }
    return [...lines, ...fill(next, defaultCount)]
  })
}

/** A guest's view has the values of lxc.idmap in one line, because it has each key only once. */
const viewKey = 'lxc/idmap'

export function viewIdMap(values: readonly string[]): readonly GuestLine[] {
  return values.length === 0 ? [] : [[viewKey, values.join(';').replaceAll(/[ \t]+/g, ' ')]]
}

export function readIdMap(view: GuestLines): readonly string[] {
  return view.get(viewKey)?.split(';') ?? []
}

/** The inverse of `completeIdMap`. */
export function omitDefaultIdRanges(lines: readonly string[]): readonly string[] {
  return lines.filter((line) => {
    const { inside, outside, count } = parseIdRange(line)
    return outside !== defaultOffset + inside || inside + count > defaultCount
  })
}
