/** Where a key stands in a lab, and what else may stand there. */
import type { Json } from '../../renderers/shared/model/lab.ts'
import type { SchemaKey } from './every-key.ts'
import { valueAt, type LabFiles, type Path } from './lab-files.ts'

/** Every place where the lab has the key: the file, and the way down to its value. */
export function placesOf({ key, file }: SchemaKey, files: LabFiles): readonly Path[] {
  const [, ...steps] = key.split('.')
  const isIts = new RegExp(`^${file.replace('NAME', '[^/]+')}$`)
  return Object.entries(files).flatMap(([path, value]) =>
    isIts.test(path) ? below(value, steps).map((rest) => [path, ...rest]) : [],
  )
}

function below(value: Json, steps: readonly string[]): readonly Path[] {
  const [step, ...rest] = steps
  if (step === undefined) return [[]]
  if (value === null || typeof value !== 'object') return []
  const isList = Array.isArray(value)
  const found = isList
    ? value.map((_, at) => at)
    : Object.keys(value).filter((name) => step === 'NAME' || name === step)
  return found.flatMap((at) =>
    below(valueAt(value, [at]) ?? null, isList ? steps : rest).map((inner) => [at, ...inner]),
  )
}

/** Another value that the schema allows; undefined where it does not say one: text, lists and maps, and where there is only one value. */
export function anotherValue({ schema }: SchemaKey, value: Json): Json | undefined {
  if (typeof value === 'boolean' && schema.type === 'boolean') return !value
  if (schema.enum !== undefined) return (schema.enum as readonly Json[]).find((each) => each !== value)
  if (typeof value !== 'number') return undefined
  return value === schema.maximum ? value - 1 : value + 1
}
