/** A place where YAML reads something other than what was meant. */
import { sanitizeForDisplay } from '../display-value.ts'
import type { SchemaForm } from '../schema/schema-forms.ts'
import type { YamlPath } from './edit-yaml.ts'

export interface TypingMistake {
  readonly rule: 'value-retyped' | 'key-without-value'
  readonly path: YamlPath
  readonly message: string
  readonly help: string
  /** Whether it says more than the schema's error at the same path, if there is one. */
  readonly explainsError?: true
}

/** Where a value is in the schema. That of a guest's default is in "guest". */
export interface SchemaPlace {
  readonly def: string
  readonly path: YamlPath
  /** What the schema allows here, or the given steps further down. */
  listForms(...steps: YamlPath): readonly SchemaForm[]
}

/** The key with its value, or only the value of a list's item. */
export function formatEntry(path: YamlPath, value: string): string {
  const key = path.at(-1)
  return sanitizeForDisplay(typeof key === 'string' ? `${key}: ${value}` : value)
}

export function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}
