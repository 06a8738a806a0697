/** Decoders for the fields in the host script's replies. */

/** Returns undefined if the field is malformed, or if it is missing and required. */
export type ReplyFieldDecoder<T> = (field: string | undefined) => T | undefined

/** Any text that is not empty. */
export const nonEmptyField: ReplyFieldDecoder<string> = (field) => (field === '' ? undefined : field)

/**
 * Accepts any text. Used for values that the host script copies from a possibly damaged file. No decision may depend on
 * such a value.
 */
export const anyTextField: ReplyFieldDecoder<string> = (field) => field

export const integerField: ReplyFieldDecoder<number> = (field) =>
  /^\d{1,15}$/.test(field ?? '') ? Number(field) : undefined

export const exitCodeField: ReplyFieldDecoder<number> = (field) =>
  /^\d{1,3}$/.test(field ?? '') ? Number(field) : undefined

export const sha256Field: ReplyFieldDecoder<string> = (field) =>
  /^[0-9a-f]{64}$/.test(field ?? '') ? field : undefined

/** Base64. The script writes "-" or nothing for empty content. */
export const base64BytesField: ReplyFieldDecoder<Buffer> = (field) => {
  if (field === '-') return Buffer.alloc(0)
  return field === undefined || /[^A-Za-z0-9+/=]/.test(field) ? undefined : Buffer.from(field, 'base64')
}

/** UTF-8 in base64. */
export const base64TextField: ReplyFieldDecoder<string> = (field) => base64BytesField(field)?.toString()

export function enumField<const T extends string>(...values: readonly T[]): ReplyFieldDecoder<T> {
  return (field) => values.find((value) => value === field)
}

export function eitherField<A, B>(first: ReplyFieldDecoder<A>, second: ReplyFieldDecoder<B>): ReplyFieldDecoder<A | B> {
  return (field) => first(field) ?? second(field)
}

/** "-" becomes null. */
export function nullableField<T>(decode: ReplyFieldDecoder<T>): ReplyFieldDecoder<T | null> {
  return (field) => (field === '-' ? null : decode(field))
}

/** Decodes an optional field at the end of a record. A missing field and "-" both become null. */
export function optionalLastField<T>(decode: ReplyFieldDecoder<T>): ReplyFieldDecoder<T | null> {
  return (field) => (field === undefined ? null : nullableField(decode)(field))
}

/** Items separated by commas, or "-" for none. */
export function commaListField<T>(decode: ReplyFieldDecoder<T>): ReplyFieldDecoder<readonly T[]> {
  return (field) => {
    const items = field === '-' ? [] : field?.split(',').map(decode)
    return items?.every((item): item is T => item !== undefined) === true ? items : undefined
  }
}

export function encodeBase64(text: string, encoding: 'utf8' | 'latin1' = 'utf8'): string {
  return Buffer.from(text, encoding).toString('base64')
}
