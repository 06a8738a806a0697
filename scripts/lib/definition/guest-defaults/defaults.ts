/** Splits guest-defaults.yaml into a layer for each type and tag, and merges a guest's file with its layers. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { Finding, LabPath } from '../../../../renderers/renderer.ts'
import { findCreateKeyKind } from '../../../../renderers/shared/guests/keys.ts'
import { errorFinding, collectFindings } from '../../../../renderers/shared/model/findings.ts'
import { isRecord, asMap, unique, filterValues, mapValues } from '../../../../renderers/shared/collections.ts'
import type { SchemaValidator } from '../schema/schema-validator.ts'
import { findKeySpelling, normalizePathKey } from '../../../../renderers/shared/formats/normalize-path.ts'
import { nameFromYamlPath } from '../file-kind.ts'
import { valueAtPath } from '../value-at-path.ts'
import type { YamlPath } from '../yaml/format-yaml.ts'
import type { TypedTextContext } from '../yaml/review-typed-text.ts'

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
  const byType = toLayers(types, [])
  const byTag = toLayers(tags, ['tags'])
  const findings = [...byType.values(), ...byTag.values()].flatMap((layer) => validateLayer(layer, check))
  return { byType, byTag, findings }
}

function toLayers(map: unknown, path: YamlPath): ReadonlyMap<string, SettingLayer> {
  const layers = new Map<string, SettingLayer>()
  for (const [name, value] of Object.entries(asMap(map)))
    layers.set(name, { at: { file: guestDefaultsFile, path: [...path, name] }, value })
  return layers
}

/** A layer is an incomplete guest, so what it lacks is reported only for the guests that still lack it. */
function validateLayer({ at, value }: SettingLayer, check: SchemaValidator): readonly Finding[] {
  return collectFindings(at, (report) => {
    for (const path of listUniqueSettings(asMap(value))) {
      const reason = ['type', 'tags'].includes(path.join()) ? 'selects the defaults' : 'belongs to one guest'
      const message = `"${path.join('.')}" cannot be a default, because it ${reason}`
      report.at(...path).keyError('default-not-allowed', message, "move it to the guest's own file")
    }
    for (const finding of check('guest', at.file, { ...minimalGuest, ...asMap(omitNulls(value)) }))
      if (finding.rule !== 'missing-key') report.add([{ ...finding, at: report.at(...finding.at.path).location }])
  })
}

function listUniqueSettings(layer: Readonly<Record<string, unknown>>): readonly YamlPath[] {
  const paths = ['type', 'tags', 'vmid', 'destroy', 'finalBackup']
    .filter((key) => Object.hasOwn(layer, key))
    .map((key) => [key])
  for (const key of Object.keys(asMap(layer['create'])))
    if (findCreateKeyKind(key)?.isUnique) paths.push(['create', key])
  for (const [network, nic] of Object.entries(asMap(layer['addresses']))) {
    if (nic !== null && !isRecord(nic)) paths.push(['addresses', network])
    for (const key of Object.keys(asMap(nic))) if (!sharedNicKeys.includes(key)) paths.push(['addresses', network, key])
  }
  return paths
}

/** Returns null for a map that has only nulls. */
function omitNulls(value: unknown): unknown {
  if (!isRecord(value) || Object.keys(value).length === 0) return value
  const kept = filterValues(mapValues(value, omitNulls), (inner) => inner !== null)
  return Object.keys(kept).length === 0 ? null : kept
}

export interface GuestWithDefaults {
  readonly value: unknown
  readonly findings: readonly Finding[]
  /** Returns where the value at this path of the merged guest is written. */
  readonly findOrigin: (path: LabPath['path']) => LabPath
}

interface MergeLog {
  readonly file: string
  readonly findings: Finding[]
  /** By the result of `formatOriginKey`. */
  readonly origins: Map<string, LabPath>
}

const sourceKeys = ['clone', 'existing', 'image', 'iso', 'template']

/** The first one wins. */
export function listInheritedLayers(own: unknown, { byType, byTag }: GuestDefaults): readonly SettingLayer[] {
  const { type, tags } = asMap(own)
  const names = unique([tags].flat()).filter((tag) => typeof tag === 'string')
  const inherited = [...names.map((tag) => byTag.get(tag)), typeof type === 'string' ? byType.get(type) : undefined]
  return inherited.filter((layer) => layer !== undefined)
}

export function applyGuestDefaults(file: string, own: unknown, defaults: GuestDefaults): GuestWithDefaults {
  const log: MergeLog = { file, findings: [], origins: new Map() }
  const value = merge([{ at: { file, path: [] }, value: own }, ...listInheritedLayers(own, defaults)], [], log)
  const findOrigin = (path: LabPath['path']): LabPath => {
    const known = log.origins.get(formatOriginKey(path))
    if (known !== undefined || path.length === 0) return known ?? { file, path }
    const parent = findOrigin(path.slice(0, -1))
    return { ...parent, path: [...parent.path, ...path.slice(-1)] }
  }
  return { value: value ?? own, findings: log.findings, findOrigin }
}

function formatOriginKey(path: LabPath['path']): string {
  return JSON.stringify(path.map((step) => normalizePathKey(String(step))))
}

