import type { PerHost } from '../../../../renderers/renderer.ts'
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import { bootDiskSlot, firstDiskKind } from '../../../../renderers/shared/guests/disks.ts'
import { parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'

/**
 * Refuses to change a guest's replication if its disk is not on the storage that the lab assumes. Adding a storage can
 * change the default storage, but does not move existing disks.
 */
export function refuseGuestStorageMismatch({
  before,
  target,
  facts,
}: Pick<RolloutState, 'before' | 'target' | 'facts'>): void {
  for (const [host, { node, vmid, storage }] of Object.entries(target.guests ?? {})) {
    const [old, next] = [before, target.hosts].map((bundles) => findDefinition(bundles, node, vmid))
    if (old?.entries?.['copies'] === undefined || old.entries['copies'] === next?.entries?.['copies']) continue
    const slot =
      Object.keys(old.entries)
        .map(parseGuestKey)
        .find(({ kind }) => kind === firstDiskKind)?.name || bootDiskSlot({})
    const actual = new RegExp(`^(?:rootfs|${slot}): ([^:\n]+):`, 'm').exec(facts.get(node)?.texts[old.path] ?? '')?.[1]
    if (actual === undefined || actual === storage) continue
    const what = `the replication of ${host} would be changed for the storage ${storage}, but its disk is on ${actual}`
    throw refused('storage-mismatch', host, {
      what,
      next: `write  storage: ${actual}  under "create" in guests/${host}.yaml`,
    })
  }
}

function findDefinition(bundles: PerHost<HostConfigBundle>, node: string, vmid: number) {
  return bundles[node]?.parts.find(({ files }) => isConfigOfGuest(files[0]?.path ?? '', vmid))?.files[0]
}
