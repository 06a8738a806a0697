/** A YAML file of the lab after parsing and schema validation. */
import type { LabFileKind } from './file-kind.ts'

export interface ParsedLabYamlFile {
  readonly path: string
  readonly kind: LabFileKind & { readonly kind: 'definition' }
  /** Undefined if the file is not valid YAML. */
  readonly value: unknown
  /** The top-level keys that contain errors. Null if the file as a whole is invalid. */
  readonly invalidKeys: ReadonlySet<string> | null
}

export function isValidLabYamlFile(file: ParsedLabYamlFile): boolean {
  return file.invalidKeys !== null && file.invalidKeys.size === 0
}

/** Returns the file's top-level entries that have no errors. */
export function errorFreeTopLevelYamlEntries(file: ParsedLabYamlFile): readonly (readonly [string, unknown])[] {
  const { invalidKeys, value } = file
  if (invalidKeys === null || value === null || typeof value !== 'object') return []
  return Object.entries(value).filter(([key]) => !invalidKeys.has(key))
}

/** Sorts in code-unit order. */
export function sortEntriesByKey<T>(entries: readonly (readonly [string, T])[]): readonly (readonly [string, T])[] {
  return entries.toSorted(([a], [b]) => (a < b ? -1 : 1))
}
