/** Finds keys of the lab by a word. */
import { unique } from '../../../../renderers/shared/collections.ts'
import type { SchemaKeyDoc } from './key-docs.ts'

/**
 * Returns the keys whose own name matches, followed by those whose title or description does. A match starts at a word
 * boundary, also within a camelCase name, and ignores case and a plural "s".
 */
export function searchKeys(word: string, keys: readonly SchemaKeyDoc[]): readonly SchemaKeyDoc[] {
  const stem = normalizeWords(word).replace(/(?<=\w{3})s$/, '')
  if (stem === '') return []
  const hasMatch = (text: string) => ` ${normalizeWords(text)}`.includes(` ${stem}`)
  const byName = keys.filter(({ key }) => {
    const name = key.split('.').at(-1) ?? ''
    return hasMatch(name) || hasMatch(name.replaceAll(/(?<=[a-z])(?=[A-Z])/g, ' '))
  })
  const byDescription = keys.filter(({ title, description }) => hasMatch(title) || hasMatch(description))
  return unique([...byName, ...byDescription])
}

/** Returns lowercase words separated by single spaces. */
function normalizeWords(text: string): string {
  return text
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, ' ')
    .trim()
}
