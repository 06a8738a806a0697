/** Validates guest-defaults.yaml, and splits it into one layer for each type and tag. */
import type { Finding, LabPath } from '../../../../renderers/renderer.ts'
import { findCreateKeyKind } from '../../../../renderers/shared/guests/keys.ts'
import { keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import { isRecord, asMap } from '../../../../renderers/shared/collections.ts'
import type { SchemaValidator } from '../schema/schema-validator.ts'

export const guestDefaultsFile = 'guest-defaults.yaml'

/** A value that a guest may get, and where it is written. */
export interface SettingLayer {
  readonly at: LabPath
  readonly value: unknown
}

export interface GuestDefaults {
  readonly byType: ReadonlyMap<string, SettingLayer>
  readonly byTag: ReadonlyMap<string, SettingLayer>
  readonly findings: readonly Finding[]
}

const sharedNicKeys = ['bridge', 'gateway', 'inherit', 'options', 'vlan']

/** Completes a layer, so that the precompiled validator accepts it. */
const minimalGuest = { type: 'lxc', vmid: 100, node: 'node', addresses: { lan: '192.0.2.1' } }

/** `file` has passed its own schema, which does not look into the layers. */
export function readGuestDefaults(file: unknown, check: SchemaValidator): GuestDefaults {
  const { tags, ...types } = asMap(file)
  const toLayers = (map: unknown, ...path: readonly string[]) =>
    new Map(
      Object.entries(asMap(map)).map(([name, value]) => [
        name,
        { at: { file: guestDefaultsFile, path: [...path, name] }, value },
      ]),
    )
  const [byType, byTag] = [toLayers(types), toLayers(tags, 'tags')]
  return {
    byType,
    byTag,
    findings: [...byType.values(), ...byTag.values()].flatMap((layer) => validateLayer(layer, check)),
  }
}

/** A layer is an incomplete guest, so what it lacks is reported only for the guests that still lack it. */
function validateLayer({ at, value }: SettingLayer, check: SchemaValidator): readonly Finding[] {
  const refused = listUniqueSettings(asMap(value)).map((path) =>
    keyErrorFinding(
      'default-not-allowed',
      { ...at, path },
      `"${path.join('.')}" cannot be a default, because it ${['type', 'tags'].includes(path.join()) ? 'selects the defaults' : 'belongs to one guest'}`,
      "move it to the guest's own file",
    ),
  )
  const invalid = check('guest', at.file, { ...minimalGuest, ...asMap(omitNulls(value)) }).filter(
    ({ rule }) => rule !== 'missing-key',
  )
  return [...refused, ...invalid].map((each) => ({ ...each, at: { ...at, path: [...at.path, ...each.at.path] } }))
}

function listUniqueSettings(layer: Readonly<Record<string, unknown>>): readonly (readonly string[])[] {
  return [
    ...['type', 'tags', 'vmid'].filter((key) => Object.hasOwn(layer, key)).map((key) => [key]),
    ...Object.keys(asMap(layer['create'])).flatMap((key) =>
      findCreateKeyKind(key)?.isUnique === true ? [['create', key]] : [],
    ),
    ...Object.entries(asMap(layer['addresses'])).flatMap(([network, nic]) =>
      isRecord(nic) || nic === null
        ? Object.keys(nic ?? {}).flatMap((key) => (sharedNicKeys.includes(key) ? [] : [['addresses', network, key]]))
        : [['addresses', network]],
    ),
  ]
}

/** Returns null for a map that has only nulls. */
function omitNulls(value: unknown): unknown {
  if (!isRecord(value) || Object.keys(value).length === 0) return value
  const entries = Object.entries(value)
    .map(([key, inner]) => [key, omitNulls(inner)] as const)
    .filter(([, inner]) => inner !== null)
  return entries.length === 0 ? null : Object.fromEntries(entries)
}
