/** The values of Compose files with their places, and Compose's rules for merging them. */
import { compareStrings } from '../../shared/collections.ts'
import type { Interpolated, Place } from './interpolate.ts'

interface Located {
  readonly place: Place
  /** The folder on the host at which a relative path in this value starts. */
  readonly folder: string
  readonly tag?: '!reset' | '!override'
}

/** Numbers and booleans are text too. */
export type TextValue = Located & Interpolated & { readonly kind: 'text' }
type ListValue = Located & { readonly kind: 'list'; readonly items: readonly Value[] }
export type MapValue = Located & { readonly kind: 'map'; readonly entries: ReadonlyMap<string, Value> }
export type Value = TextValue | ListValue | MapValue | (Located & { readonly kind: 'null' })

/** Undefined if the value is missing or reset. */
export function getValue(parent: Value | undefined, ...path: readonly string[]): Value | undefined {
  let value = parent
  for (const key of path) {
    value = value?.kind === 'map' ? value.entries.get(key) : undefined
    if (value?.tag === '!reset') return undefined
  }
  return value
}

export function getText(parent: Value | undefined, ...path: readonly string[]): TextValue | undefined {
  const value = getValue(parent, ...path)
  return value?.kind === 'text' ? value : undefined
}

export function listEntries(value: Value | undefined): readonly (readonly [string, Value])[] {
  return value?.kind === 'map' ? [...value.entries].filter(([, each]) => each.tag !== '!reset') : []
}

/** A single text counts as a list of one. */
export function listItems(value: Value | undefined): readonly Value[] {
  if (value?.kind === 'text') return [value]
  return value?.kind === 'list' ? value.items.filter(({ tag }) => tag !== '!reset') : []
}

/** At any depth. */
export function listTexts(value: Value | undefined): readonly TextValue[] {
  if (value?.kind === 'text') return [value]
  return [...listItems(value), ...listEntries(value).map(([, each]) => each)].flatMap(listTexts)
}

/** Without the places, so that two values can be compared. */
export function toPlainValue(value: Value | undefined): unknown {
  if (value?.kind === 'text') return value.text
  if (value?.kind === 'list') return listItems(value).map(toPlainValue)

  const entries = listEntries(value).toSorted(([a], [b]) => compareStrings(a, b))
  return entries.map(([key, each]) => [key, toPlainValue(each)])
}

/** False if it has a secret or a variable that is not set. That is reported, so the value itself need not be. */
export function isResolved(value: Value | undefined): boolean {
  return listTexts(value).every(({ unset, secrets }) => unset.length + secrets.length === 0)
}

/** Compose also accepts the booleans of YAML 1.1. */
export function parseBoolean(value: TextValue | undefined): boolean | undefined {
  return value === undefined ? undefined : /^(?:true|y|yes|on)$/i.test(value.text)
}

/** The keys of a service that may be a map, or a list of NAME or NAME=VALUE. */
const mapLikeKeys = new Set(['environment', 'labels', 'networks', 'depends_on'])
const replacedKeys = new Set(['command', 'entrypoint', 'test'])

/** Returns a list of NAME or NAME=VALUE as a map, and any other value unchanged. */
export function toMap(value: Value | undefined): Value | undefined {
  if (value?.kind !== 'list') return value
  const entries = listTexts(value).map((item): [string, Value] => {
    const end = item.text.indexOf('=')
    if (end < 0) return [item.text, isResolved(item) ? { ...item, kind: 'null' } : item]
    return [item.text.slice(0, end), { ...item, text: item.text.slice(end + 1) }]
  })
  return { ...value, kind: 'map', entries: new Map(entries) }
}

/**
 * Merges maps and joins lists. Of two mounts with one target, both remain. The result keeps the tags of `override`, because
 * they also apply to earlier files if `base` is a service that it extends.
 */
export function mergeValues(base: Value | undefined, override: Value, key = '', depth = 0): Value {
  if (base === undefined || base.tag === '!reset' || override.tag !== undefined) return override
  const isInService = depth > 2
  if (isInService && replacedKeys.has(key)) return override
  if (override.kind === 'null') return base

  const isMapLike = isInService && mapLikeKeys.has(key)
  const [earlier, later] = isMapLike ? [toMap(base)!, toMap(override)!] : [base, override]
  if (earlier.kind === 'map' && later.kind === 'map') {
    const entries = new Map(earlier.entries)
    for (const [name, value] of later.entries)
      entries.set(name, key === 'environment' ? value : mergeValues(entries.get(name), value, name, depth + 1))
    return { ...later, entries }
  }
  const isList = key === 'env_file' || (earlier.kind === 'list' && later.kind === 'list')
  return isList ? { ...later, kind: 'list', items: [...listItems(earlier), ...listItems(later)] } : later
}

/** How deep a service is in a Compose file. */
export const serviceDepth = 2
