/** Detects renamed guests by their VMID, in renderings and in earlier commits, and applies the new names. Pure. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import { formatGuestPartId, parseGuestPartId } from '../../../../renderers/shared/guests/part-id.ts'
import type { HostConfigBundle, LabRendering, HostBundles } from '../rendering.ts'
import { isRecord, mapValues } from '../../../../renderers/shared/collections.ts'
import { toSortedMap } from '../../definition/sort-keys.ts'

/** Maps each old name to the new name. */
export type GuestRenames = ReadonlyMap<string, string>

export function findGuestRenames(before: HostBundles, after: HostBundles): GuestRenames {
  const guestsOnlyIn = (one: HostBundles, other: HostBundles) =>
    Object.values(one).flatMap(({ host, way: { guest } }) =>
      guest === undefined || Object.hasOwn(other, host) ? [] : [[`${guest.tool} ${guest.vmid}`, host] as const],
    )
  const added = new Map(guestsOnlyIn(after, before))
  const renamed = guestsOnlyIn(before, after).filter(([id]) => added.has(id))
  return new Map(renamed.map(([id, old]) => [old, added.get(id)!]))
}

/** Returns the bundle as if the guests had always had their new names. Files and settings are unchanged. */
export function renameGuestsInBundle(bundle: HostConfigBundle, renames: GuestRenames): HostConfigBundle {
  const rename = (name: string) => renames.get(name) ?? name
  const renameInIds = (key: string, value: unknown): unknown => {
    if (typeof value === 'string') return key === 'host' ? rename(value) : value.replace(/(?<=@)[^@]+$/, rename)
    if (Array.isArray(value)) return value.map((item) => renameInIds(key, item))
    if (!isRecord(value)) return value
    return mapValues(value, (inner, name) => (keysWithoutIds.has(name) ? inner : renameInIds(name, inner)))
  }
  const parts = bundle.parts.map((part) => {
    const guest = parseGuestPartId(part.id)
    return guest === null ? part : { ...part, id: formatGuestPartId(rename(guest)) }
  })
  const renamed = renameInIds('', { host: bundle.host, groups: bundle.groups, parts }) as Partial<HostConfigBundle>
  return { ...bundle, ...renamed }
}

/** The values below these keys contain no IDs. */
const keysWithoutIds = new Set(['acts', 'run', 'entries', 'path', 'secrets'])

export function renameGuestsInMap<T>(byHost: PerHost<T>, renames: GuestRenames, rename: (value: T) => T): PerHost<T> {
  if (renames.size === 0) return byHost
  return toSortedMap(Object.entries(byHost).map(([host, value]) => [renames.get(host) ?? host, rename(value)]))
}

export function renameGuestsInAllBundles(hosts: HostBundles, renames: GuestRenames): HostBundles {
  return renameGuestsInMap(hosts, renames, (bundle) => renameGuestsInBundle(bundle, renames))
}

export function renameGuestsInRendering(rendering: LabRendering, renames: GuestRenames): LabRendering {
  if (renames.size === 0) return rendering
  const guests = renameGuestsInMap(rendering.guests ?? {}, renames, (guest) => guest)
  return { ...rendering, hosts: renameGuestsInAllBundles(rendering.hosts, renames), guests }
}

type NamedGuest = { readonly name: string; readonly vmid: number }

export interface GuestNameHistory {
  /** The names that a guest had in earlier commits. */
  readonly listEarlierNames?: (guest: NamedGuest) => readonly string[] | Promise<readonly string[]>
}

/**
 * `patches` add and delete the guests' files, newest first. As in a deployment, a rename is a commit that deletes one
 * file and adds another with the same VMID. A guest that had the VMID before this one was added does not count.
 */
export function listEarlierGuestNames(patches: readonly string[], { name, vmid }: NamedGuest): readonly string[] {
  const names = [name]
  const hasVmid = new RegExp(String.raw`\bvmid["']?\s*:\s*${vmid}\b`)
  for (const patch of patches) {
    const files = patch.split(/^diff --git /m).filter((file) => hasVmid.test(file))
    const findName = (header: RegExp) => /([^/]+)\.ya?ml"?\n/.exec(files.find((file) => header.test(file)) ?? '')?.[1]
    if (findName(/^new file/m) !== names.at(-1)) continue
    const earlier = findName(/^deleted file/m)
    if (earlier === undefined) break
    names.push(earlier)
  }
  return names.slice(1)
}
