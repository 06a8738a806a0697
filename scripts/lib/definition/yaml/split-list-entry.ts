/** Decides whether one entry of a list was meant as several. Pure. */
import { allowsText, allowsType, type SchemaForm } from '../schema/schema-forms.ts'
import type { SeparableText } from './typed-text.ts'

export interface EntrySplit {
  readonly entries: readonly (string | number)[]
  /** Whether the joined text is the cause of what other rules find at its place. */
  readonly explainsFindings: boolean
  /** Whether it deserves a warning if no other rule objects. */
  readonly isLikely: boolean
}

/** The type and the start of an SSH public key. sshd reads a second key on a line as the comment of the first. */
const sshKeyStart = /(?:ssh|ecdsa|sk)-\S{1,40} AAAA/
const sshKeySeparator = new RegExp(`[,;]? (?=${sshKeyStart.source})`)

/** False if no split of the text can be likely, whatever the schema says. */
export function canLookLikeList({ value, lines, isPlain }: SeparableText): boolean {
  return (isPlain && (lines.length > 1 || /[,;]/.test(value))) || sshKeySeparator.test(value)
}

/** `forms` is what the schema allows as an entry. Returns null if the text is best read as one entry. */
export function splitListEntry(text: SeparableText, forms: readonly SchemaForm[]): EntrySplit | null {
  const accepting = text.value.includes('\n') ? [] : forms.filter((form) => allowsText(form, text.value))
  const toSplit = (parts: readonly string[] | null, verdict: Omit<EntrySplit, 'entries'>): EntrySplit | null =>
    parts === null ? null : { entries: parts.map((part) => toEntry(part, forms)), ...verdict }

  if (accepting.length === 0)
    return toSplit(splitSshKeys(text) ?? splitRejectedText(text, forms), { explainsFindings: true, isLikely: false })

  // Names have no pattern in the schema, because their services look them up.
  const names = accepting.some(({ pattern }) => pattern === undefined) ? splitNames(text) : null
  if (names !== null) {
    const hasPhrase = splitLines(text, /[,;]/).length < names.length
    return toSplit(names, { explainsFindings: true, isLikely: text.isPlain && !isListItem(text) && !hasPhrase })
  }

  return toSplit(splitSshKeys(text) ?? splitAcceptedText(text, forms), { explainsFindings: false, isLikely: true })
}

export function isListItem({ path }: SeparableText): boolean {
  return typeof path.at(-1) === 'number'
}

function splitRejectedText(text: SeparableText, forms: readonly SchemaForm[]): readonly string[] | null {
  // A comma in place of a dot, or a space before a prefix length or a netmask.
  const isMistypedAddress = /^(?=.*\.)\d+(?:[.,; ]+\d+){3}(?:[/ ]\d+| 255\.[\d.]+)?$/.test(text.value)
  if (isMistypedAddress) return null

  // The widest entries come first, because "mount=nfs;cifs" and "dhcp-option=3,192.0.2.1" are one entry each.
  const splits = [/\n/, /, /, /,/, /[,;]/, /[,;\s]/].map((separator) => splitLines(text, separator))
  const candidates = splits.filter((parts) => parts.length > 1)
  const valid = candidates.find((parts) => parts.every((part) => isValidEntry(part, forms)))
  if (valid !== undefined) return valid

  // A misspelled choice gets its own help once it is an entry.
  const choices = forms.flatMap((form) => form.enum ?? [])
  return candidates.findLast((parts) => parts.some((part) => choices.includes(part))) ?? null
}

function splitNames(text: SeparableText): readonly string[] | null {
  const words = splitLines(text, /[,;\s]/)
  return words.length > 1 && words.every((word) => /^\w[\w+.:/@-]*$/.test(word)) ? words : null
}

/** An option of a daemon may contain spaces and commas, or be wrapped, so valid parts alone prove nothing. */
function splitAcceptedText(text: SeparableText, forms: readonly SchemaForm[]): readonly string[] | null {
  if (!text.isPlain) return null

  const lines = splitLines(text, /\n/)
  const startAlike = new Set(lines.map((line) => line.split(/[ =]/)[0])).size < lines.length
  const isWrappedItem = isListItem(text) && !startAlike && !text.lines.some((line) => line.startsWith('- '))
  if (!isWrappedItem && lines.filter((line) => isValidEntry(line, forms)).length > 1) return lines

  const parts = splitLines(text, /, /)
  const isSetting = (part: string): boolean => /^[\w-]+[ =][^"']+$/.test(part) && isValidEntry(part, forms)
  return !isListItem(text) && parts.length > 1 && parts.every(isSetting) ? parts : null
}

function splitSshKeys(text: SeparableText): readonly string[] | null {
  const lines = splitLines(text, /\n/)
  if (lines.length > 1 && lines.every((line) => sshKeyStart.test(line))) return lines

  // A restriction such as from="…" precedes its key, and must not end up as the comment of the key before it.
  const keys = lines.join(' ').split(sshKeySeparator)
  const isPlainKey = (key: string): boolean => key.search(sshKeyStart) === 0 && !/="| restrict\b| no-/.test(key)
  return keys.length > 1 && keys.every(isPlainKey) ? keys : null
}

/** Leaves out comments, and the dashes and commas with which the lines tried to be a list. */
function splitLines({ lines }: SeparableText, separator: RegExp): readonly string[] {
  const dash = lines.every((line) => /^-[^-]/.test(line)) ? /^-/ : /^- /
  return lines
    .filter((line) => !line.startsWith('#'))
    .flatMap((line) => line.replace(dash, '').replace(/,$/, '').split(separator))
    .map((part) => part.trim())
    .filter((part) => part !== '')
}

function isValidEntry(part: string, forms: readonly SchemaForm[]): boolean {
  return typeof toEntry(part, forms) === 'number' || forms.some((form) => allowsText(form, part))
}

function toEntry(part: string, forms: readonly SchemaForm[]): string | number {
  const number = Number(part)
  if (!Number.isFinite(number) || String(number) !== part) return part

  const allowsNumber = (form: SchemaForm): boolean =>
    allowsType(form, 'number') || (Number.isInteger(number) && allowsType(form, 'integer'))
  return forms.some(allowsNumber) ? number : part
}
