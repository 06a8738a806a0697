/** Finds the spelling that a schema accepts for a rejected value whose meaning is plain. Pure. */
import { isRecord, unique } from '../../../../renderers/shared/collections.ts'
import { findListSeparator } from '../../../../renderers/shared/model/scalar-kind.ts'
import type { YamlPath } from '../yaml/format-yaml.ts'
import { allowsScalar, allowsType, listSchemaForms, type SchemaDefinitions, type SchemaForm } from './schema-forms.ts'

type Scalar = string | number | boolean

/** The place of a value. `def` is the file's entry in `defs`. */
export interface ValuePlace {
  readonly defs: SchemaDefinitions
  readonly def: string
  readonly path: YamlPath
}

/** Returns a value that means the same and that the schema accepts, or undefined if there is none. */
export function correctValue(value: unknown, place: ValuePlace): unknown {
  if (isScalar(value)) return correctScalar(value, place) ?? convertToMap([value], place)
  if (isRecord(value)) return wrapInList(value, place)
  if (!Array.isArray(value) || value.length === 0) return undefined

  const [first]: readonly unknown[] = value
  const joined = value.length > 1 && value.every(isScalar) ? joinList(value, place) : undefined
  return joined ?? (value.length === 1 ? unwrap(first, place) : undefined) ?? convertToMap(value, place)
}

/** `map` is the place of the map that has rejected the key. */
export function correctKey(key: string, map: ValuePlace): string | undefined {
  const words = key.replaceAll(/(?<=[a-z\d])(?=[A-Z])/g, ' ').split(/[\s_-]+/)
  const joined = ['-', '_'].map((separator) => words.join(separator).toLowerCase())
  const spellings = [...joined, ...listCases(key), words.map(capitalize).join('')]
  return spellings.find((spelling) => listForms(map, spelling).length > 0)
}

/**
 * For text in place of a map. Finds the one key that the map requires, or else the only key that takes the text, if
 * that key has a format of its own.
 */
export function wrapInMap(
  value: unknown,
  place: ValuePlace,
): { readonly key: string; readonly text: string } | undefined {
  const forms = listForms(place)
  if (typeof value !== 'string' || forms.some((form) => allowsType(form, 'string'))) return undefined
  const [map, ...otherMaps] = forms.filter((form) => allowsType(form, 'object'))
  const { properties = {}, required = [] } = map ?? {}
  if (otherMaps.length > 0 || required.length > 1) return undefined

  const accepts = (key: string, text: string) => listForms(place, key).some((form) => allowsScalar(form, text))
  const text = /^[\da-f]+(?::[\da-f.]+)+$/i.test(value) ? value.toLowerCase() : value
  const [key, ...otherKeys] = (required.length > 0 ? required : Object.keys(properties)).filter((each) =>
    accepts(each, text),
  )
  if (key === undefined || otherKeys.length > 0) return undefined
  return required.length > 0 || !accepts(key, 'word') ? { key, text } : undefined
}

/** For flags with values, such as "nesting=0" or a map, in place of a list of those that are on. */
export function listEnabledFlags(value: unknown, place: ValuePlace): readonly string[] | undefined {
  const accepts = (text: string) => listForms(place, 0).some((form) => allowsScalar(form, text))
  const items = isRecord(value) ? Object.entries(value).map((entry) => entry.join('=')) : value
  if (!Array.isArray(items) || accepts('word=1')) return undefined
  const entries = items.flatMap((item) => String(item).split(/, */))
  if (!isRecord(value) && entries.every(accepts)) return undefined

  const enabled: string[] = []
  for (const entry of entries) {
    const [, name = '', word] = /^(\w+)=(\w+)$/.exec(entry) ?? []
    const isOn = accepts(name) && accepts(`${name}=1`) ? readSwitch(word) : undefined
    if (isOn === undefined && !accepts(entry)) return undefined
    if (isOn !== false) enabled.push(isOn === true ? name : entry)
  }
  return entries.length > 0 ? unique(enabled) : undefined
}

/** For a number that lacks a unit of time. Returns the durations that the schema accepts, from the shortest. */
export function listDurations(value: unknown, place: ValuePlace): readonly Duration[] {
  const accepts = (text: string) => listForms(place).some((form) => allowsScalar(form, text))
  if (!isScalar(value) || !/^[1-9]\d*$/.test(String(value)) || accepts(String(value)) || accepts(`${value}x`)) return []
  // A large number may be milliseconds.
  if (Number(value) >= 1000) return []

  const durations = timeUnits.map(({ symbol, name }) => ({ symbol, name, text: `${value}${symbol}` }))
  return durations.filter(({ text }) => accepts(text)).toReversed()
}

interface Duration {
  readonly text: string
  /** Of the unit. */
  readonly symbol: string
  readonly name: string
}

/** Undefined if the value is not a word or digit for on or off. */
export function readSwitch(value: unknown): boolean | undefined {
  const text = isScalar(value) ? String(value) : ''
  if (/^(?:1|true|y|yes|on|enabled?)$/i.test(text)) return true
  return /^(?:0|false|n|no|off|disabled?|none|never)$/i.test(text) ? false : undefined
}

function isScalar(value: unknown): value is Scalar {
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean'
}

function listForms({ defs, def, path }: ValuePlace, ...steps: YamlPath): readonly SchemaForm[] {
  return listSchemaForms(defs, def, [...path, ...steps])
}

function descend(place: ValuePlace, step: string | number): ValuePlace {
  return { ...place, path: [...place.path, step] }
}

