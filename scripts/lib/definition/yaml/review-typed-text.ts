/** Makes sure that each key and each scalar of a lab's file is used as typed, or reported. */
import type { Finding } from '../../../../renderers/renderer.ts'
import { acceptableErrorFinding, warningFinding } from '../../../../renderers/shared/model/findings.ts'
import {
  listSchemaForms,
  allowsText,
  allowsType,
  type SchemaDefinitions,
  type SchemaForm,
} from '../schema/schema-forms.ts'
import { valueAtPath } from '../value-at-path.ts'
import { findScalarKind, findSwitchSpelling } from '../../../../renderers/shared/model/scalar-kind.ts'
import { showValue, sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { findClosestName } from '../../../../renderers/shared/did-you-mean.ts'
import { findBase60Value, findCloudConfigPath, readCloudConfigScalar } from './cloud-config-scalars.ts'
import type { YamlPath } from './format-yaml.ts'
import { switchWords, type TypedScalar, type KeyWithoutValue, type SplitEntry, type TypedText } from './typed-text.ts'

export interface TypedTextContext {
  /** Maps a path in the file to the schema definition that describes its value, and the path in that. */
  readonly locate: (path: YamlPath) => readonly [def: string, path: YamlPath]
  /** Whether a null at the path removes a default. Null if the file takes no part in the guests' defaults. */
  readonly hasDefault: ((path: YamlPath) => boolean) | null
}

export interface TypingMistake {
  readonly rule: 'value-retyped' | 'key-without-value'
  readonly path: YamlPath
  readonly message: string
  readonly help: string
  /** Whether it says more than the schema's error at the same path, if there is one. */
  readonly explainsError?: true
  /** Whether the host certainly gets something else than the author meant. */
  readonly isCertain?: boolean
}

/** The value that replaces the one that YAML 1.2 has read. */
interface Replacement {
  readonly use: TypedScalar['value']
}

/** By path. A mistake that shows at several paths is the same object at each. */
type TypingMistakes = ReadonlyMap<string, TypingMistake>

/** Where a value is in the schema. That of a guest's default is in "guest". */
export interface SchemaPlace {
  readonly def: string
  readonly path: YamlPath
  /** What the schema allows here, or the given steps further down. */
  listForms(...steps: YamlPath): readonly SchemaForm[]
}

/** Modifies the file's value, in which each scalar becomes what its reader needs. Few labs need `getDefs`. */
export function reviewTypedText(
  root: unknown,
  { scalars, splitEntries, keysWithoutValue }: TypedText,
  { locate, hasDefault }: TypedTextContext,
  getDefs: () => SchemaDefinitions,
): TypingMistakes {
  const findPlace = (pathInFile: YamlPath): SchemaPlace => {
    const [def, path] = locate(pathInFile)
    return { def, path, listForms: (...steps) => listSchemaForms(getDefs(), def, [...path, ...steps]) }
  }
  const mistakes = new Map<string, TypingMistake>()
  const bySource = new Map<string, TypingMistake>()
  for (const scalar of scalars.filter(({ path }) => path.length > 0)) {
    const place = findPlace(scalar.path)
    const verdict = translateForReader(scalar, place) ?? reviewScalar(scalar, place)
    if (verdict === null) continue
    if ('use' in verdict)
      Reflect.set(valueAtPath(root, scalar.path.slice(0, -1)) as object, scalar.path.at(-1)!, verdict.use)
    else {
      const source = `${scalar.offset} ${verdict.help}`
      if (!bySource.has(source)) bySource.set(source, verdict)
      mistakes.set(formatPath(scalar.path), bySource.get(source)!)
    }
  }
  for (const key of keysWithoutValue) {
    const mistake = reviewKeyWithoutValue(key, findPlace, hasDefault)
    if (mistake !== null) mistakes.set(formatPath(mistake.path), mistake)
  }
  for (const entry of splitEntries) {
    const mistake = reviewSplitEntry(entry, findPlace(entry.path))
    if (mistake !== null) for (const key of entry.bareKeys) mistakes.set(formatPath([...entry.path, key]), mistake)
  }
  return mistakes
}

/** A mistake that the schema has rejected stays that error. A lab can accept the others, because it still deploys. */
export function reportTypingMistakes(
  file: string,
  mistakes: TypingMistakes,
  errors: readonly Finding[],
): { readonly findings: readonly Finding[]; readonly warnings: readonly Finding[] } {
  const unreported = new Set(mistakes.values())
  const findings = errors.flatMap((error) => {
    const { path } = error.at
    // The schema sees a single value as the first item of a list.
    const mistake =
      mistakes.get(formatPath(path)) ?? (path.at(-1) === '0' ? mistakes.get(formatPath(path.slice(0, -1))) : undefined)
    const isFirst = mistake !== undefined && unreported.delete(mistake)
    if (mistake?.explainsError !== true) return [error]
    return isFirst ? [{ ...error, message: mistake.message, help: mistake.help }] : []
  })
  const warnings = [...unreported].map(({ rule, path, message, help, isCertain }) => ({
    ...(isCertain === true ? acceptableErrorFinding : warningFinding)(rule, { file, path }, message, help),
    onKey: rule === 'key-without-value',
  }))
  return { findings, warnings }
}

/** The schema's errors have a list's index as text. */
function formatPath(path: YamlPath): string {
  return JSON.stringify(path.map(String))
}

/** For a value whose program reads it differently from YAML 1.2. Returns null for any other. */
function translateForReader(scalar: TypedScalar, place: SchemaPlace): TypingMistake | Replacement | null {
  const { path, value, text, isUntyped } = scalar
  const spelling = switchWords.test(text) ? findSwitchSpelling(place.def, place.path) : undefined
  const word = spelling?.[isOn(text) ? 0 : 1]
  if (word !== undefined) return String(word) === text.toLowerCase() ? null : { use: word }

  const inner = findCloudConfigPath(place.def, place.path)
  if (inner === null || !isUntyped || (typeof value === 'string' && value !== text)) return null
  const number = findBase60Value(inner, text)
  if (number !== null) {
    const message = `cloud-init would read ${text} as the number ${number}, but the VM gets the text`
    const help = `write  ${formatEntry(path, quoteText(text))}  to use it as typed, or  ${formatEntry(path, String(number))}  for the number`
    return { rule: 'value-retyped', path, message, help }
  }

  // Both read 1.10 as 1.1, which is worth a warning.
  const use = readCloudConfigScalar(inner, text)
  return use === value && text.includes('.') ? null : { use }
}

function isOn(switchWord: string): boolean {
  return switchWords.exec(switchWord)?.[1] !== undefined
}

/**
 * The typed text replaces only a value that cannot have worked. Any other value stays, because a host or a guest may
 * rely on it. Returns null if nothing is lost.
 */
function reviewScalar(scalar: TypedScalar, place: SchemaPlace): TypingMistake | Replacement | null {
  const { path, value, text } = scalar
  const isSwitchWord = switchWords.test(text) && !isInteger(text)
  if (String(value) === text && !isSwitchWord) return null
  const kind = findScalarKind(place.def, place.path, text)
  if (typeof value === 'string' && value !== text) {
    const message = `YAML reads ${showValue(text.slice(value.length).trim())} as a comment, so the value is only ${showValue(value)}`
    const mistake = { ...describeRetyping(scalar, value, quoteText(text)), message }
    return place.listForms().some((form) => allowsText(form, text)) ? mistake : null
  }
  if (typeof value !== 'number') {
    if (kind === 'identifier' && typeof value === 'boolean' && value) return { use: text }
    const isRetyped = kind === 'label' || (kind === 'text' && typeof value === 'boolean')
    // Quotes do not protect a label, because the options of disks and NICs take these words for switches.
    const alternative = kind === 'label' ? null : quoteText(text)
    return isRetyped ? { ...describeRetyping(scalar, Number(isOn(text)), alternative), isCertain: true } : null
  }
  // A single value may stand for a list.
  const forms = [...place.listForms(), ...place.listForms(0)]
  const canBeText = forms.some((form) => allowsText(form, text))
  if (!forms.some((form) => allowsNumber(form, value))) {
    const message = `YAML reads ${text} as the number ${value}`
    const help = `write  ${formatEntry(path, quoteText(text))}`
    // The schema's own error knows only the number, but names the other forms of a value that may be a map.
    const isExplained =
      forms.some((form) => allowsType(form, 'object')) && forms.some((form) => allowsText(form, String(value)))
    return canBeText && !isExplained ? { rule: 'value-retyped', path, message, help, explainsError: true } : null
  }
  const isRounded = hasLostDigits(text, value) && (kind !== 'quantity' || isInteger(text))
  if (canBeText && (kind === 'identifier' || (isRounded && kind !== 'label'))) return { use: text }
  const key = String(path.at(-1))
  if (kind === 'octal' || (!canBeText && /mode$/i.test(key) && /^0+[1-7][0-7]+$/.test(text)))
    return { ...describeRetyping(scalar, value, String(Number.parseInt(text, 8)), 'if it is octal'), isCertain: true }
  const isTextual = kind !== 'quantity' && forms.some((form) => allowsType(form, 'string'))
  const isOtherVersion = /version$/i.test(key) && /\.\d*[1-9]0+$/.test(text)
  if (!isTextual && !isOtherVersion && !(isRounded && isInteger(text))) return null
  // Elsewhere, 05 and 2.50 may mean the same as 5 and 2.5.
  const isCertain = kind === 'label' || kind === 'text' || isOtherVersion || isRounded
  return { ...describeRetyping(scalar, value, canBeText ? quoteText(text) : null), isCertain }
}

function describeRetyping(
  { path, text }: TypedScalar,
  result: number | string,
  alternative: string | null,
  purpose = 'to use it as typed',
): TypingMistake {
  const key = showValue(path.findLast((step) => typeof step === 'string'))
  const keep = `${formatEntry(path, String(result))}  to keep what the host gets`
  const help =
    alternative === null ? `write  ${keep}` : `write  ${formatEntry(path, alternative)}  ${purpose}, or  ${keep}`
  return { rule: 'value-retyped', path, message: `${key} is written as ${text}, but the host gets ${result}`, help }
}

function allowsNumber(form: SchemaForm, value: number): boolean {
  if (form.type === undefined) return allowsType(form, 'number')
  if (Number.isInteger(value) && allowsType(form, 'integer')) return true
  return Number.isFinite(value) && allowsType(form, 'number')
}

function isInteger(text: string): boolean {
  return /^(?:[-+]?\d+|0x[\da-f]+|0o\d+)$/i.test(text)
}

/** Also true for .inf and .nan, which JSON lacks. */
function hasLostDigits(text: string, value: number): boolean {
  if (isInteger(text)) return String(BigInt(text)) !== String(value)
  const listDigits = (number: string) => number.replaceAll(/e.*|\D/gi, '').replaceAll(/^0+|(?<!0)0+$/g, '')
  return !Number.isFinite(value) || listDigits(text) !== listDigits(String(value))
}

/** `map` is the place of the entry's map. Returns null if the bare keys are not the rest of a value. */
function reviewSplitEntry(entry: SplitEntry, map: SchemaPlace): TypingMistake | null {
  const { path, key, text, kept, bareKeys } = entry
  const value = correctValue(entry, map)
  const keys = listKeys(map.listForms())
  // Where no spelling of the whole value is valid, an option or a misspelled key is the likelier reading.
  const isMeantAsKey = (name: string) =>
    keys.includes(name) || (value === null && (map.listForms(name).length > 0 || findClosestName(name, keys) !== null))
  // In "{ agent: 1, numa }", the value of numa is missing.
  if (kept !== null && (/^(?:\d+|true|false), +[a-z]/.test(text) || bareKeys.slice(0, 20).some(isMeantAsKey)))
    return null
  const message =
    kept === null
      ? `YAML reads ${showValue(bareKeys[0])} as one key without a value, so ${showValue(key)} is not set here`
      : `YAML ends the value of ${showValue(key)} at the comma, so it is ${showValue(kept)} instead of ${showValue(text)}`
  const help =
    kept !== null && value === null
      ? `write a value without a comma, or  ${formatEntry([key], kept)}  to keep what the host gets`
      : `write  ${formatEntry([key], value ?? text)}`
  return {
    rule: 'key-without-value',
    path: [...path, bareKeys[0]!],
    message,
    help,
    explainsError: true,
    isCertain: true,
  }
}

/** Null if the schema accepts no other spelling than the typed one. */
function correctValue({ key, text }: SplitEntry, map: SchemaPlace): string | null {
  if (findScalarKind(map.def, [...map.path, key], text) === 'quantity')
    return /^\d+,\d\d?$/.test(text) ? text.replace(',', '.') : null
  const forms = map.listForms(key)
  const isText = forms.some((form) => allowsText(form, text))
  if (!text.includes(',')) {
    const isNumber = forms.some((form) => allowsType(form, 'number') || allowsType(form, 'integer'))
    const needsQuotes = isText && !Number.isNaN(Number(text)) && (!isNumber || String(Number(text)) !== text)
    return needsQuotes ? quoteText(text) : null
  }
  if (isText) return quoteText(text)
  // In the options of a NIC, Proxmox VE separates numbers with semicolons.
  const numbers = text.replaceAll(/ *, */g, ';')
  if (/^[\d;-]+$/.test(numbers) && forms.some((form) => allowsText(form, numbers))) return numbers
  return forms.some((form) => allowsType(form, 'array')) ? `[${text.split(/ *, */).join(', ')}]` : null
}

/**
 * The schema rejects most keys without a value, but does not see those that defaults drop. `hasDefault` is null in a
 * file without defaults. Returns null if the key does what its author can expect.
 */
function reviewKeyWithoutValue(
  { path, spelling }: KeyWithoutValue,
  findPlace: (path: YamlPath) => SchemaPlace,
  hasDefault: ((path: YamlPath) => boolean) | null,
): TypingMistake | null {
  const rule = 'key-without-value'
  const key = showValue(path.at(-1))
  const forms = findPlace(path).listForms()
  const removesDefault = hasDefault?.(path) === true
  if (removesDefault || forms.some((form) => allowsType(form, 'null'))) {
    // "{ ssd }" looks like a flag that is on.
    const message = `${key} has no value, so ${removesDefault ? 'it removes the default' : 'the host gets null'}`
    const help = `give it a value, or write  ${formatEntry(path, 'null')}  to keep what the host gets`
    return spelling === 'bare' ? { rule, path, message, help, isCertain: removesDefault } : null
  }
  if (hasDefault === null) return null
  if (forms.length === 0) {
    // A map that has only nulls is dropped as a whole, so the unknown key may be further out.
    const depth = path.findIndex((_, index) => findPlace(path.slice(0, index + 1)).listForms().length === 0)
    const known = listKeys(findPlace(path.slice(0, depth)).listForms())
    const similar = findClosestName(String(path[depth]), known)
    const help = similar === null ? 'remove it; "quorate explain guests" lists the keys' : `did you mean "${similar}"?`
    return {
      rule,
      path: path.slice(0, depth + 1),
      message: `the unknown key ${showValue(path[depth])} is ignored`,
      help,
      isCertain: true,
    }
  }
  if (spelling === 'null') return null
  // Any option may be true, but only a bare one was meant as a flag.
  const [example] = forms.slice(0, spelling === 'bare' ? undefined : 1).flatMap((form) => findExample(form) ?? [])
  const help = `${example === undefined ? 'give it a value' : `write  ${formatEntry(path, example)}  to use it`}, or remove it`
  return {
    rule,
    path,
    message: `${key} is ignored, because it is empty and removes no default`,
    help,
    isCertain: spelling === 'bare',
  }
}

function listKeys(forms: readonly SchemaForm[]): readonly string[] {
  return forms.flatMap(({ properties = {} }) => Object.keys(properties))
}

function findExample({ type, enum: choices, required = [], minProperties = 0 }: SchemaForm): string | undefined {
  if (type === 'object' && required.length + minProperties === 0) return '{}'
  return type === 'boolean' ? 'true' : choices?.map(String)[0]
}

/** The key with its value, or only the value of a list's item. */
function formatEntry(path: YamlPath, value: string): string {
  const key = path.at(-1)
  return sanitizeForDisplay(typeof key === 'string' ? `${key}: ${value}` : value)
}

function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}
