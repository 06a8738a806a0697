/** Guests that get another name. The VMID says that it is the same guest. Pure. */
import type { PerHost } from '../../../renderers/renderer.ts'
import { fileId } from './guest-file.ts'
import type { Bundle, Rendering } from './rendering.ts'

/** The new name by the old one. */
export type Renames = ReadonlyMap<string, string>

export function findRenames(before: PerHost<Bundle>, after: PerHost<Bundle>): Renames {
  const onlyIn = (one: PerHost<Bundle>, other: PerHost<Bundle>) =>
    Object.values(one).flatMap(({ host, way: { guest } }) =>
      guest === undefined || Object.hasOwn(other, host) ? [] : [[`${guest.tool} ${guest.vmid}`, host] as const],
    )
  const added = new Map(onlyIn(after, before))
  return new Map(onlyIn(before, after).flatMap(([id, old]) => (added.has(id) ? [[old, added.get(id) ?? '']] : [])))
}

/** The bundle as if the guests had always had their new names. Its files and settings stay as they are. */
export function renameInBundle(bundle: Bundle, renames: Renames): Bundle {
  const rename = (name: string) => renames.get(name) ?? name
  const inIds = (key: string, value: unknown): unknown => {
    if (typeof value === 'string') return key === 'host' ? rename(value) : value.replace(/(?<=@)[^@]+$/, rename)
    if (Array.isArray(value)) return value.map((item) => inIds(key, item))
    if (typeof value !== 'object' || value === null) return value
    const entries = Object.entries(value)
    return Object.fromEntries(entries.map(([name, inner]) => [name, isText.has(name) ? inner : inIds(name, inner)]))
  }
  const parts = bundle.parts.map((part) => {
    const isGuest = part.files.some(({ path }) => fileId(path) !== path)
    return isGuest ? { ...part, id: part.id.replace(/(?<=\.guest\.).+/, rename) } : part
  })
  return { ...bundle, ...(inIds('', { host: bundle.host, groups: bundle.groups, parts }) as Partial<Bundle>) }
}

/** Keys below which nothing is an ID. */
const isText = new Set(['acts', 'run', 'entries', 'path', 'secrets'])

export function renameKeys<T>(byHost: PerHost<T>, renames: Renames, rename: (value: T) => T): PerHost<T> {
  if (renames.size === 0) return byHost
  const entries = Object.entries(byHost).map(([host, value]) => [renames.get(host) ?? host, rename(value)] as const)
  return Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

export function renameHosts(hosts: PerHost<Bundle>, renames: Renames): PerHost<Bundle> {
  return renameKeys(hosts, renames, (bundle) => renameInBundle(bundle, renames))
}

export function renameInRendering(rendering: Rendering, renames: Renames): Rendering {
  if (renames.size === 0) return rendering
  const { hosts, guests = {} } = rendering
  return { ...rendering, hosts: renameHosts(hosts, renames), guests: renameKeys(guests, renames, (guest) => guest) }
}
