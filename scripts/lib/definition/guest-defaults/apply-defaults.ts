/** Merges a guest's file with the defaults of its tags and its type. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { Finding, LabPath } from '../../../../renderers/renderer.ts'
import { findKeySpelling, normalizePathKey } from '../../../../renderers/shared/formats/normalize-path.ts'
import { errorFinding } from '../../../../renderers/shared/model/findings.ts'
import { hostOrServiceNameFromYamlPath } from '../file-kind.ts'
import { isRecord, asMap, unique } from '../../../../renderers/shared/collections.ts'
import { guestDefaultsFile, type GuestDefaults, type SettingLayer } from './read-defaults.ts'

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
  const findLayers = (key: string) =>
    maps.flatMap(({ at, value }) => {
      const [map, own] = [asMap(value), findKeySpelling(asMap(value), key)]
      return Object.hasOwn(map, own) ? [{ at: { ...at, path: [...at.path, own] }, value: map[own] }] : []
    })
  const entries = unique(maps.flatMap(({ value }) => Object.keys(asMap(value)))).map((key) => {
    const layers = findLayers(key)
    return [key, layers[0]?.at.path.at(-1) === key ? merge(layers, [...path, key], log) : undefined] as const
  })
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
  return sections.map(({ at, value }) => ({
    at,
    value: Object.fromEntries(
      Object.entries(asMap(value)).filter(([key]) => kept.includes(key) || !sourceKeys.includes(key)),
    ),
  }))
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
  const message = `${hostOrServiceNameFromYamlPath(file)} has the tags "${first.at.path[1]}" and "${other.at.path[1]}", whose defaults disagree about "${path.join('.')}"`
  findings.push(errorFinding('defaults-disagree', other.at, message, `set it in ${file}, or for only one of the tags`))
}
