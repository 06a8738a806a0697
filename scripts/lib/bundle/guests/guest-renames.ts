/** Detects renamed guests by their VMID and applies the new names. Pure. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import { isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import type { HostConfigBundle, LabRendering } from '../rendering.ts'

/** Maps each old name to the new name. */
export type GuestRenames = ReadonlyMap<string, string>

export function findGuestRenames(before: PerHost<HostConfigBundle>, after: PerHost<HostConfigBundle>): GuestRenames {
  const guestsOnlyIn = (one: PerHost<HostConfigBundle>, other: PerHost<HostConfigBundle>) =>
    Object.values(one).flatMap(({ host, way: { guest } }) =>
      guest === undefined || Object.hasOwn(other, host) ? [] : [[`${guest.tool} ${guest.vmid}`, host] as const],
    )
  const added = new Map(guestsOnlyIn(after, before))
  return new Map(
    guestsOnlyIn(before, after).flatMap(([id, old]) => (added.has(id) ? [[old, added.get(id) ?? '']] : [])),
  )
}

/** Returns the bundle as if the guests had always had their new names. Files and settings are unchanged. */
export function renameGuestsInBundle(bundle: HostConfigBundle, renames: GuestRenames): HostConfigBundle {
  const rename = (name: string) => renames.get(name) ?? name
  const renameInIds = (key: string, value: unknown): unknown => {
    if (typeof value === 'string') return key === 'host' ? rename(value) : value.replace(/(?<=@)[^@]+$/, rename)
    if (Array.isArray(value)) return value.map((item) => renameInIds(key, item))
    if (typeof value !== 'object' || value === null) return value
    const entries = Object.entries(value)
    return Object.fromEntries(
      entries.map(([name, inner]) => [name, keysWithoutIds.has(name) ? inner : renameInIds(name, inner)]),
    )
  }
  const parts = bundle.parts.map((part) => {
    const isGuest = part.files.some(({ path }) => isGuestConfigPath(path))
    return isGuest ? { ...part, id: part.id.replace(/(?<=\.guest\.).+/, rename) } : part
  })
  return {
    ...bundle,
    ...(renameInIds('', { host: bundle.host, groups: bundle.groups, parts }) as Partial<HostConfigBundle>),
  }
}

/** The values below these keys contain no IDs. */
const keysWithoutIds = new Set(['acts', 'run', 'entries', 'path', 'secrets'])

export function renameGuestsInPerHostMap<T>(
  byHost: PerHost<T>,
  renames: GuestRenames,
  rename: (value: T) => T,
): PerHost<T> {
  if (renames.size === 0) return byHost
  const entries = Object.entries(byHost).map(([host, value]) => [renames.get(host) ?? host, rename(value)] as const)
  return Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

export function renameGuestsInAllBundles(
  hosts: PerHost<HostConfigBundle>,
  renames: GuestRenames,
): PerHost<HostConfigBundle> {
  return renameGuestsInPerHostMap(hosts, renames, (bundle) => renameGuestsInBundle(bundle, renames))
}

export function renameGuestsInRendering(rendering: LabRendering, renames: GuestRenames): LabRendering {
  if (renames.size === 0) return rendering
  const { hosts, guests = {} } = rendering
  return {
    ...rendering,
    hosts: renameGuestsInAllBundles(hosts, renames),
    guests: renameGuestsInPerHostMap(guests, renames, (guest) => guest),
  }
}
