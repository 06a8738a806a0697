/** Finds where a key appears in a lab, and which other value it could have. */
import type { Json } from '../../renderers/shared/model/lab.ts'
import type { SchemaKey } from './every-key.ts'
import { getLabValue, type LabValues, type LabValuePath } from './lab-files.ts'

/** Returns every path at which the lab has the key. Each path starts with the file. */
export function findKeyPaths({ key, file }: SchemaKey, files: LabValues): readonly LabValuePath[] {
  const [, ...steps] = key.split('.')
  const filePattern = new RegExp(`^${file.replace('NAME', '[^/]+')}$`)
  return Object.entries(files).flatMap(([path, value]) =>
    filePattern.test(path) ? matchPaths(value, steps).map((rest) => [path, ...rest]) : [],
  )
}

function matchPaths(value: Json, steps: readonly string[]): readonly LabValuePath[] {
  const [step, ...rest] = steps
  if (step === undefined) return [[]]
  if (value === null || typeof value !== 'object') return []
  const isList = Array.isArray(value)
  const found = isList
    ? value.map((_, at) => at)
    : Object.keys(value).filter((name) => step === 'NAME' || name === step)
  return found.flatMap((at) =>
    matchPaths(getLabValue(value, [at]) ?? null, isList ? steps : rest).map((inner) => [at, ...inner]),
  )
}

/**
 * Returns a different value that the schema allows. Returns undefined for strings, lists and maps, and if only one
 * value is allowed.
 */
export function alternativeValue({ schema }: SchemaKey, value: Json): Json | undefined {
  if (typeof value === 'boolean' && schema.type === 'boolean') return !value
  if (schema.enum !== undefined) return (schema.enum as readonly Json[]).find((candidate) => candidate !== value)
  if (typeof value !== 'number') return undefined
  return value === schema.maximum ? value - 1 : value + 1
}
