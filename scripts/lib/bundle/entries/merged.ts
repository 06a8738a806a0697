/** Puts our entries into a file that others write too. */
import { entriesIn, type Entry, type Format, type Piece } from './format.ts'
import { mergeEntry } from './merge-entry.ts'

/** By name, the versions of each entry that quorate has deployed. Nodes may have recorded different ones. */
export type Versions = ReadonlyMap<string, readonly string[]>

/**
 * The text with `ours` merged into it, and without the other entries that `names` names. `previous` says which of their settings were ours. Everything
 * else stays in its place, byte by byte, and so does a setting of ours that is spelled differently. One character per byte.
 */
export function merged(
  format: Format,
  text: string,
  names: ReadonlySet<string>,
  ours: ReadonlyMap<string, string>,
  previous: Versions = new Map(),
): string {
  const placed = new Set<string>()
  const settle = ([name, is]: Entry): readonly Entry[] => {
    const wanted = ours.get(name)
    if (wanted === undefined && !names.has(name)) return [[name, is]]
    if (placed.has(name)) return []
    placed.add(name)
    const result = mergeEntry(format, is, previous.get(name) ?? [], wanted)
    return result === undefined ? [] : [[name, result]]
  }
  const pieces = format.pieces(text).map((piece): Piece => {
    const entries = piece.entries.flatMap(settle)
    const same = entries.length === piece.entries.length && entries.every(([, is], at) => is === piece.entries[at]?.[1])
    return same ? piece : { raw: entries.length === 0 ? '' : format.print(entries), entries }
  })
  const fresh = [...ours].filter(([name]) => !placed.has(name))
  return withFresh(format, pieces, fresh)
}

/** Undoes in `text` what turned `before` into `after`. Changes that others have made to other entries since then stay. */
export function reverted(format: Format, text: string, before: string, after: string): string {
  if (text === after) return before
  const [old, written] = [entriesIn(format, before), entriesIn(format, after)]
  const changed = new Set([...old.keys(), ...written.keys()].filter((name) => old.get(name) !== written.get(name)))
  const restored = new Map([...old].filter(([name]) => changed.has(name)))
  return merged(format, text, changed, restored, new Map([...written].map(([name, entry]) => [name, [entry]])))
}

function withFresh(format: Format, pieces: readonly Piece[], fresh: readonly Entry[]): string {
  const places = new Map<number, Entry[]>()
  const order = ([a]: Entry, [b]: Entry) => Number(format.follows(a, b)) - Number(format.follows(b, a))
  for (const entry of fresh.toSorted(order)) {
    const place = pieces.findLastIndex(({ entries }) => entries.some(([other]) => format.follows(entry[0], other))) + 1
    places.set(place, [...(places.get(place) ?? []), entry])
  }
  let text = ''
  for (let index = 0; index <= pieces.length; index += 1) {
    const here = places.get(index)
    if (here !== undefined) text += `${text === '' || text.endsWith('\n') ? '' : '\n'}${format.print(here)}`
    text += pieces[index]?.raw ?? ''
  }
  return text
}
