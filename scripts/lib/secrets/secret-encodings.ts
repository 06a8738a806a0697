/** The encodings in which a secret can appear in a text: verbatim, line by line, as displayed, JSON, URL and base64. */
import { sanitizeForDisplay } from '../definition/display-value.ts'
import { unique } from '../../../renderers/shared/collections.ts'

export interface EncodedFormOfSecret {
  readonly text: string
  /** In base64, the neighbouring characters may contain some bits of the secret. */
  readonly isBase64: boolean
}

/** Shorter strings occur everywhere by chance, so masking them would reveal more than it hides. */
export const minMaskableSecretLength = 4

/**
 * Returns the distinct encodings of at least `minMaskableSecretLength` characters. Each line of a multi-line value,
 * such as a key, is also encoded separately. Base64 is included for byte offsets 0, 1 and 2, because its characters
 * depend on the alignment.
 */
export function listEncodedFormsOfSecret(value: string): readonly EncodedFormOfSecret[] {
  const lines = value
    .split(/\r?\n/)
    .map((line) => line.trim())
    .filter(isDistinctive)
  const plain = lines.flatMap((line) => [line, sanitizeForDisplay(line), jsonEncoding(line), ...urlEncodings(line)])
  const encoded = [value, value.trim(), ...lines].filter(isDistinctive).flatMap(base64Encodings)
  return unique(plain)
    .filter(isDistinctive)
    .map((text): EncodedFormOfSecret => ({ text, isBase64: false }))
    .concat(unique(encoded).map((text) => ({ text, isBase64: true })))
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
  return [encoded, formEncoded].flatMap((text) => [
    text,
    text.replaceAll(/%[0-9A-F]{2}/g, (code) => code.toLowerCase()),
  ])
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
