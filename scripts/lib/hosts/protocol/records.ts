/** Decodes the records of a reply into named fields. A missing or malformed record is an error. */
import { createMalformedHostReplyError } from '../malformed-reply.ts'
import type { TabSeparatedFields } from '../script-call.ts'
import type { ReplyFieldDecoder } from './fields.ts'

/** The fields after the record's kind, in order. */
type FieldLayout = Readonly<Record<string, ReplyFieldDecoder<unknown>>>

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

export const requiredRecord = <L extends FieldLayout>(fields: L): ReplyRecordLayout<'one', L> => ({
  count: 'one',
  fields,
})
export const optionalRecord = <L extends FieldLayout>(fields: L): ReplyRecordLayout<'optional', L> => ({
  count: 'optional',
  fields,
})
export const repeatedRecord = <L extends FieldLayout>(fields: L): ReplyRecordLayout<'many', L> => ({
  count: 'many',
  fields,
})

/**
 * Lines that the layout does not describe are ignored, because a login shell or a program that the script starts may
 * print something too.
 */
export function decodeHostScriptReply<Reply extends HostReplyLayout>(
  host: string,
  layouts: Reply,
  records: readonly TabSeparatedFields[],
): DecodedHostReply<Reply> {
  const decoded = Object.entries(layouts).map(([kind, layout]) => {
    const found = records.filter((record) => record[0] === kind).map((record) => decodeRecord(host, layout, record))
    if (layout.count === 'many') return [kind, found]
    if (found.length > 1) throw createMalformedHostReplyError(host, `it has ${found.length} "${kind}" records`)
    if (found.length === 0 && layout.count === 'one')
      throw createMalformedHostReplyError(host, `the "${kind}" record is missing`)
    return [kind, found[0]]
  })
  return Object.fromEntries(decoded) as DecodedHostReply<Reply>
}

function decodeRecord(
  host: string,
  { fields, endsInText }: ReplyRecordLayout,
  [kind, ...given]: TabSeparatedFields,
): object {
  const decoders = Object.entries(fields)
  const last = decoders.length - 1
  const values = endsInText === true ? [...given.slice(0, last), given.slice(last).join('\t')] : given
  if (values.length > decoders.length)
    throw createMalformedHostReplyError(
      host,
      `the "${kind}" record has ${values.length} fields instead of ${decoders.length}`,
    )
  const decoded = decoders.map(([name, decode], index) => {
    const value = decode(values[index])
    if (value === undefined)
      throw createMalformedHostReplyError(host, `${name} in the "${kind}" record is ${describeField(values[index])}`)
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
