/** Explains the keys that have no value. The schema rejects most of them, but does not see those that defaults drop. */
import { closestNameByEditDistance } from '../../../../renderers/shared/did-you-mean.ts'
import { findScalarKind } from '../../../../renderers/shared/model/scalar-kind.ts'
import { formatUntrustedValueForMessage as show } from '../display-value.ts'
import { allowsText, allowsType, type SchemaForm } from '../schema/schema-forms.ts'
import type { YamlPath } from './edit-yaml.ts'
import type { KeyWithoutValue, SplitEntry } from './typed-text.ts'
import { formatEntry, quoteText, type SchemaPlace, type TypingMistake } from './typing-mistake.ts'

const rule = 'key-without-value'

/** `map` is the place of the entry's map. Returns null if the bare keys are not the rest of a value. */
export function reviewSplitEntry(entry: SplitEntry, map: SchemaPlace): TypingMistake | null {
  const { path, key, text, kept, bareKeys } = entry
  const value = correctValue(entry, map)
  const keys = listKeys(map.listForms())
  // Where no spelling of the whole value is valid, an option or a misspelled key is the likelier reading.
  const isMeantAsKey = (name: string) =>
    keys.includes(name) ||
    (value === null && (map.listForms(name).length > 0 || closestNameByEditDistance(name, keys) !== null))
  // In "{ agent: 1, numa }", the value of numa is missing.
  if (kept !== null && (/^(?:\d+|true|false), +[a-z]/.test(text) || bareKeys.slice(0, 20).some(isMeantAsKey)))
    return null
  const message =
    kept === null
      ? `YAML reads ${show(bareKeys[0])} as one key without a value, so ${show(key)} is not set here`
      : `YAML ends the value of ${show(key)} at the comma, so it is ${show(kept)} instead of ${show(text)}`
  const help =
    kept !== null && value === null
      ? `write a value without a comma, or  ${formatEntry([key], kept)}  to keep what the host gets`
      : `write  ${formatEntry([key], value ?? text)}`
  return { rule, path: [...path, bareKeys[0]!], message, help, explainsError: true }
}

/** Null if the schema accepts no other spelling than the typed one. */
function correctValue({ key, text }: SplitEntry, map: SchemaPlace): string | null {
  if (findScalarKind(map.def, [...map.path, key], text) === 'quantity')
    return /^\d+,\d\d?$/.test(text) ? text.replace(',', '.') : null
  const forms = map.listForms(key)
  const isText = forms.some((form) => allowsText(form, text))
  if (!text.includes(',')) {
    const isNumber = forms.some((form) => allowsType(form, 'number') || allowsType(form, 'integer'))
    return isText && !Number.isNaN(Number(text)) && (!isNumber || String(Number(text)) !== text)
      ? quoteText(text)
      : null
  }
  if (isText) return quoteText(text)
  // In the options of a NIC, Proxmox VE separates numbers with semicolons.
  const numbers = text.replaceAll(/ *, */g, ';')
  if (/^[\d;-]+$/.test(numbers) && forms.some((form) => allowsText(form, numbers))) return numbers
  return forms.some((form) => allowsType(form, 'array')) ? `[${text.split(/ *, */).join(', ')}]` : null
}

/**
 * `hasDefault` is null in a file without defaults, where the schema sees every key. Returns null if the key does what
 * its author can expect.
 */
export function reviewKeyWithoutValue(
  { path, spelling }: KeyWithoutValue,
  findPlace: (path: YamlPath) => SchemaPlace,
  hasDefault: ((path: YamlPath) => boolean) | null,
): TypingMistake | null {
  const [key, forms] = [show(path.at(-1)), findPlace(path).listForms()]
  const removesDefault = hasDefault?.(path) === true
  if (removesDefault || forms.some((form) => allowsType(form, 'null'))) {
    // "{ ssd }" looks like a flag that is on.
    const message = `${key} has no value, so ${removesDefault ? 'it removes the default' : 'the host gets null'}`
    const help = `give it a value, or write  ${formatEntry(path, 'null')}  to keep what the host gets`
    return spelling === 'bare' ? { rule, path, message, help } : null
  }
  if (hasDefault === null) return null
  if (forms.length === 0) {
    // A map that has only nulls is dropped as a whole, so the unknown key may be further out.
    const depth = path.findIndex((_, index) => findPlace(path.slice(0, index + 1)).listForms().length === 0)
    const similar = closestNameByEditDistance(
      String(path[depth]),
      listKeys(findPlace(path.slice(0, depth)).listForms()),
    )
    const help = similar === null ? 'remove it; "quorate explain guests" lists the keys' : `did you mean "${similar}"?`
    return { rule, path: path.slice(0, depth + 1), message: `the unknown key ${show(path[depth])} is ignored`, help }
  }
  if (spelling === 'null') return null
  // Any option may be true, but only a bare one was meant as a flag.
  const [example] = forms.slice(0, spelling === 'bare' ? undefined : 1).flatMap((form) => findExample(form) ?? [])
  const help = `${example === undefined ? 'give it a value' : `write  ${formatEntry(path, example)}  to use it`}, or remove it`
  return { rule, path, message: `${key} is ignored, because it is empty and removes no default`, help }
}

function listKeys(forms: readonly SchemaForm[]): readonly string[] {
  return forms.flatMap(({ properties = {} }) => Object.keys(properties))
}

function findExample({ type, enum: choices, required = [], minProperties = 0 }: SchemaForm): string | undefined {
  if (type === 'object' && required.length + minProperties === 0) return '{}'
  return type === 'boolean' ? 'true' : choices?.map(String)[0]
}
