/** Merges the entries that quorate manages into a file shared with other writers. */
import { parseConfigEntries, type ConfigEntry, type SharedFileFormat, type ConfigChunk } from './format.ts'
import { mergeConfigEntry } from './merge-entry.ts'

/**
 * The deployed versions of each entry, by name. There can be several, because nodes may have recorded different ones.
 */
export type DeployedEntryVersions = ReadonlyMap<string, readonly string[]>

/**
 * Merges `ours` into the text, and removes the entries that are in `names` but not in `ours`. `previous` determines
 * which of their settings quorate managed. Everything else is preserved byte for byte, including our settings if only
 * their spelling differs. The text has one character per byte.
 */
export function mergeSharedFile(
  format: SharedFileFormat,
  text: string,
  names: ReadonlySet<string>,
  ours: ReadonlyMap<string, string>,
  previous: DeployedEntryVersions = new Map(),
): string {
  const placed = new Set<string>()
  const mergeExisting = ([name, current]: ConfigEntry): readonly ConfigEntry[] => {
    const wanted = ours.get(name)
    if (wanted === undefined && !names.has(name)) return [[name, current]]
    if (placed.has(name)) return []
    placed.add(name)
    const result = mergeConfigEntry(format, current, previous.get(name) ?? [], wanted)
    return result === undefined ? [] : [[name, result]]
  }
  const chunks = format.split(text).map((chunk): ConfigChunk => {
    const entries = chunk.entries.flatMap(mergeExisting)
    const same =
      entries.length === chunk.entries.length && entries.every(([, current], at) => current === chunk.entries[at]?.[1])
    return same ? chunk : { raw: entries.length === 0 ? '' : format.print(entries), entries }
  })
  const newEntries = [...ours].filter(([name]) => !placed.has(name))
  return insertNewEntries(format, chunks, newEntries)
}

/** Reverts the change from `before` to `after` in `text`. Later changes by other writers to other entries are kept. */
export function revertSharedFile(format: SharedFileFormat, text: string, before: string, after: string): string {
  if (text === after) return before
  const [old, written] = [parseConfigEntries(format, before), parseConfigEntries(format, after)]
  const changed = new Set([...old.keys(), ...written.keys()].filter((name) => old.get(name) !== written.get(name)))
  const restored = new Map([...old].filter(([name]) => changed.has(name)))
  return mergeSharedFile(format, text, changed, restored, new Map([...written].map(([name, entry]) => [name, [entry]])))
}

function insertNewEntries(
  format: SharedFileFormat,
  chunks: readonly ConfigChunk[],
  newEntries: readonly ConfigEntry[],
): string {
  const insertions = new Map<number, ConfigEntry[]>()
  const order = ([a]: ConfigEntry, [b]: ConfigEntry) => Number(format.follows(a, b)) - Number(format.follows(b, a))
  for (const entry of newEntries.toSorted(order)) {
    const position =
      chunks.findLastIndex(({ entries }) => entries.some(([other]) => format.follows(entry[0], other))) + 1
    insertions.set(position, [...(insertions.get(position) ?? []), entry])
  }
  let text = ''
  for (let index = 0; index <= chunks.length; index += 1) {
    const here = insertions.get(index)
    if (here !== undefined) text += `${text === '' || text.endsWith('\n') ? '' : '\n'}${format.print(here)}`
    text += chunks[index]?.raw ?? ''
  }
  return text
}
