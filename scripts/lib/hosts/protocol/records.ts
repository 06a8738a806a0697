/** Decodes the records of a reply into named fields. A missing or malformed record is an error. */
import { hidePlaintextSecrets } from '../../../../renderers/shared/plaintext-secrets/hide-secrets.ts'
import { malformedReplyError } from '../call-errors.ts'
import type { TabSeparatedFields } from '../script-call.ts'
import { mapValues } from '../../../../renderers/shared/collections.ts'

/** The fields after the record's kind, in order. */
type FieldLayout = Readonly<Record<string, FieldDecoder<unknown>>>

export interface ReplyRecordLayout<Count = 'one' | 'optional' | 'many', Layout = FieldLayout> {
  readonly count: Count
  readonly fields: Layout
  /** The last field is free text and may contain tabs. */
  readonly endsInText?: true
}

/** The layout of each kind of record in a reply. */
export type HostReplyLayout = Readonly<Record<string, ReplyRecordLayout>>

type DecodedRecord<Layout> = {
  readonly [Name in keyof Layout]: Layout[Name] extends (field: string) => infer T ? Exclude<T, undefined> : never
}

export type DecodedHostReply<Reply extends HostReplyLayout> = {
  readonly [Kind in keyof Reply]: {
    one: DecodedRecord<Reply[Kind]['fields']>
    optional: DecodedRecord<Reply[Kind]['fields']> | undefined
    many: readonly DecodedRecord<Reply[Kind]['fields']>[]
  }[Reply[Kind]['count']]
}

export function requiredRecord<L extends FieldLayout>(fields: L): ReplyRecordLayout<'one', L> {
  return { count: 'one', fields }
}

export function optionalRecord<L extends FieldLayout>(fields: L): ReplyRecordLayout<'optional', L> {
  return { count: 'optional', fields }
}

export function repeatedRecord<L extends FieldLayout>(fields: L): ReplyRecordLayout<'many', L> {
  return { count: 'many', fields }
}

/**
 * Lines that the layout does not describe are ignored, because a login shell or a program that the script starts may
 * print something too.
 */
export function decodeHostScriptReply<Reply extends HostReplyLayout>(
  host: string,
  layouts: Reply,
  records: readonly TabSeparatedFields[],
): DecodedHostReply<Reply> {
  return mapValues(layouts, (layout, kind) => {
    const found = records.filter((record) => record[0] === kind).map((record) => decodeRecord(host, layout, record))
    if (layout.count === 'many') return found
    if (found.length > 1) throw malformedReplyError(host, `it has ${found.length} "${kind}" records`)
    if (found.length === 0 && layout.count === 'one') throw malformedReplyError(host, `the "${kind}" record is missing`)
    return found[0]
  }) as DecodedHostReply<Reply>
}

function decodeRecord(host: string, { fields, endsInText }: ReplyRecordLayout, record: TabSeparatedFields): object {
  const [kind, ...given] = record
  const decoders = Object.entries(fields)
  const last = decoders.length - 1
  const values = endsInText === true ? [...given.slice(0, last), given.slice(last).join('\t')] : given
  if (values.length > decoders.length)
    throw malformedReplyError(host, `the "${kind}" record has ${values.length} fields instead of ${decoders.length}`)
  const decoded = decoders.map(([name, decode], index) => {
    const value = decode(values[index])
    if (value === undefined)
      throw malformedReplyError(host, `${name} in the "${kind}" record is ${describeField(values[index])}`)
    return [name, value] as const
  })
  return Object.fromEntries(decoded)
}

/**
 * Describes a field for an error message. A long field is not quoted, because it may be a file's content or a command's
 * output and contain a secret.
 */
function describeField(field: string | undefined): string {
  if (field === undefined) return 'missing'
  return field.length > 40 ? `malformed (${field.length} characters)` : JSON.stringify(field)
}

/** Returns undefined if the field is malformed, or if it is missing and required. */
export type FieldDecoder<T> = (field: string | undefined) => T | undefined

/** Any text that is not empty. */
export const nonEmptyField: FieldDecoder<string> = (field) => (field === '' ? undefined : field)

/**
 * Accepts any text. Used for values that the host script copies from a possibly damaged file. No decision may depend on
 * such a value.
 */
export const anyTextField: FieldDecoder<string> = (field) => field

export const integerField: FieldDecoder<number> = (field) =>
  /^\d{1,15}$/.test(field ?? '') ? Number(field) : undefined

export const exitCodeField: FieldDecoder<number> = (field) =>
  /^\d{1,3}$/.test(field ?? '') ? Number(field) : undefined

export const sha256Field: FieldDecoder<string> = (field) => (/^[0-9a-f]{64}$/.test(field ?? '') ? field : undefined)

/** Base64. The script writes "-" or nothing for empty content. */
export const base64BytesField: FieldDecoder<Buffer> = (field) => {
  if (field === '-') return Buffer.alloc(0)
  return field === undefined || /[^A-Za-z0-9+/=]/.test(field) ? undefined : Buffer.from(field, 'base64')
}

/** UTF-8 in base64. */
export const base64TextField: FieldDecoder<string> = (field) => base64BytesField(field)?.toString()

/** A text that may quote one of the lab's commands and its output. */
export const problemField: FieldDecoder<string> = (field) => {
  const text = base64TextField(field)
  return text === undefined ? undefined : hidePlaintextSecrets(text)
}

export function enumField<const T extends string>(...values: readonly T[]): FieldDecoder<T> {
  return (field) => values.find((value) => value === field)
}

export function eitherField<A, B>(first: FieldDecoder<A>, second: FieldDecoder<B>): FieldDecoder<A | B> {
  return (field) => first(field) ?? second(field)
}

/** "-" becomes null. */
export function nullableField<T>(decode: FieldDecoder<T>): FieldDecoder<T | null> {
  return (field) => (field === '-' ? null : decode(field))
}

/** Decodes an optional field at the end of a record. A missing field and "-" both become null. */
export function optionalLastField<T>(decode: FieldDecoder<T>): FieldDecoder<T | null> {
  return (field) => (field === undefined ? null : nullableField(decode)(field))
}

/** Items separated by commas, or "-" for none. */
export function commaListField<T>(decode: FieldDecoder<T>): FieldDecoder<readonly T[]> {
  return (field) => {
    const items = field === '-' ? [] : field?.split(',').map(decode)
    return items?.every((item): item is T => item !== undefined) === true ? items : undefined
  }
}
