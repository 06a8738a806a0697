/** Words the help of a schema error as the line to write, if the value shows what was meant. Pure. */
import { stringify } from 'yaml'
import { isRecord } from '../../../../renderers/shared/collections.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { joinWithOr } from '../../../../renderers/shared/words.ts'
import { valueAtPath } from '../value-at-path.ts'
import { correctValue, listDurations, listEnabledFlags, wrapInMap, type ValuePlace } from './correct-value.ts'
import { findExampleValue } from './example-value.ts'
import { listSchemaForms } from './schema-forms.ts'

const maxCorrectionLength = 300

/** `root` is the file's content, in which the schema has rejected the value at `place`. */
export function suggestCorrectedLine(root: unknown, place: ValuePlace): string | null {
  if (place.path.length === 0) return null
  const value = valueAtPath(root, place.path)
  const help =
    suggestSpelling(value, place) ??
    suggestList(root, place) ??
    suggestMap(value, place) ??
    suggestSwitch(value, place) ??
    suggestUnit(value, place)
  return help === null || help.length > maxCorrectionLength ? null : sanitizeForDisplay(help)
}

function suggestSpelling(value: unknown, place: ValuePlace): string | null {
  const corrected = correctValue(value, place)
  if (corrected === undefined || corrected === value) return null
  const text = formatExample(corrected)
  const isUnquoted = typeof corrected !== 'string' && text === value
  return `write  ${formatLine(place, text)}${isUnquoted ? '  without quotes' : ''}`
}

/** For an item, the help has the whole list, because a single value may have been typed in its place. */
function suggestList(root: unknown, place: ValuePlace): string | null {
  const isItem = typeof place.path.at(-1) === 'number'
  const list = isItem ? ascend(place) : place
  const items = valueAtPath(root, list.path)
  const flags = listEnabledFlags(items, list)
  if (flags !== undefined) return `write  ${formatLine(list, formatExample(flags))}`
  if (!isItem || !Array.isArray(items)) return null

  if (wrapInMap(valueAtPath(root, place.path), place) === undefined)
    return items.length === 1 && /^dhcp$/i.test(String(items[0]))
      ? (suggestSpelling(items, list) ?? suggestSwitch(items[0], list))
      : null
  const maps = items.map((item) => formatMap(wrapInMap(item, place)) ?? formatExample(item))
  return `write  ${formatLine(list, `[${maps.join(', ')}]`)}`
}

function suggestMap(value: unknown, place: ValuePlace): string | null {
  const wrapped = formatMap(wrapInMap(value, place))
  if (wrapped !== null) return `write  ${formatLine(place, wrapped)}`

  const [form, ...others] = listSchemaForms(place.defs, place.def, place.path)
  if (value !== null || form?.type !== 'object' || others.length > 0) return null
  const { properties = {}, required = [], minProperties = 0, examples = [] } = form
  if (Object.keys(properties).length > 0 && required.length + minProperties === 0)
    return `write  ${formatLine(place, '{}')}  to use the defaults, or indent its keys below it`
  return isRecord(examples[0]) ? `give it a value, such as  ${formatLine(place, formatExample(examples[0]))}` : null
}

/** For a value that names a switch beside its key, as in "address: dhcp". */
function suggestSwitch(value: unknown, place: ValuePlace): string | null {
  const key = place.path.at(-1)
  if (typeof value !== 'string' || typeof key !== 'string') return null
  const name = value.toLowerCase()
  const forms = listSchemaForms(place.defs, place.def, [...ascend(place).path, name])
  const isSwitch = name !== key && forms.some((form) => form.const === true)
  if (!isSwitch) return null
  return place.def === 'node' && key === 'address'
    ? `write the address that the DHCP server reserves for the node, and add  ${name}: true  beside it`
    : `write  ${name}: true  instead of "${key}"`
}

/** Seconds are the likeliest unit, and then that of the schema's example. */
function suggestUnit(value: unknown, place: ValuePlace): string | null {
  const durations = listDurations(value, place)
  const [form = {}] = listSchemaForms(place.defs, place.def, place.path)
  if (durations.length === 0) return null
  const example = String(findExampleValue(form, place.defs))
  const likeliest = durations.find(({ symbol }) => ['s', example.replace(/^\d+/, '')].includes(symbol)) ?? durations[0]!
  const others = durations.filter((each) => each !== likeliest).map(({ symbol, name }) => `${symbol} for ${name}`)
  const help = `write  ${formatLine(place, likeliest.text)}  for ${likeliest.name}`
  return others.length === 0 ? help : `${help}, or use ${joinWithOr(others)}`
}

function ascend(place: ValuePlace): ValuePlace {
  return { ...place, path: place.path.slice(0, -1) }
}

function formatLine({ path }: ValuePlace, text: string): string {
  const key = path.at(-1)
  return typeof key === 'string' ? `${formatExample(key)}: ${text}` : text
}

/** Quotes a text with a colon, which other YAML readers may take for a key or a number. */
function formatMap(entry: ReturnType<typeof wrapInMap>): string | null {
  if (entry === undefined) return null
  const { key, text } = entry
  return `{ ${key}: ${text.includes(':') ? `'${text.replaceAll("'", "''")}'` : formatExample(text)} }`
}

/** Quotes a text that has a comma, so that it also works between braces. */
export function formatExample(value: unknown): string {
  const flowCollectionPadding = !Array.isArray(value)
  const list = stringify([value], { collectionStyle: 'flow', flowCollectionPadding, lineWidth: 0 })
  return list.trim().slice(1, -1).trim()
}
