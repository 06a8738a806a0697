/** Merges the entries that quorate manages into a file shared with other writers, setting by setting. */
import { resolveNicAliases, restoreNicAliases } from '../../../../renderers/shared/guests/view.ts'
import {
  isEmptyParent,
  parseSharedEntries,
  isSecretFieldValue,
  normalizeScalar,
  parseListItems,
  pveSectionTypeFieldName,
  type SharedEntry,
  type EntryFormat,
  type EntryChunk,
  type ValueLayout,
  type ListLayout,
  type EntryTexts,
} from './format.ts'

/**
 * The deployed versions of each entry, by name. There can be several, because nodes may have recorded different ones.
 */
export type DeployedEntryVersions = ReadonlyMap<string, readonly string[]>

/**
 * Merges quorate's entries (`ours`) into the text, and removes the entries that are in `names` but not in `ours`.
 * `previous` says which settings of those entries quorate managed before. Everything else is preserved byte for byte. A
 * managed setting is also left alone if only its spelling differs. The text has one character per byte.
 */
export function mergeIntoSharedFile(
  format: EntryFormat,
  text: string,
  names: ReadonlySet<string>,
  ours: EntryTexts,
  previous: DeployedEntryVersions = new Map(),
): string {
  const existing = format.split(text)
  const isRemoved = (name: string) => names.has(name) && !ours.has(name)
  // A removed group or pool stays for its other members, which can be on any of its lines.
  const keptChunks = existing.filter(({ entries }) => !entries.every(([name]) => isRemoved(name)))
  const staying = new Set(keptChunks.flatMap(({ entries }) => entries.map(([name]) => name)))
  const combined = format.combine && parseSharedEntries(format, text)
  const placed = new Set<string>()
  const mergeExisting = ([name, current]: SharedEntry): readonly SharedEntry[] => {
    if (!ours.has(name) && !names.has(name)) return [[name, current]]
    const empty = format.emptyParent?.(current)
    const hasComment = empty !== undefined && empty !== current
    const isRepeated = placed.has(name) && !hasComment
    placed.add(name)
    const wanted = ours.get(name) ?? (staying.has(name) ? empty : undefined)
    // An entry on several lines is merged as its consumer reads it. The result replaces all of its lines.
    const whole = empty === undefined ? combined?.get(name) : undefined
    const result = threeWayMergeConfigEntry(format, whole ?? current, previous.get(name) ?? [], wanted)
    if (whole !== undefined && result === whole && format.isCumulative?.(current) === true) return [[name, current]]
    if (isRepeated) return []
    return result === undefined || (isRemoved(name) && isEmptyParent(format, result)) ? [] : [[name, result]]
  }
  const chunks = existing.map((chunk): EntryChunk => {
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

function insertNewEntries(
  format: EntryFormat,
  chunks: readonly EntryChunk[],
  newEntries: readonly SharedEntry[],
): string {
  const order = ([a]: SharedEntry, [b]: SharedEntry) =>
    Number(format.belongsAfter(a, b)) - Number(format.belongsAfter(b, a))
  const findPosition = ([name]: SharedEntry) =>
    chunks.findLastIndex(({ entries }) => entries.some(([other]) => format.belongsAfter(name, other))) + 1
  const insertions = Map.groupBy(newEntries.toSorted(order), findPosition)
  let text = ''
  for (let index = 0; index <= chunks.length; index += 1) {
    const here = insertions.get(index)
    if (here !== undefined) text += `${text === '' || text.endsWith('\n') ? '' : '\n'}${format.print(here)}`
    text += chunks[index]?.raw ?? ''
  }
  return text
}

/**
 * Applies the settings of `wanted` to the entry, and removes those of `previous` that are no longer wanted. All other
 * keys, options and list items are kept. Returns undefined if the entry is removed.
 */
export function threeWayMergeConfigEntry(
  format: EntryFormat,
  current: string,
  previous: readonly string[],
  wanted: string | undefined,
): string | undefined {
  const existing = format.fields(current)
  const old = previous.map((text) => format.fields(text))
  const oldValues = (key: string) => old.flatMap((fields) => fields.get(key) ?? [])
  const changes = new Map<string, string | undefined>()
  if (wanted === undefined) {
    for (const [key, value] of existing) {
      const layout = format.layout(key)
      if (layout.kind !== 'list' || layout.keepsForeignItems !== true || oldValues(key).length === 0) continue
      const rest = mergeList(layout, value, oldValues(key), '')
      if (rest !== undefined) changes.set(key, rest)
    }
    return changes.size === 0 ? undefined : format.withFields(current, changes)
  }
  const desired = format.fields(wanted)
  if (existing.get(pveSectionTypeFieldName) !== desired.get(pveSectionTypeFieldName)) return wanted

  for (const key of new Set([...desired.keys(), ...old.flatMap((fields) => [...fields.keys()])])) {
    const value = mergeValue(format.layout(key), existing.get(key), oldValues(key), desired.get(key))
    if (value !== existing.get(key)) changes.set(key, value)
  }
  for (const key of existing.keys()) {
    const layout = format.layout(key)
    const isStale = layout.kind === 'scalar' && changes.has(layout.derivedFrom ?? '')
    if (isStale && !desired.has(key)) changes.set(key, undefined)
  }
  return changes.size === 0 ? current : format.withFields(current, changes)
}

function mergeValue(
  layout: ValueLayout,
  current: string | undefined,
  previous: readonly string[],
  wanted: string | undefined,
): string | undefined {
  if (layout.kind === 'list') {
    if (current === undefined) return wanted
    if (wanted === undefined && layout.keepsForeignItems !== true) return undefined
    const ours = previous.length === 0 && layout.impliedItems !== undefined ? [layout.impliedItems] : previous
    return mergeList(layout, current, ours, wanted ?? '') ?? wanted
  }
  if (isSecretFieldValue(wanted)) return current ?? wanted
  if (wanted === undefined && previous.some(isSecretFieldValue)) return undefined
  const normalized = normalizeScalar(layout, current)
  if (wanted !== undefined) return normalized === normalizeScalar(layout, wanted) ? current : wanted
  const isOurs =
    normalized !== layout.default && previous.some((value) => normalizeScalar(layout, value) === normalized)
  return isOurs ? undefined : current
}

/** Returns undefined if no item is left. */
function mergeList(
  layout: ListLayout,
  current: string,
  previous: readonly string[],
  wanted: string,
): string | undefined {
  const { fallback } = layout
  const existing = parseListItems(layout, current)
  const written = previous.filter((text) => text !== fallback?.value || current.split(',').includes(text))
  const parseAsStored = (text: string) =>
    new Map(
      [...parseListItems(layout, text)].map(([name, item]) => {
        const stored = findStoredName(layout, existing, name)
        return [stored, stored === name ? item : existing.get(stored)!]
      }),
    )
  const ours = new Set(written.flatMap((text) => [...parseAsStored(text).keys()]))
  const isOverridden =
    wanted === fallback?.value && fallback.unless.some((name) => existing.has(name) && !ours.has(name))
  const desired = parseAsStored(isOverridden ? '' : wanted)
  const others = [...existing].filter(([name]) => !ours.has(name) && !desired.has(name))
  if (others.length + desired.size === 0) return undefined
  const isSame = [...desired].every(([name, { value }]) => existing.get(name)?.value === value)
  if (isSame && others.length + desired.size === existing.size) return current
  if (others.length === 0) return wanted
  // Sort the items as Proxmox VE sorts a NIC's options. The host later compares what Proxmox VE wrote with this text,
  // so the order must match.
  const rank = (name: string) => (name === layout.defaultKey ? '' : name)
  return [...desired, ...others]
    .toSorted(([a], [b]) => (rank(a) < rank(b) ? -1 : 1))
    .map(([, { text }]) => text)
    .join(layout.separator ?? ',')
}

/** Never matches a stored name with other capitals, because that is another writer's item. */
function findStoredName(layout: ListLayout, stored: ReadonlyMap<string, unknown>, name: string): string {
  return layout.mayLowerCase === true && !stored.has(name) && stored.has(name.toLowerCase()) ? name.toLowerCase() : name
}

/**
 * Returns the names of the entries in `text` that are as removing `ours` would leave them, such as a pool that stays for
 * other members, or a line that stays for other options. Merging `ours` into those overwrites nothing, so it does not
 * matter whether the lab ever had them.
 */
export function listLeftoverEntryNames(format: EntryFormat, text: string, ours: EntryTexts): string[] {
  if (ours.size === 0) return []
  const names = new Set(ours.keys())
  const deployed = new Map([...ours].map(([name, entry]) => [name, [entry]]))
  const merged = mergeIntoSharedFile(format, text, names, ours)
  const removed = mergeIntoSharedFile(format, merged, names, new Map(), deployed)
  const [before, after] = [parseSharedEntries(format, text), parseSharedEntries(format, removed)]
  return [...names].filter((name) => {
    const [actual, left] = [before.get(name), after.get(name)]
    return actual !== undefined && left !== undefined && format.normalize(actual) === format.normalize(left)
  })
}

/** Reverts the change from `before` to `after` in `text`. Later changes by other writers to other entries are kept. */
export function revertSharedFile(format: EntryFormat, text: string, before: string, after: string): string {
  if (text === after) return before
  const old = parseSharedEntries(format, resolveNicAliases(before))
  const written = parseSharedEntries(format, resolveNicAliases(after))
  const changed = new Set([...old.keys(), ...written.keys()].filter((name) => old.get(name) !== written.get(name)))
  const restored = new Map([...old].filter(([name]) => changed.has(name)))
  const deployed = new Map([...written].map(([name, entry]) => [name, [entry]]))
  const reverted = mergeIntoSharedFile(format, resolveNicAliases(text), changed, restored, deployed)
  return restoreNicAliases(reverted, before)
}

/**
 * Whether two versions of an entry are equal in every setting that appears in one of `ours`. A secret's placeholder
 * equals any value.
 */
export function haveSameManagedFields(
  format: EntryFormat,
  one: string,
  other: string,
  ours: readonly string[],
): boolean {
  const [a, b] = [format.fields(one), format.fields(other)]
  const managed = ours.flatMap((text) => [...format.fields(text)])
  return managed.every(([key, value]) => isSameFieldValue(format.layout(key), value, a.get(key), b.get(key)))
}

/** Of a list, only the items in `ours` are compared. */
export function isSameFieldValue(layout: ValueLayout, ours: string, a?: string, b?: string): boolean {
  if (isSecretFieldValue(a) || isSecretFieldValue(b)) return a !== undefined && b !== undefined
  if (layout.kind === 'scalar') return normalizeScalar(layout, a) === normalizeScalar(layout, b)
  const itemsA = parseListItems(layout, a ?? '')
  const itemsB = parseListItems(layout, b ?? '')
  const { fallback } = layout
  if (ours === fallback?.value)
    return fallback.unless.some((name) => itemsA.has(name)) === fallback.unless.some((name) => itemsB.has(name))
  const valueIn = (items: typeof itemsA, name: string) => items.get(findStoredName(layout, items, name))?.value
  return [...parseListItems(layout, ours).keys()].every((name) => valueIn(itemsA, name) === valueIn(itemsB, name))
}

/** Whether the entry has only defaults, which overwrite nothing. */
export function isFallbackEntry(format: EntryFormat, text: string): boolean {
  const fields = [...format.fields(text)]
  const isFallback = (layout: ValueLayout, value: string) => layout.kind === 'list' && value === layout.fallback?.value
  return fields.length > 0 && fields.every(([key, value]) => isFallback(format.layout(key), value))
}