/** Returns the value itself if the schema accepts it. */
function correctScalar(value: Scalar, place: ValuePlace): Scalar | undefined {
  const forms = listForms(place)
  const choices = forms.flatMap((form) => form.enum ?? form.const ?? []).filter(isScalar)
  const isOn = readSwitch(value)
  const isSameChoice = (choice: Scalar) => flatten(choice) === flatten(value)
  const isSameSwitch = (choice: Scalar) => isOn !== undefined && readSwitch(choice) === isOn

  const spellings: readonly (Scalar | undefined)[] = [
    value,
    ...choices.filter(isSameChoice),
    ...choices.filter(isSameSwitch),
    isOn,
    ...(typeof value === 'string' ? respellText(value, forms) : []),
    // A number in place of a map, such as the address 10.0, is seldom meant as text.
    typeof value === 'number' && !forms.some((form) => allowsType(form, 'object')) ? String(value) : undefined,
  ]
  return spellings.find((each) => each !== undefined && forms.some((form) => allowsScalar(form, each)))
}

function flatten(choice: Scalar): string {
  return String(choice)
    .toLowerCase()
    .replaceAll(/(?<=[a-z])[\s_'-]/g, '')
}

function respellText(text: string, forms: readonly SchemaForm[]): readonly Scalar[] {
  const number = /^-?(?:0|[1-9]\d{0,14})(?:\.\d+)?$/.test(text) ? [Number(text)] : []
  return [...number, ...listCases(text), ...respellHexadecimal(text), ...respellDuration(text, forms)]
}

/** What follows a slash is a path, in which the case matters. */
function listCases(text: string): readonly string[] {
  const lower = text.replace(/^[^/]*/, (start) => start.toLowerCase())
  return [lower, capitalize(text), capitalize(lower)]
}

function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** For a checksum, a fingerprint or a MAC address, as other programs print it. */
function respellHexadecimal(text: string): readonly string[] {
  const groups = text.replace(/^(?:0x|sha\d+[:=])/i, '').split(/[ .:-]/)
  const digits = groups.join('')
  const isEven = groups.every(({ length }) => length === groups[0]!.length && length % 2 === 0)
  if (!isEven || !/^[\da-f]{10,128}$/i.test(digits)) return []

  const paired = digits.replaceAll(/..(?!$)/g, '$&:')
  return digits.length === 12 ? [paired] : [digits, digits.toLowerCase(), paired]
}

const timeUnits = [
  { symbol: 'w', name: 'weeks', pattern: /^(?:w|weeks?)$/i, seconds: 604_800 },
  { symbol: 'd', name: 'days', pattern: /^(?:d|days?)$/i, seconds: 86_400 },
  { symbol: 'h', name: 'hours', pattern: /^(?:h|hrs?|hours?)$/i, seconds: 3600 },
  // A capital M may be months or mebibytes.
  { symbol: 'm', name: 'minutes', pattern: /^(?:m|[Mm]in(?:ute)?s?)$/, seconds: 60 },
  { symbol: 's', name: 'seconds', pattern: /^(?:s|sec(?:ond)?s?)$/i, seconds: 1 },
] as const

/** A bare number is a duration only if its description names exactly one unit. */
function respellDuration(text: string, forms: readonly SchemaForm[]): readonly Scalar[] {
  const [, count, word = ''] = /^(\d+(?:\.\d+)?) ?([a-z]+)$/i.exec(text) ?? []
  const typed = timeUnits.find(({ pattern }) => pattern.test(word))
  if (typed === undefined) return []

  const convertTo = (unit: (typeof timeUnits)[number]) => (Number(count) * typed.seconds) / unit.seconds
  const description = forms.map((form) => form.description).join(' ')
  const named = timeUnits.filter(({ name }) => new RegExp(`\\b${name}\\b`).test(description))
  const texts = unique([typed, ...timeUnits]).map((unit) => `${convertTo(unit)}${unit.symbol}`)
  return [...texts, ...(named.length === 1 ? named.map(convertTo) : [])]
}

function joinList(items: readonly Scalar[], place: ValuePlace): Scalar | undefined {
  const separator = findListSeparator(place.def, place.path)
  return separator === undefined ? undefined : correctScalar(items.join(separator), place)
}

function unwrap(item: unknown, place: ValuePlace): unknown {
  if (isScalar(item)) return correctScalar(item, place)
  return isRecord(item) && hasKnownKeys(item, place) ? item : undefined
}

function wrapInList(map: object, place: ValuePlace): unknown {
  return hasKnownKeys(map, descend(place, 0)) ? [map] : undefined
}

function hasKnownKeys(map: object, place: ValuePlace): boolean {
  const keys = Object.keys(map)
  return keys.length > 0 && keys.every((key) => listForms(place, key).length > 0)
}

/** For a map whose entries each have a dash, and for entries as Proxmox VE writes them, such as "ssd=1,discard=on". */
function convertToMap(items: readonly unknown[], place: ValuePlace): unknown {
  const entries = items.flatMap((item): readonly (readonly [string, unknown])[] => {
    if (isRecord(item)) return Object.entries(item)
    return String(item)
      .split(/, *(?=[\w.-]+ ?=)/)
      .map((entry) => parseEntry(entry, place))
  })
  const map = Object.fromEntries(entries)
  const isComplete = Object.keys(map).length === entries.length && !Object.values(map).includes(undefined)
  return isComplete && hasKnownKeys(map, place) ? map : undefined
}

/** The value is undefined if the text is not a valid entry. */
function parseEntry(text: string, place: ValuePlace): readonly [string, unknown] {
  const [, key = '', value] = /^([\w.-]+) ?= ?(.+)$/.exec(text) ?? []
  if (value === undefined) return [key, undefined]
  return [key, correctScalar(String(Number(value)) === value ? Number(value) : value, descend(place, key))]
}
