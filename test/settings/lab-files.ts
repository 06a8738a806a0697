/** A lab as plain values by file, with functions to set, change and remove values. */
import { readFileSync } from 'node:fs'
import type { Json } from '../../renderers/shared/model/lab.ts'
import type { LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { parseYaml } from '../../scripts/lib/definition/yaml/parse-yaml.ts'
import { isRecord } from '../../renderers/shared/collections.ts'

/** Parsed file contents by path relative to the lab's folder. */
export type LabValues = Readonly<Record<string, Json>>

export type LabValuePath = readonly (string | number)[]

/** Reads a lab from a YAML file in this folder. */
export function readLabValues(name: string): LabValues {
  const { value, problems } = parseYaml(readFileSync(new URL(name, import.meta.url), 'utf8'))
  if (problems[0] !== undefined) throw new Error(`${name}: ${problems[0].message}`)
  return value as LabValues
}

/** Writes the values as JSON, which is valid YAML. */
export function labValuesToSources(files: LabValues): readonly LabSourceFile[] {
  return Object.entries(files).map(([path, value]) => ({
    path,
    text: typeof value === 'string' ? value : JSON.stringify(value, null, 1),
  }))
}

/** Returns the value at `path`, or undefined. The first element of the path is the file. */
export function getLabValue(value: Json | undefined, path: LabValuePath): Json | undefined {
  return path.reduce<Json | undefined>((inner, step) => {
    if (inner === null || typeof inner !== 'object' || !Object.hasOwn(inner, step)) return undefined
    return (inner as Readonly<Record<string | number, Json>>)[step]
  }, value)
}

/** Returns a copy with the value at the path replaced. Undefined removes the value. */
export function replaceLabValue<T extends Json>(
  value: T,
  [step, ...rest]: LabValuePath,
  replacement: Json | undefined,
): T {
  if (step === undefined) return value
  const inner =
    rest.length === 0 || replacement === undefined ? getLabValue(value, [step]) : (getLabValue(value, [step]) ?? {})
  const next = rest.length === 0 || inner === undefined ? replacement : replaceLabValue(inner, rest, replacement)
  if (Array.isArray(value)) {
    return value.flatMap((item: Json, at) => (at !== step ? [item] : next === undefined ? [] : [next])) as Json as T
  }
  const others = Object.entries(value as Readonly<Record<string, Json>>).filter(([key]) => key !== step)
  return Object.fromEntries([...others, ...(next === undefined ? [] : [[step, next]])]) as T
}

/**
 * Applies a JSON merge patch (RFC 7396): maps are merged by key, null removes a key, and anything else replaces the
 * value.
 */
export function applyMergePatch<T extends Json>(value: T, patch: Json): T {
  if (!isRecord(patch)) return patch as T
  const old = isRecord(value) ? (value as Readonly<Record<string, Json>>) : {}
  const kept = Object.entries(old).filter(([key]) => !Object.hasOwn(patch, key))
  const next = Object.entries(patch as Readonly<Record<string, Json>>).filter(([, inner]) => inner !== null)
  return Object.fromEntries([
    ...kept,
    ...next.map(([key, inner]) => [key, applyMergePatch(old[key] ?? null, inner)]),
  ]) as T
}
