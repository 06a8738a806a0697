/** What becomes of a setting: a lab without it, the same with it, and with another value. */
import { readFileSync } from 'node:fs'
import type { Json } from '../../renderers/shared/model/lab.ts'
import { renderers } from '../../renderers/index.ts'
import { assembleSchema } from '../../scripts/lib/definition/schema/schema.ts'
import { everyKey, type SchemaKey } from './every-key.ts'
import { labFilesIn, merged, valueAt, withValue, type LabFiles, type Path } from './lab-files.ts'
import { anotherValue, placesOf } from './places.ts'
import { isSound } from './state.ts'

/** Each holds some of the settings. A key is tried where the lab beside it has another value, else in the first lab that has it. */
const labs = ['servers', 'front', 'data', 'mail', 'cluster', 'pair', 'witness', 'guests', 'tunnel'] as const
export type LabName = (typeof labs)[number]

export interface Course {
  /** "haproxy.backends.NAME.port". */
  readonly key: string
  readonly lab: LabName
  /** The lab with all of its settings. */
  readonly set: LabFiles
  /** Null where there is no other value. */
  readonly changed: LabFiles | null
  /** Without the setting, or without the least that has to go with it; null where no lab can do without. */
  readonly without: LabFiles | null
}

interface Alongside {
  /** Null: there is no other value. */
  readonly changed?: Json
  readonly out?: Json
}

const alongside = labFilesIn('alongside.yaml') as Readonly<Record<string, Alongside>>
const files = new Map(labs.map((lab) => [lab, { set: labFilesIn(`${lab}.yaml`), others: othersOf(lab) }] as const))

/** A key of the schema, and where it stands. */
export interface Setting {
  readonly asked: SchemaKey
  readonly lab: LabName
  readonly set: LabFiles
  readonly path: Path
  /** What the lab beside it has there. */
  readonly told: Json | undefined
}

/** All keys of all schemas. Throws with what to add where one stands in no lab. */
export function settings(): readonly Setting[] {
  return everyKey(assembleSchema(renderers)).map(settingOf)
}

function settingOf(asked: SchemaKey): Setting {
  const { key } = asked
  const found = [...files].flatMap(([lab, { set, others }]) => {
    const path = placesOf(asked, set).at(-1)
    return path === undefined ? [] : [{ lab, set, path, told: valueAt(others, path) }]
  })
  const at = found.find(({ told }) => told !== undefined) ?? found[0]
  if (at === undefined) {
    throw new Error(`no lab has "${key}": set it in a lab of test/keys, and to something else in the one beside it`)
  }
  return { asked, ...at }
}

export function courseOf({ asked, lab, set, path, told }: Setting): Course {
  const { key } = asked
  const { changed = {}, out } = alongside[key] ?? {}
  const value = otherValue(asked, valueAt(set, path) ?? null, told)
  return {
    key,
    lab,
    set,
    changed: value === undefined || changed === null ? null : merged(withValue(set, path, value), changed),
    without: out === undefined ? withoutIt(set, path) : merged(set, out),
  }
}

/** What the changed lab has there; else what the schema knows. */
function otherValue(asked: SchemaKey, value: Json, told: Json | undefined): Json | undefined {
  return told === undefined ? anotherValue(asked, value) : merged(value, told)
}

/** Takes the value out, or the least around it with which the lab is sound: a map, an entry of a list, the whole file. */
function withoutIt(set: LabFiles, path: Path): LabFiles | null {
  for (let length = path.length; length > 0; length--) {
    const rest = withValue(set, path.slice(0, length), undefined)
    if (isSound(rest)) return rest
  }
  return null
}

function othersOf(lab: LabName): LabFiles {
  const file = new URL(`${lab}-changed.yaml`, import.meta.url)
  try {
    readFileSync(file)
  } catch {
    return {}
  }
  return labFilesIn(`${lab}-changed.yaml`)
}