/** The first of `layers` wins. Returns undefined if the guest does not get the key. */
function merge(layers: readonly SettingLayer[], path: readonly string[], log: MergeLog): unknown {
  const [first] = layers
  // Defaults give a guest neither "create" nor a NIC.
  const isOwnOnly = path.join() === 'create' || (path[0] === 'addresses' && path.length <= 2)
  if (first === undefined || (isOwnOnly && first.at.file === guestDefaultsFile)) return undefined
  log.origins.set(formatOriginKey(path), first.at)
  const top = isOwnOnly && path.length === 2 && layers.length > 1 ? toLongForm(first.value) : first.value
  if (!isRecord(top) || (path[0] === 'create' && sourceKeys.includes(path[1] ?? ''))) {
    reportDisagreement(layers, path, log, ({ value }) => value)
    // In cloud-init data, null can be a value.
    const keepsNull = isOwnOnly || (path[1] === 'cloudInit' && path.length > 2 && layers.length === 1)
    return top === null && !keepsNull ? undefined : structuredClone(top)
  }
  reportDisagreement(layers.filter(isTagLayer), path, log, ({ value }) => isRecord(value))
  const end = layers.findIndex((layer) => layer !== first && !isRecord(layer.value))
  const maps = [{ ...first, value: top }, ...layers.slice(1, end === -1 ? undefined : end)]
  const merged = mergeMaps(path.join() === 'create' ? keepOneSource(maps, log) : maps, path, log)
  // A device without settings is still a device.
  const mayBeEmpty = isOwnOnly || Object.keys(top).length === 0 || path.at(-2) === 'devices'
  return Object.keys(merged).length > 0 || mayBeEmpty ? merged : undefined
}

/** A key that is a path keeps the spelling of the first map that has it. */
function mergeMaps(maps: readonly SettingLayer[], path: readonly string[], log: MergeLog): object {
  const entries: [string, unknown][] = []
  for (const key of unique(maps.flatMap(({ value }) => Object.keys(asMap(value))))) {
    const layers: SettingLayer[] = []
    for (const { at, value } of maps) {
      const map = asMap(value)
      const own = findKeySpelling(map, key)
      if (Object.hasOwn(map, own)) layers.push({ at: { ...at, path: [...at.path, own] }, value: map[own] })
    }
    if (layers[0]?.at.path.at(-1) === key) entries.push([key, merge(layers, [...path, key], log)])
  }
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined))
}

export function toLongForm(nic: unknown): unknown {
  if (nic === 'dhcp') return { dhcp: true }
  return isRecord(nic) ? nic : { address: nic }
}

/** Removes the kinds of source that the first layer with a source does not have. */
function keepOneSource(sections: readonly SettingLayer[], log: MergeLog): readonly SettingLayer[] {
  const candidates = sourceKeys.filter((key) => asMap(sections[0]?.value)[key] !== null)
  const listSources = ({ value }: SettingLayer) => candidates.filter((key) => asMap(value)[key] != null)
  const withSource = sections.filter((section) => listSources(section).length > 0)
  const kept = withSource.slice(0, 1).flatMap(listSources)
  reportDisagreement(withSource, ['create', ...kept.slice(0, 1)], log, listSources)
  const isKept = (_: unknown, key: string) => kept.includes(key) || !sourceKeys.includes(key)
  return sections.map(({ at, value }) => ({ at, value: filterValues(asMap(value), isKept) }))
}

function isTagLayer({ at }: SettingLayer): boolean {
  return at.file === guestDefaultsFile && at.path[0] === 'tags'
}

/** Tags may disagree about a value that the guest's own file decides. */
function reportDisagreement(
  [first, ...rest]: readonly SettingLayer[],
  path: readonly string[],
  { file, findings }: MergeLog,
  select: (layer: SettingLayer) => unknown,
): void {
  if (first === undefined || !isTagLayer(first)) return
  const other = rest.find((layer) => isTagLayer(layer) && !isDeepStrictEqual(select(layer), select(first)))
  if (other === undefined) return
  const message = `${nameFromYamlPath(file)} has the tags "${first.at.path[1]}" and "${other.at.path[1]}", whose defaults disagree about "${path.join('.')}"`
  findings.push(errorFinding('defaults-disagree', other.at, message, `set it in ${file}, or for only one of the tags`))
}

/** Tells the review of typed text how defaults affect a guest's file. */
export function createGuestContext(guest: unknown, defaults: GuestDefaults): TypedTextContext {
  return {
    locate: (path) => ['guest', path],
    hasDefault: (path) => listInheritedLayers(guest, defaults).some(({ value }) => valueAtPath(value, path) != null),
  }
}

/** A tag's null removes a default of a type. A type has no defaults to remove. */
export function createDefaultsFileContext(file: unknown): TypedTextContext {
  const countLayerSteps = (path: YamlPath) => (path[0] === 'tags' ? 2 : 1)
  return {
    locate: (path) =>
      path.length < countLayerSteps(path) ? ['guest-defaults', path] : ['guest', path.slice(countLayerSteps(path))],
    hasDefault: (path) =>
      path[0] === 'tags' && ['lxc', 'vm'].some((type) => valueAtPath(file, [type, ...path.slice(2)]) != null),
  }
}
