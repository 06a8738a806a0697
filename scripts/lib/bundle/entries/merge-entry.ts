/** A three-way merge of one entry: what the file has, what quorate deployed before, and what it deploys now. */
import type { Format } from './format.ts'
import { normalizeScalar, parseItems, type Layout, type List } from './layout.ts'

/** The field that holds a section's type. */
export const typeField = ':type'

/**
 * The entry with the settings of `wanted`, and without those of `previous` that are no longer wanted. All other keys, options and list items stay.
 * Undefined if the entry is removed.
 */
export function mergeEntry(
  format: Format,
  current: string,
  previous: readonly string[],
  wanted: string | undefined,
): string | undefined {
  const has = format.fields(current)
  const old = previous.map((text) => format.fields(text))
  const oldValues = (key: string) => old.flatMap((fields) => fields.get(key) ?? [])
  if (wanted === undefined) {
    const kept = [...has].flatMap(([key, value]) => {
      const layout = format.layout(key)
      if (layout.kind !== 'list' || layout.outlivesOurs !== true || oldValues(key).length === 0) return []
      const rest = mergeList(layout, value, oldValues(key), '')
      return rest === undefined ? [] : [[key, rest] as const]
    })
    return kept.length === 0 ? undefined : format.withFields(current, new Map(kept))
  }
  const wants = format.fields(wanted)
  if (has.get(typeField) !== wants.get(typeField)) return wanted
  const changes = new Map<string, string | undefined>()
  for (const key of new Set([...wants.keys(), ...old.flatMap((fields) => [...fields.keys()])])) {
    const value = mergeValue(format.layout(key), has.get(key), oldValues(key), wants.get(key))
    if (value !== has.get(key)) changes.set(key, value)
  }
  for (const key of has.keys()) {
    const layout = format.layout(key)
    const isStale = layout.kind === 'scalar' && changes.has(layout.derivedFrom ?? '')
    if (isStale && !wants.has(key)) changes.set(key, undefined)
  }
  return changes.size === 0 ? current : format.withFields(current, changes)
}

/** Whether two versions of an entry agree in every setting that one of `ours` has. */
export function agreeOn(format: Format, one: string, other: string, ours: readonly string[]): boolean {
  const [a, b] = [format.fields(one), format.fields(other)]
  return ours.every((text) =>
    [...format.fields(text)].every(([key, value]) => {
      const layout = format.layout(key)
      if (layout.kind === 'scalar') return normalizeScalar(layout, a.get(key)) === normalizeScalar(layout, b.get(key))
      const [itemsA, itemsB] = [parseItems(layout, a.get(key) ?? ''), parseItems(layout, b.get(key) ?? '')]
      return [...parseItems(layout, value).keys()].every((name) => itemsA.get(name)?.value === itemsB.get(name)?.value)
    }),
  )
}

function mergeValue(
  layout: Layout,
  current: string | undefined,
  previous: readonly string[],
  wanted: string | undefined,
): string | undefined {
  if (layout.kind === 'list') {
    if (current === undefined) return wanted
    if (wanted === undefined && layout.outlivesOurs !== true) return undefined
    const ours = previous.length === 0 && layout.implied !== undefined ? [layout.implied] : previous
    return mergeList(layout, current, ours, wanted ?? '') ?? wanted
  }
  const is = normalizeScalar(layout, current)
  if (wanted !== undefined) return is === normalizeScalar(layout, wanted) ? current : wanted
  const isOurs = is !== layout.default && previous.some((value) => normalizeScalar(layout, value) === is)
  return isOurs ? undefined : current
}

/** Undefined if no item is left. */
function mergeList(layout: List, current: string, previous: readonly string[], wanted: string): string | undefined {
  const [has, wants] = [parseItems(layout, current), parseItems(layout, wanted)]
  const ours = new Set(previous.flatMap((text) => [...parseItems(layout, text).keys()]))
  const others = [...has].filter(([name]) => !ours.has(name) && !wants.has(name))
  if (others.length + wants.size === 0) return undefined
  const isSame = [...wants].every(([name, { value }]) => has.get(name)?.value === value)
  if (isSame && others.length + wants.size === has.size) return current
  if (others.length === 0) return wanted
  // Proxmox VE sorts a guest's tags and a NIC's options, and the host compares the result with this text.
  const rank = (name: string) => (name === layout.defaultKey ? '' : name)
  return [...wants, ...others]
    .toSorted(([a], [b]) => (rank(a) < rank(b) ? -1 : 1))
    .map(([, { text }]) => text)
    .join(layout.separator ?? ',')
}
