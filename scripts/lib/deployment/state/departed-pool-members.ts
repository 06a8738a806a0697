import type { LabRendering } from '../../bundle/rendering.ts'
import { findBundleFileByPath, mapBundleFiles } from './bundle-lookup.ts'
import type { HostFacts } from './facts.ts'

/**
 * Returns the facts as if an administrator had put the guests that leave the lab into their pools. They then stay there,
 * and keep the backup jobs and permissions of those pools.
 */
export function releaseDepartedPoolMembers(
  fact: HostFacts,
  { guestOrder }: Pick<LabRendering, 'guestOrder'>,
): HostFacts {
  const file = fact.manifest && guestOrder && findBundleFileByPath(fact.manifest, '/etc/pve/user.cfg')
  if (fact.manifest === null || file?.entries === undefined) return fact
  const vmids = new Set(guestOrder?.map(({ vmid }) => String(vmid)))
  const all = Object.entries(file.entries)
  const kept = all.filter(([name]) => !/^pool \S+ \d+$/.test(name) || vmids.has(name.split(' ')[2] ?? ''))
  if (kept.length === all.length) return fact
  const entries = Object.fromEntries(kept)
  return { ...fact, manifest: mapBundleFiles(fact.manifest, (each) => (each === file ? { ...each, entries } : each)) }
}
