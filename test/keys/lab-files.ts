/** A lab as plain values, by file: what is set, changed and taken out of it. */
import { readFileSync } from 'node:fs'
import type { Json } from '../../renderers/shared/model/lab.ts'
import type { Source } from '../../scripts/lib/definition/source.ts'
import { readYaml } from '../../scripts/lib/definition/yaml/yaml-file.ts'
import { isMap } from '../../scripts/lib/definition/is-map.ts'

/** By path, relative to the lab's folder. */
export type LabFiles = Readonly<Record<string, Json>>

export type Path = readonly (string | number)[]

/** The lab in a file beside this one. */
export function labFilesIn(name: string): LabFiles {
  const { value, faults } = readYaml(readFileSync(new URL(name, import.meta.url), 'utf8'))
  if (faults[0] !== undefined) throw new Error(`${name}: ${faults[0].message}`)
  return value as LabFiles
}

/** JSON is YAML, too. */
export function sourcesOf(files: LabFiles): readonly Source[] {
  return Object.entries(files).map(([path, value]) => ({
    path,
    text: typeof value === 'string' ? value : JSON.stringify(value, null, 1),
  }))
}

/** What stands there; undefined where nothing does. The first step is the file. */
export function valueAt(value: Json | undefined, path: Path): Json | undefined {
  return path.reduce<Json | undefined>((inner, step) => {
    if (inner === null || typeof inner !== 'object' || !Object.hasOwn(inner, step)) return undefined
    return (inner as Readonly<Record<string | number, Json>>)[step]
  }, value)
}

/** A copy with another value there; undefined takes it out. */
export function withValue<T extends Json>(value: T, [step, ...rest]: Path, other: Json | undefined): T {
  if (step === undefined) return value
  const inner = rest.length === 0 || other === undefined ? valueAt(value, [step]) : (valueAt(value, [step]) ?? {})
  const young = rest.length === 0 || inner === undefined ? other : withValue(inner, rest, other)
  if (Array.isArray(value)) {
    return value.flatMap((item: Json, at) => (at !== step ? [item] : young === undefined ? [] : [young])) as Json as T
  }
  const others = Object.entries(value as Readonly<Record<string, Json>>).filter(([key]) => key !== step)
  return Object.fromEntries([...others, ...(young === undefined ? [] : [[step, young]])]) as T
}

/** The value with another one merged into it (RFC 7396): a map key by key, null takes out, all else is replaced. */
export function merged<T extends Json>(value: T, patch: Json): T {
  if (!isMap(patch)) return patch as T
  const old = isMap(value) ? (value as Readonly<Record<string, Json>>) : {}
  const kept = Object.entries(old).filter(([key]) => !Object.hasOwn(patch, key))
  const young = Object.entries(patch as Readonly<Record<string, Json>>).filter(([, inner]) => inner !== null)
  return Object.fromEntries([...kept, ...young.map(([key, inner]) => [key, merged(old[key] ?? null, inner)])]) as T
}
