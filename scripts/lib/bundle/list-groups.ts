import type { Group } from '../../../renderers/renderer.ts'
import { listStorageUsers } from './guests/storage-dependants.ts'
import type { LabRendering } from './rendering.ts'

export interface RenderedGroup extends Group {
  /** For the group of one guest: the hosts that serve its storages. Absent if there are none. Not in the manifests. */
  readonly storageServers?: readonly string[]
}

/** Lists the groups of all hosts without duplicates, sorted by ID. */
export function listRenderedGroups(lab: LabRendering): readonly RenderedGroup[] {
  const all = Object.values(lab.hosts).flatMap((bundle) => bundle.groups)
  const groups = new Map<string, RenderedGroup>(all.map((group) => [group.id, group]))
  for (const { name, uses } of listStorageUsers(lab)) {
    const group = uses && groups.get(`guest@${name}`)
    if (uses && group) groups.set(group.id, { ...group, storageServers: Object.values(uses) })
  }
  return [...groups.values()].toSorted((a, b) => (a.id < b.id ? -1 : 1))
}
