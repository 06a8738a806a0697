/** Makes sure that each key and each scalar of a lab's file is used as typed, or reported. */
import type { Finding } from '../../../../renderers/renderer.ts'
import { warningFinding } from '../../../../renderers/shared/model/findings.ts'
import { listSchemaForms } from '../schema/schema-forms.ts'
import type { JsonSchemaDefinitions } from '../schema/schema-keys.ts'
import { valueAtPath } from '../value-at-path.ts'
import type { YamlPath } from './edit-yaml.ts'
import { reviewKeyWithoutValue, reviewSplitEntry } from './keys-without-value.ts'
import { reviewScalar } from './retyped-values.ts'
import type { TypedText } from './typed-text.ts'
import type { SchemaPlace, TypingMistake } from './typing-mistake.ts'

export interface TypedTextContext {
  /** Few labs need them. */
  readonly getDefs: () => JsonSchemaDefinitions
  /** Maps a path in the file to the schema definition that describes its value, and the path in that. */
  readonly locate: (path: YamlPath) => readonly [def: string, path: YamlPath]
  /** Whether a null at the path removes a default. Null if the file takes no part in the guests' defaults. */
  readonly hasDefault: ((path: YamlPath) => boolean) | null
}

/** Modifies `value`, which gets the typed text in place of each number that cannot work. */
export function reviewTypedText(
  value: unknown,
  { scalars, splitEntries, keysWithoutValue }: TypedText,
  { getDefs, locate, hasDefault }: TypedTextContext,
): readonly TypingMistake[] {
  const findPlace = (pathInFile: YamlPath): SchemaPlace => {
    const [def, path] = locate(pathInFile)
    return { def, path, listForms: (...steps) => listSchemaForms(getDefs(), def, [...path, ...steps]) }
  }
  const mistakes: (TypingMistake | null)[] = []
  for (const scalar of scalars.filter(({ path }) => path.length > 0)) {
    const verdict = reviewScalar(scalar, findPlace(scalar.path))
    if (verdict !== 'use-text') mistakes.push(verdict)
    else Reflect.set(valueAtPath(value, scalar.path.slice(0, -1)) as object, scalar.path.at(-1)!, scalar.text)
  }
  const explained = new Set<string>()
  for (const entry of splitEntries) {
    if (hasDefault !== null && entry.bareKeys.every((key) => hasDefault([...entry.path, key]))) continue
    const mistake = reviewSplitEntry(entry, findPlace(entry.path))
    mistakes.push(mistake)
    if (mistake !== null) for (const key of entry.bareKeys) explained.add(formatPath([...entry.path, key]))
  }
  for (const key of keysWithoutValue)
    if (!explained.has(formatPath(key.path))) mistakes.push(reviewKeyWithoutValue(key, findPlace, hasDefault))
  return mistakes.filter((each) => each !== null)
}

/** A mistake that the schema has rejected stays that error. The others are warnings, because such labs deploy. */
export function reportTypingMistakes(
  file: string,
  mistakes: readonly TypingMistake[],
  errors: readonly Finding[],
): { readonly findings: readonly Finding[]; readonly warnings: readonly Finding[] } {
  const byPath = new Map(mistakes.map((mistake) => [formatPath(mistake.path), mistake]))
  const rejected = new Set(errors.map(({ at }) => formatPath(at.path)))
  return {
    findings: errors.map((error) => {
      const mistake = byPath.get(formatPath(error.at.path))
      return mistake?.explainsError === true ? { ...error, message: mistake.message, help: mistake.help } : error
    }),
    warnings: [...byPath].flatMap(([id, { rule, path, message, help }]) =>
      rejected.has(id)
        ? []
        : [{ ...warningFinding(rule, { file, path }, message, help), onKey: rule === 'key-without-value' }],
    ),
  }
}

/** The schema's errors have a list's index as text. */
function formatPath(path: YamlPath): string {
  return JSON.stringify(path.map(String))
}
