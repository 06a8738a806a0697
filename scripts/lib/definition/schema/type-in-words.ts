/** What may stand at a key, in a few words. */
import { resolved, type Defs, type Schema } from './schema-keys.ts'

/** "text", "1–65535", "http or tcp", "list", "map by name". */
export function typeInWords(schema: Schema, defs: Defs): string {
  const whole = resolved(schema, defs)
  const forms = [...(whole.anyOf ?? []), ...(whole.oneOf ?? [])]
  if (forms.length > 0) return either(forms.map((form) => typeInWords(form, defs)))
  if (whole.const !== undefined) return String(whole.const)
  if (whole.enum !== undefined) return either(whole.enum.map(String))
  return either([whole.type ?? 'text'].flat().map((type) => (words[type] ?? (() => type))(whole, defs)))
}

const words: Readonly<Record<string, (schema: Schema, defs: Defs) => string>> = {
  string: () => 'text',
  boolean: () => 'true or false',
  integer: numberInWords,
  number: numberInWords,
  array: ({ items = {} }, defs) => {
    const entry = resolved(items, defs)
    return entry.enum === undefined ? 'list' : `list of ${typeInWords(entry, defs)}`
  },
  object: ({ properties }) => (properties === undefined ? 'map by name' : 'map'),
}

function numberInWords({ minimum, maximum }: Schema): string {
  if (minimum !== undefined && maximum !== undefined) return `${minimum}–${maximum}`
  return minimum === undefined ? 'number' : `number from ${minimum}`
}

function either(all: readonly string[]): string {
  const each = [...new Set(all)]
  return each.length < 2 ? each.join('') : `${each.slice(0, -1).join(', ')} or ${each.at(-1)!}`
}
