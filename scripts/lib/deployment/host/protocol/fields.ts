/** The types of a record's fields. */

/** Returns undefined if the field is malformed, or if it is missing and required. */
export type FieldDecoder<T> = (field: string | undefined) => T | undefined

/** Any text that is not empty. */
export const word: FieldDecoder<string> = (field) => (field === '' ? undefined : field)

/** Any text. For values that the script copies from a file which may be damaged, and which no decision depends on. */
export const anyText: FieldDecoder<string> = (field) => field

export const integer: FieldDecoder<number> = (field) => (/^\d{1,15}$/.test(field ?? '') ? Number(field) : undefined)

export const exitCode: FieldDecoder<number> = (field) => (/^\d{1,3}$/.test(field ?? '') ? Number(field) : undefined)

export const sha256: FieldDecoder<string> = (field) => (/^[0-9a-f]{64}$/.test(field ?? '') ? field : undefined)

/** Base64. The script writes "-" or nothing for empty content. */
export const bytes: FieldDecoder<Buffer> = (field) => {
  if (field === '-') return Buffer.alloc(0)
  return field === undefined || /[^A-Za-z0-9+/=]/.test(field) ? undefined : Buffer.from(field, 'base64')
}

/** UTF-8 in base64. */
export const encodedText: FieldDecoder<string> = (field) => bytes(field)?.toString()

export function oneOf<const T extends string>(...values: readonly T[]): FieldDecoder<T> {
  return (field) => values.find((value) => value === field)
}

export function either<A, B>(first: FieldDecoder<A>, second: FieldDecoder<B>): FieldDecoder<A | B> {
  return (field) => first(field) ?? second(field)
}

/** "-" becomes null. */
export function nullable<T>(decode: FieldDecoder<T>): FieldDecoder<T | null> {
  return (field) => (field === '-' ? null : decode(field))
}

/** A field at the end of a record that may be left out. Both that and "-" become null. */
export function trailing<T>(decode: FieldDecoder<T>): FieldDecoder<T | null> {
  return (field) => (field === undefined ? null : nullable(decode)(field))
}

/** Items separated by commas, or "-" for none. */
export function listOf<T>(decode: FieldDecoder<T>): FieldDecoder<readonly T[]> {
  return (field) => {
    const items = field === '-' ? [] : field?.split(',').map(decode)
    return items?.every((item): item is T => item !== undefined) === true ? items : undefined
  }
}

export function encodeBase64(text: string, encoding: 'utf8' | 'latin1' = 'utf8'): string {
  return Buffer.from(text, encoding).toString('base64')
}
