import type { PerHost, RolloutTransition } from '../renderer.ts'
import type { ProxmoxSettings } from './settings.ts'

/**
 * Refuses to change a storage from managed to `existing` (only referenced), because its entry in storage.cfg would be
 * removed. Returns null if there is no such change.
 */
export function refuseUnsafePveStorageChange(
  before: PerHost<ProxmoxSettings>,
  after: PerHost<ProxmoxSettings>,
): RolloutTransition | null {
  const existing = Object.values(after)[0]?.existing ?? []
  const written = Object.values(before)
    .flatMap(({ storage }) => storage)
    .find(({ id }) => existing.includes(id))
  if (written === undefined) return null
  return {
    kind: 'refuse',
    why: `quorate added the storage "${written.id}" to storage.cfg, so changing it to "existing" would remove that entry`,
    manual: `Keep "${written.type}:" for this storage in services/proxmox.yaml. Options that the lab does not set are left unchanged.`,
  }
}
