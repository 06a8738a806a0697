/** Decodes the records of a reply into named fields. A missing or malformed record is an error. */
import { malformedReply } from '../malformed-reply.ts'
import type { LineFields } from '../script-call.ts'
import type { FieldDecoder } from './fields.ts'

/** The fields after the record's kind, in order. */
type FieldLayout = Readonly<Record<string, FieldDecoder<unknown>>>

export interface ReplyRecordLayout<Count = 'one' | 'optional' | 'many', Layout = FieldLayout> {
  readonly count: Count
  readonly fields: Layout
  /** The last field is free text and may contain tabs. */
  readonly endsInText?: true
}

/** By kind of record. */
export type ReplyLayout = Readonly<Record<string, ReplyRecordLayout>>

type DecodedRecord<Layout> = {
  readonly [Name in keyof Layout]: Layout[Name] extends (field: string) => infer T ? Exclude<T, undefined> : never
}

export type DecodedReply<Reply extends ReplyLayout> = {
  readonly [Kind in keyof Reply]: {
    one: DecodedRecord<Reply[Kind]['fields']>
    optional: DecodedRecord<Reply[Kind]['fields']> | undefined
    many: readonly DecodedRecord<Reply[Kind]['fields']>[]
  }[Reply[Kind]['count']]
}

export const one = <L extends FieldLayout>(fields: L): ReplyRecordLayout<'one', L> => ({ count: 'one', fields })
export const optional = <L extends FieldLayout>(fields: L): ReplyRecordLayout<'optional', L> => ({
  count: 'optional',
  fields,
})
export const many = <L extends FieldLayout>(fields: L): ReplyRecordLayout<'many', L> => ({ count: 'many', fields })

/** Lines of other kinds are ignored, because a login shell or a program that the script starts may print something too. */
export function decodeReply<Reply extends ReplyLayout>(
  host: string,
  layouts: Reply,
  records: readonly LineFields[],
): DecodedReply<Reply> {
  const decoded = Object.entries(layouts).map(([kind, layout]) => {
    const found = records.filter((record) => record[0] === kind).map((record) => decodeRecord(host, layout, record))
    if (layout.count === 'many') return [kind, found]
    if (found.length > 1) throw malformedReply(host, `it has ${found.length} "${kind}" records`)
    if (found.length === 0 && layout.count === 'one') throw malformedReply(host, `the "${kind}" record is missing`)
    return [kind, found[0]]
  })
  return Object.fromEntries(decoded) as DecodedReply<Reply>
}

function decodeRecord(host: string, { fields, endsInText }: ReplyRecordLayout, [kind, ...given]: LineFields): object {
  const decoders = Object.entries(fields)
  const last = decoders.length - 1
  const values = endsInText === true ? [...given.slice(0, last), given.slice(last).join('\t')] : given
  if (values.length > decoders.length)
    throw malformedReply(host, `the "${kind}" record has ${values.length} fields instead of ${decoders.length}`)
  const decoded = decoders.map(([name, decode], index) => {
    const value = decode(values[index])
    if (value === undefined)
      throw malformedReply(host, `${name} in the "${kind}" record is ${describeField(values[index])}`)
    return [name, value] as const
  })
  return Object.fromEntries(decoded)
}

/** A long field may be a file's content or a command's output, and so contain a secret. */
function describeField(field: string | undefined): string {
  if (field === undefined) return 'missing'
  return field.length > 40 ? `malformed (${field.length} characters)` : JSON.stringify(field)
}
