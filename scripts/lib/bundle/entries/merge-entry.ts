/** Three-way merge of one entry, from its current text, the version deployed before and the version to deploy now. */
import { isSecretFieldValue } from './entry-secrets.ts'
import type { SharedConfigFileFormat } from './format.ts'
import {
  normalizeScalarConfigValue,
  parseConfigListItems,
  type ConfigFieldValueFormat,
  type ConfigListValueFormat,
} from './field-layout.ts'

/** The field that holds a section's type. */
export const pveSectionTypeFieldName = ':type'

/**
 * Applies the settings of `wanted` to the entry, and removes those of `previous` that are no longer wanted. All other
 * keys, options and list items are kept. Returns undefined if the entry is removed.
 */
export function threeWayMergeConfigEntry(
  format: SharedConfigFileFormat,
  current: string,
  previous: readonly string[],
  wanted: string | undefined,
): string | undefined {
  const existing = format.fields(current)
  const old = previous.map((text) => format.fields(text))
  const oldValues = (key: string) => old.flatMap((fields) => fields.get(key) ?? [])
  if (wanted === undefined) {
    const kept = [...existing].flatMap(([key, value]) => {
      const layout = format.layout(key)
      if (layout.kind !== 'list' || layout.keepsForeignItems !== true || oldValues(key).length === 0) return []
      const rest = mergeList(layout, value, oldValues(key), '')
      return rest === undefined ? [] : [[key, rest] as const]
    })
    return kept.length === 0 ? undefined : format.withFields(current, new Map(kept))
  }
  const desired = format.fields(wanted)
  if (existing.get(pveSectionTypeFieldName) !== desired.get(pveSectionTypeFieldName)) return wanted
  const changes = new Map<string, string | undefined>()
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

/**
 * Whether two versions of an entry are equal in every setting that appears in one of `ours`. A secret's placeholder
 * equals any value.
 */
export function haveSameManagedFields(
  format: SharedConfigFileFormat,
  one: string,
  other: string,
  ours: readonly string[],
): boolean {
  const [a, b] = [format.fields(one), format.fields(other)]
  return ours.every((text) =>
    [...format.fields(text)].every(([key, value]) =>
      isSameFieldValue(format.layout(key), value, a.get(key), b.get(key)),
    ),
  )
}

/** Of a list, only the items in `ours` are compared. */
export function isSameFieldValue(
  layout: ConfigFieldValueFormat,
  ours: string,
  a: string | undefined,
  b: string | undefined,
): boolean {
  if (isSecretFieldValue(a) || isSecretFieldValue(b)) return a !== undefined && b !== undefined
  if (layout.kind === 'scalar') return normalizeScalarConfigValue(layout, a) === normalizeScalarConfigValue(layout, b)
  const [itemsA, itemsB] = [parseConfigListItems(layout, a ?? ''), parseConfigListItems(layout, b ?? '')]
  if (ours === layout.fallback?.value)
    return (
      layout.fallback.unless.some((name) => itemsA.has(name)) ===
      layout.fallback.unless.some((name) => itemsB.has(name))
    )
  return [...parseConfigListItems(layout, ours).keys()].every(
    (name) =>
      itemsA.get(findStoredName(layout, itemsA, name))?.value ===
      itemsB.get(findStoredName(layout, itemsB, name))?.value,
  )
}

/** Never matches a stored name with other capitals, because that is another writer's item. */
function findStoredName(layout: ConfigListValueFormat, stored: ReadonlyMap<string, unknown>, name: string): string {
  return layout.mayLowerCase === true && !stored.has(name) && stored.has(name.toLowerCase()) ? name.toLowerCase() : name
}

/** Whether the entry has only defaults, which overwrite nothing. */
export function isFallbackEntry(format: SharedConfigFileFormat, text: string): boolean {
  const fields = [...format.fields(text)].map(([key, value]) => ({ layout: format.layout(key), value }))
  return (
    fields.length > 0 && fields.every(({ layout, value }) => layout.kind === 'list' && value === layout.fallback?.value)
  )
}

function mergeValue(
  layout: ConfigFieldValueFormat,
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
  const normalized = normalizeScalarConfigValue(layout, current)
  if (wanted !== undefined) return normalized === normalizeScalarConfigValue(layout, wanted) ? current : wanted
  const isOurs =
    normalized !== layout.default && previous.some((value) => normalizeScalarConfigValue(layout, value) === normalized)
  return isOurs ? undefined : current
}

/** Returns undefined if no item is left. */
function mergeList(
  layout: ConfigListValueFormat,
  current: string,
  previous: readonly string[],
  wanted: string,
): string | undefined {
  const { fallback } = layout
  const existing = parseConfigListItems(layout, current)
  const written = previous.filter((text) => text !== fallback?.value || current.split(',').includes(text))
  const parseAsStored = (text: string) =>
    new Map(
      [...parseConfigListItems(layout, text)].map(([name, item]) => {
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
