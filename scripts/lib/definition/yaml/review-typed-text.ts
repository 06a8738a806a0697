/** Makes sure that each key and each scalar of a lab's file is used as typed, or reported. */
import type { Finding } from '../../../../renderers/renderer.ts'
import { warningFinding } from '../../../../renderers/shared/model/findings.ts'
import { listSchemaForms, type JsonSchemaDefinitions } from '../schema/schema-forms.ts'
import { valueAtPath } from '../value-at-path.ts'
import type { YamlPath } from './edit-yaml.ts'
import { reviewKeyWithoutValue, reviewSplitEntry } from './keys-without-value.ts'
import { reviewScalar } from './retyped-values.ts'
import type { SchemaPlace, TypingMistake } from './typing-mistake.ts'
import type { ParsedYaml } from './parse-yaml.ts'

export interface TypedTextContext {
  /** Maps a path in the file to the schema definition that describes its value, and the path in that. */
  readonly locate: (path: YamlPath) => readonly [def: string, path: YamlPath]
  /** Whether a null at the path removes a default. Null if the file takes no part in the guests' defaults. */
  readonly hasDefault: ((path: YamlPath) => boolean) | null
}

/** By path. A mistake that shows at several paths is the same object at each. */
type TypingMistakes = ReadonlyMap<string, TypingMistake>

/** Modifies the file's value, which gets the typed text in place of each number that cannot work. Few labs need `getDefs`. */
export function reviewTypedText(
  yaml: ParsedYaml,
  { locate, hasDefault }: TypedTextContext,
  getDefs: () => JsonSchemaDefinitions,
): TypingMistakes {
  const { scalars, splitEntries, keysWithoutValue } = yaml.findTypedText()
  const findPlace = (pathInFile: YamlPath): SchemaPlace => {
    const [def, path] = locate(pathInFile)
    return { def, path, listForms: (...steps) => listSchemaForms(getDefs(), def, [...path, ...steps]) }
  }
  const mistakes = new Map<string, TypingMistake>()
  const bySource = new Map<string, TypingMistake>()
  for (const scalar of scalars.filter(({ path }) => path.length > 0)) {
    const verdict = reviewScalar(scalar, findPlace(scalar.path))
    if (verdict === 'use-text')
      Reflect.set(valueAtPath(yaml.value, scalar.path.slice(0, -1)) as object, scalar.path.at(-1)!, scalar.text)
    else if (verdict !== null) {
      const source = `${scalar.offset} ${verdict.help}`
      if (!bySource.has(source)) bySource.set(source, verdict)
      mistakes.set(formatPath(scalar.path), bySource.get(source)!)
    }
  }
  for (const key of keysWithoutValue) {
    const mistake = reviewKeyWithoutValue(key, findPlace, hasDefault)
    if (mistake !== null) mistakes.set(formatPath(mistake.path), mistake)
  }
  for (const entry of splitEntries) {
    const mistake = reviewSplitEntry(entry, findPlace(entry.path))
    if (mistake !== null) for (const key of entry.bareKeys) mistakes.set(formatPath([...entry.path, key]), mistake)
  }
  return mistakes
}

/** A mistake that the schema has rejected stays that error. The others are warnings, because such labs deploy. */
export function reportTypingMistakes(
  file: string,
  mistakes: TypingMistakes,
  errors: readonly Finding[],
): { readonly findings: readonly Finding[]; readonly warnings: readonly Finding[] } {
  const unreported = new Set(mistakes.values())
  const findings = errors.flatMap((error) => {
    const { path } = error.at
    // The schema sees a single value as the first item of a list.
    const mistake =
      mistakes.get(formatPath(path)) ?? (path.at(-1) === '0' ? mistakes.get(formatPath(path.slice(0, -1))) : undefined)
    const isFirst = mistake !== undefined && unreported.delete(mistake)
    if (mistake?.explainsError !== true) return [error]
    return isFirst ? [{ ...error, message: mistake.message, help: mistake.help }] : []
  })
  const warnings = [...unreported].map(({ rule, path, message, help }) => ({
    ...warningFinding(rule, { file, path }, message, help),
    onKey: rule === 'key-without-value',
  }))
  return { findings, warnings }
}

/** The schema's errors have a list's index as text. */
function formatPath(path: YamlPath): string {
  return JSON.stringify(path.map(String))
}
