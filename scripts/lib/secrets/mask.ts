/** Finds secret values in a text, in all their encodings, and masks them before the text is shown. */
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { escapeForDotenv } from '../bundle/dotenv-quoting.ts'
import { sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'
import { unique } from '../../../renderers/shared/collections.ts'

export interface SecretValueToMask {
  readonly id: Id
  readonly value: string
}

export interface SecretMasker {
  /** Replaces each secret value, and each prefix of one, with "***". */
  mask(text: string): string
  /** Returns the offset of each secret value. A prefix of a value counts only if it is too long to be a coincidence. */
  find(text: string): readonly { readonly id: Id; readonly at: number }[]
}

/** A truncated secret is masked if at least this many characters remain. */
const minMaskedPrefixLength = 8
/** Must exceed 16, because all RSA keys of one size start with the same 16 characters. */
const minReportedPrefixLength = 20

interface SearchTerm extends EncodedFormOfSecret {
  readonly id: Id
  /** A line of a secret file can resemble other text, as `"port": 22,` does. */
  readonly isLineOfFile: boolean
  /** How many characters must match for the term to be masked, and to be reported as a leak. */
  readonly minMasked: number
  readonly minReported: number
}

interface Match {
  readonly at: number
  readonly term: SearchTerm
  readonly length: number
}

/** The same matcher is used for printed output and for written files. */
export function createSecretMasker(secrets: readonly SecretValueToMask[]): SecretMasker {
  const terms = secrets.flatMap(listSearchTerms)
  const byStart = Map.groupBy(terms, ({ text }) => text.slice(0, minMaskableSecretLength))
  const matches = (text: string) => (byStart.size === 0 ? [] : findMatches(text, byStart))
  return {
    mask(text) {
      let output = ''
      let last = 0
      for (const { at, term, length } of matches(text)) {
        const { start, end } = term.isBase64 ? widenBase64Match(text, at, at + length) : { start: at, end: at + length }
        output += `${text.slice(last, Math.max(start, last))}***`
        last = end
      }
      return output + text.slice(last)
    },
    find: (text) =>
      matches(text)
        .filter(({ term, length }) => length >= term.minReported)
        .map(({ term, at }) => ({ id: term.id, at })),
  }
}

/** Masks `values` in `text`. For callers that do not need the secrets' names. */
export function maskSecrets(text: string, values: readonly string[]): string {
  return createSecretMasker(values.map((value) => ({ id: '', value }))).mask(text)
}

/** Matches `password = ` or `"token": "`, also in JSON or URL encoding, but not a line of base64 with its padding. */
const settingNamePattern = /^(?:[\w "'\\.+-]|%2[027]){1,32}(?:[=:]|%3[AD])[ "'\\]*(?!=|%3D|$)/i

function listSearchTerms({ id, value }: SecretValueToMask): readonly SearchTerm[] {
  const isFile = hasSeveralLines(value)
  const terms = listEncodedFormsOfSecret(value).map((form): SearchTerm => {
    // A prefix counts from the setting's value, or the word "password" would be masked everywhere.
    const nameLength = isFile ? (settingNamePattern.exec(form.text)?.[0].length ?? 0) : 0
    const minMasked = Math.min(form.text.length, nameLength + minMaskedPrefixLength)
    const reported = Math.min(form.text.length, nameLength + minReportedPrefixLength)
    // A short line, such as "[Interface]", is no evidence of a leak.
    const minReported = isFile ? Math.max(reported, minReportedPrefixLength) : reported
    return { ...form, id, isLineOfFile: isFile, minMasked, minReported }
  })
  if (!isFile) return terms

  // Where a file is printed completely, its short lines are masked too.
  for (const text of [value.trim(), jsonEncoding(value.trim()), escapeForDotenv(value.trim())])
    terms.push({ id, text, isBase64: false, isLineOfFile: false, minMasked: text.length, minReported: text.length })
  return terms
}

/** Returns non-overlapping matches from left to right. */
function findMatches(text: string, byStart: ReadonlyMap<string, readonly SearchTerm[]>): Match[] {
  const values = blankJsonStructure(text)
  const matches: Match[] = []
  for (let at = 0; at <= text.length - minMaskableSecretLength; at += 1) {
    const terms = byStart.get(text.slice(at, at + minMaskableSecretLength))
    const match = terms === undefined ? null : longestMatch(text, values, at, terms)
    if (match === null) continue
    matches.push(match)
    at += match.length - 1
  }
  return matches
}

/**
 * Blanks all but the string values of a JSON document, and keeps their offsets. A line of a secret JSON file may equal
 * a line of our own document, which masking would make invalid. Any other text is returned unchanged.
 */
function blankJsonStructure(text: string): string {
  if (!text.startsWith('{')) return text
  try {
    JSON.parse(text)
  } catch {
    return text
  }

  return text.replaceAll(/"[^"\\]*(?:\\.[^"\\]*)*":?|[^"]+/g, (token) =>
    token.endsWith('"') ? `\0${token.slice(1, -1)}\0` : '\0'.repeat(token.length),
  )
}

function longestMatch(text: string, values: string, at: number, terms: readonly SearchTerm[]): Match | null {
  let best: Match | null = null
  for (const term of terms) {
    const length = commonPrefixLength(term.isLineOfFile ? values : text, at, term.text)
    if (length >= term.minMasked && length > (best?.length ?? 0)) best = { at, term, length }
  }
  return best
}

function commonPrefixLength(text: string, at: number, part: string): number {
  let length = 0
  while (length < part.length && text[at + length] === part[length]) length += 1
  return length
}

/** Extends the match by one base64 character on each side, plus any padding. */
function widenBase64Match(text: string, from: number, to: number): { start: number; end: number } {
  const isBase64Char = (at: number) => /^[\w+/-]$/.test(text[at] ?? '')
  let end = isBase64Char(to) ? to + 1 : to
  while (text[end] === '=' && end < to + 3) end += 1
  return { start: isBase64Char(from - 1) ? from - 1 : from, end }
}

/** An encoding of a secret in a text: verbatim, line by line, as displayed, JSON, .env, URL or base64. */
export interface EncodedFormOfSecret {
  readonly text: string
  /** In base64, the neighbouring characters may contain some bits of the secret. */
  readonly isBase64: boolean
}

/** Shorter strings occur everywhere by chance, so masking them would reveal more than it hides. */
const minMaskableSecretLength = 4
/** The shorter lines of a file are mostly syntax, such as "true" or "data:". */
const minMaskableLineLength = 8

/**
 * Returns the distinct encodings of at least `minMaskableSecretLength` characters. Each line of a multi-line value,
 * such as a key, is also encoded separately. Base64 is included for byte offsets 0, 1 and 2, because its characters
 * depend on the alignment. No encoding has a newline, because GitHub would mask each of its lines, however short.
 */
export function listEncodedFormsOfSecret(value: string): readonly EncodedFormOfSecret[] {
  const trimmed = value.split(/\r?\n/).map((line) => line.trim())
  const minLength = hasSeveralLines(value) ? minMaskableLineLength : minMaskableSecretLength
  const lines = trimmed.filter((line) => line.length >= minLength && isDistinctive(line))
  const plain = lines.flatMap((line) => [
    line,
    sanitizeForDisplay(line),
    jsonEncoding(line),
    escapeForDotenv(line),
    ...urlEncodings(line),
  ])
  const encoded = [value, value.trim(), ...lines].filter(isDistinctive).flatMap(base64Encodings)
  const plainForms = unique(plain.filter(isDistinctive)).map((text) => ({ text, isBase64: false }))
  return [...plainForms, ...unique(encoded).map((text) => ({ text, isBase64: true }))]
}

function hasSeveralLines(value: string): boolean {
  return value.trim().includes('\n')
}

/** Excludes PEM header and footer lines, which are the same for all keys. */
function isDistinctive(part: string): boolean {
  return part.length >= minMaskableSecretLength && !/^-----[^\n]*$/.test(part)
}

function jsonEncoding(part: string): string {
  return JSON.stringify(part).slice(1, -1)
}

/** Path and form encoding, each with upper-case and lower-case hex digits. */
function urlEncodings(part: string): string[] {
  // Converting to a Buffer and back replaces lone surrogates, which cannot be URL-encoded.
  const encoded = encodeURIComponent(Buffer.from(part).toString())
  const formEncoded = new URLSearchParams([['', part]]).toString().slice(1)
  const withLowerHex = (text: string) => text.replaceAll(/%[0-9A-F]{2}/g, (code) => code.toLowerCase())
  return [encoded, withLowerHex(encoded), formEncoded, withLowerHex(formEncoded)]
}

/**
 * Covers the standard and URL-safe alphabets, and omits the characters that depend on neighbouring bytes. Results under
 * six characters are dropped, because they occur by chance.
 */
function base64Encodings(part: string): string[] {
  const bytes = Buffer.from(part)
  const wholeBase64 = bytes.toString('base64').replaceAll('=', '')
  const shifted = [0, 1, 2].map((shift) => {
    const text = Buffer.concat([Buffer.alloc(shift), bytes]).toString('base64')
    return text.slice(Math.ceil((shift * 8) / 6), Math.floor(((shift + bytes.length) * 8) / 6))
  })
  return [wholeBase64, ...shifted]
    .filter((text) => text.length >= 6)
    .flatMap((text) => [text, text.replaceAll('+', '-').replaceAll('/', '_')])
}
