import { backupJobsPath, removeGuestsFromEntries } from '../../bundle/guests/withhold-guests.ts'
import type { LabRendering, ManagedFileMetadata } from '../../bundle/rendering.ts'
import { findBundleFileByPath, mapBundleFiles } from './bundle-lookup.ts'
import type { HostFacts } from './facts.ts'

/**
 * Returns the facts as if an administrator had put the guests that leave the lab into their pools, and into the backup
 * jobs that the lab has taken over. They then stay there.
 */
export function releaseDepartedGuests(fact: HostFacts, { guestOrder }: Pick<LabRendering, 'guestOrder'>): HostFacts {
  const { manifest } = fact
  if (manifest === null || guestOrder === undefined) return fact
  const changed = new Map<ManagedFileMetadata, ManagedFileMetadata>()
  for (const file of ['/etc/pve/user.cfg', backupJobsPath].flatMap(
    (path) => findBundleFileByPath(manifest, path) ?? [],
  )) {
    const vmids = new Set(guestOrder.map(({ vmid }) => vmid))
    const all = Object.entries(file.entries ?? {})
    const kept = all.flatMap(([name, text]) => {
      const members = /^pool \S+ (\d+)$/.exec(name) ?? (name.startsWith('quorate-') ? null : /^\tvmid (.*)/m.exec(text))
      const departed = (members?.[1]?.split(',') ?? []).map(Number).filter((vmid) => !vmids.has(vmid))
      return departed.length === 0
        ? [[name, text] as const]
        : removeGuestsFromEntries(file.path, [[name, text]], departed)
    })
    if (kept.join() !== all.join()) changed.set(file, { ...file, entries: Object.fromEntries(kept) })
  }
  return changed.size === 0
    ? fact
    : { ...fact, manifest: mapBundleFiles(manifest, (file) => changed.get(file) ?? file) }
}
