/** Merges the entries that quorate manages into a file shared with other writers. */
import { resolveNicAliases, restoreNicAliases } from '../../../../renderers/shared/guests/nic-aliases.ts'
import {
  isEmptyParent,
  parseSharedConfigFileEntries,
  type SharedConfigFileEntry,
  type SharedConfigFileFormat,
  type SharedConfigFileTextSpan,
} from './format.ts'
import { threeWayMergeConfigEntry } from './merge-entry.ts'

/**
 * The deployed versions of each entry, by name. There can be several, because nodes may have recorded different ones.
 */
export type DeployedConfigEntryVersions = ReadonlyMap<string, readonly string[]>

/**
 * Merges quorate's entries (`ours`) into the text, and removes the entries that are in `names` but not in `ours`.
 * `previous` says which settings of those entries quorate managed before. Everything else is preserved byte for byte. A
 * managed setting is also left alone if only its spelling differs. The text has one character per byte.
 */
export function mergeIntoSharedConfigFile(
  format: SharedConfigFileFormat,
  text: string,
  names: ReadonlySet<string>,
  ours: ReadonlyMap<string, string>,
  previous: DeployedConfigEntryVersions = new Map(),
): string {
  const existing = format.split(text)
  const isRemoved = (name: string) => names.has(name) && !ours.has(name)
  // A removed group or pool stays for its other members, which can be on any of its lines.
  const staying = new Set(
    existing.flatMap(({ entries }) =>
      entries.every(([name]) => isRemoved(name)) ? [] : entries.map(([name]) => name),
    ),
  )
  const combined = format.combine && parseSharedConfigFileEntries(format, text)
  const placed = new Set<string>()
  const mergeExisting = ([name, current]: SharedConfigFileEntry): readonly SharedConfigFileEntry[] => {
    if (!ours.has(name) && !names.has(name)) return [[name, current]]
    const empty = format.emptyParent?.(current)
    const hasComment = empty !== undefined && empty !== current
    const isRepeated = placed.has(name) && !hasComment
    placed.add(name)
    const wanted = ours.get(name) ?? (staying.has(name) ? empty : undefined)
    // A role is merged as a whole. If that changes it, the result replaces all of its lines.
    const whole = empty === undefined && format.isCumulative?.(current) === true ? combined?.get(name) : undefined
    const result = threeWayMergeConfigEntry(format, whole ?? current, previous.get(name) ?? [], wanted)
    if (whole !== undefined && result === whole) return [[name, current]]
    if (isRepeated) return []
    return result === undefined || (isRemoved(name) && isEmptyParent(format, result)) ? [] : [[name, result]]
  }
  const chunks = existing.map((chunk): SharedConfigFileTextSpan => {
    const entries = chunk.entries.flatMap(mergeExisting)
    const same =
      entries.length === chunk.entries.length && entries.every(([, current], at) => current === chunk.entries[at]?.[1])
    return same ? chunk : { raw: entries.length === 0 ? '' : format.print(entries), entries }
  })
  const newEntries = [...ours]
    .filter(([name]) => !placed.has(name))
    .map(([name, entry]) => [name, format.addRequiredFields?.(entry) ?? entry] as const)
  return insertNewEntries(format, chunks, newEntries)
}

/**
 * Returns the names of the entries in `text` that are as removing `ours` would leave them, such as a pool that stays for
 * other members, or a line that stays for other options. Merging `ours` into those overwrites nothing, so it does not
 * matter whether the lab ever had them.
 */
export function listLeftoverEntryNames(
  format: SharedConfigFileFormat,
  text: string,
  ours: ReadonlyMap<string, string>,
): readonly string[] {
  if (ours.size === 0) return []
  const names = new Set(ours.keys())
  const deployed = new Map([...ours].map(([name, entry]) => [name, [entry]]))
  const merged = mergeIntoSharedConfigFile(format, text, names, ours)
  const removed = mergeIntoSharedConfigFile(format, merged, names, new Map(), deployed)
  const [before, after] = [parseSharedConfigFileEntries(format, text), parseSharedConfigFileEntries(format, removed)]
  return [...names].filter((name) => {
    const [actual, left] = [before.get(name), after.get(name)]
    return actual !== undefined && left !== undefined && format.normalize(actual) === format.normalize(left)
  })
}

/** Reverts the change from `before` to `after` in `text`. Later changes by other writers to other entries are kept. */
export function revertSharedConfigFileChange(
  format: SharedConfigFileFormat,
  text: string,
  before: string,
  after: string,
): string {
  if (text === after) return before
  const reverted = revertEntries(format, resolveNicAliases(text), resolveNicAliases(before), resolveNicAliases(after))
  return restoreNicAliases(reverted, before)
}

function revertEntries(format: SharedConfigFileFormat, text: string, before: string, after: string): string {
  const [old, written] = [parseSharedConfigFileEntries(format, before), parseSharedConfigFileEntries(format, after)]
  const changed = new Set([...old.keys(), ...written.keys()].filter((name) => old.get(name) !== written.get(name)))
  const restored = new Map([...old].filter(([name]) => changed.has(name)))
  return mergeIntoSharedConfigFile(
    format,
    text,
    changed,
    restored,
    new Map([...written].map(([name, entry]) => [name, [entry]])),
  )
}

function insertNewEntries(
  format: SharedConfigFileFormat,
  chunks: readonly SharedConfigFileTextSpan[],
  newEntries: readonly SharedConfigFileEntry[],
): string {
  const insertions = new Map<number, SharedConfigFileEntry[]>()
  const order = ([a]: SharedConfigFileEntry, [b]: SharedConfigFileEntry) =>
    Number(format.belongsAfter(a, b)) - Number(format.belongsAfter(b, a))
  for (const entry of newEntries.toSorted(order)) {
    const position =
      chunks.findLastIndex(({ entries }) => entries.some(([other]) => format.belongsAfter(entry[0], other))) + 1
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
