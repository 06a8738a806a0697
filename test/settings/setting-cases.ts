/** Builds three labs for each setting: without it, with it, and with a different value. */
import { readFileSync } from 'node:fs'
import type { Json } from '../../renderers/shared/model/lab.ts'
import { renderers } from '../../renderers/index.ts'
import { assembleLabJsonSchema } from '../../scripts/lib/definition/schema/schema.ts'
import { listAllSchemaKeys, type SchemaKey } from './every-key.ts'
import {
  readLabValues,
  applyMergePatch,
  getLabValue,
  replaceLabValue,
  type LabValues,
  type LabValuePath,
} from './lab-files.ts'
import { alternativeValue, findKeyPaths } from './key-paths.ts'
import { checkLabValues } from './state.ts'

/**
 * Each lab has some of the settings. A key is tested in the lab whose "-changed" file has a value for it, or else in
 * the first lab that has the key.
 */
const labs = [
  'servers',
  'front',
  'data',
  'mail',
  'cluster',
  'pair',
  'witness',
  'guests',
  'tunnel',
  'ceph',
  'certificates',
  'alerts',
  'ups',
  'ups-server',
  'visitors',
  'apps',
] as const
export type SettingsLabName = (typeof labs)[number]

export interface SettingCase {
  /** For example "haproxy.backends.NAME.port". */
  readonly key: string
  readonly lab: SettingsLabName
  /** The lab with all of its settings. */
  readonly set: LabValues
  /** Null if there is no other value. */
  readonly changed: LabValues | null
  /** The lab without the setting and whatever must be removed with it. Null if no valid lab lacks the setting. */
  readonly without: LabValues | null
}

interface Alongside {
  /** Null if there is no other value. */
  readonly changed?: Json
  readonly out?: Json
}

const alongside = readLabValues('alongside.yaml') as Readonly<Record<string, Alongside>>
const files = new Map(
  labs.map((lab) => [lab, { set: readLabValues(`${lab}.yaml`), others: readChangedValues(lab) }] as const),
)

/** A schema key and its location in a lab. */
export interface LocatedSetting {
  readonly asked: SchemaKey
  readonly lab: SettingsLabName
  readonly set: LabValues
  readonly path: LabValuePath
  /** The value at that path in the lab's "-changed" file. */
  readonly told: Json | undefined
}

/** Locates every key of every schema. If no lab has a key, throws an error that says what to add. */
export function locateAllSettings(): readonly LocatedSetting[] {
  return listAllSchemaKeys(assembleLabJsonSchema(renderers)).map(locateSetting)
}

function locateSetting(asked: SchemaKey): LocatedSetting {
  const { key } = asked
  const found = [...files].flatMap(([lab, { set, others }]) => {
    const path = findKeyPaths(asked, set).at(-1)
    return path === undefined ? [] : [{ lab, set, path, told: getLabValue(others, path) }]
  })
  const at = found.find(({ told }) => told !== undefined) ?? found[0]
  if (at === undefined) {
    throw new Error(`no lab has "${key}": set it in a lab of test/settings, and to something else in the one beside it`)
  }
  return { asked, ...at }
}

export function buildSettingCase({ asked, lab, set, path, told }: LocatedSetting): SettingCase {
  const { key } = asked
  const { changed = {}, out } = alongside[key] ?? {}
  const value = changedValue(asked, getLabValue(set, path) ?? null, told)
  return {
    key,
    lab,
    set,
    changed:
      value === undefined || changed === null ? null : applyMergePatch(replaceLabValue(set, path, value), changed),
    without: out === undefined ? removeSetting(set, path) : applyMergePatch(set, out),
  }
}

/** Returns "set", "changed" and "taken out" as consecutive commits. */
export function listSettingCommits({
  without,
  set,
  changed,
}: SettingCase): readonly (readonly [what: string, from: LabValues, to: LabValues])[] {
  return [
    ...(without === null ? [] : [['set', without, set] as const]),
    ...(changed === null ? [] : [['changed', set, changed] as const]),
    ...(without === null ? [] : [['taken out', changed ?? set, without] as const]),
  ]
}

/** Uses the value from the "-changed" file, or else derives one from the schema. */
function changedValue(asked: SchemaKey, value: Json, told: Json | undefined): Json | undefined {
  return told === undefined ? alternativeValue(asked, value) : applyMergePatch(value, told)
}

/** Removes the value, or the smallest enclosing map, list entry or file whose removal leaves a valid lab. */
function removeSetting(set: LabValues, path: LabValuePath): LabValues | null {
  for (let length = path.length; length > 0; length--) {
    const rest = replaceLabValue(set, path.slice(0, length), undefined)
    if (checkLabValues(rest).kind === 'sound') return rest
  }
  return null
}

function readChangedValues(lab: SettingsLabName): LabValues {
  const file = new URL(`${lab}-changed.yaml`, import.meta.url)
  try {
    readFileSync(file)
  } catch {
    return {}
  }
  return readLabValues(`${lab}-changed.yaml`)
}
