/** The changes of storages and realms that a deployment refuses. */
import type { PerHost, RolloutTransition } from '../renderer.ts'
import { describeUsernameSource } from '../shared/formats/realm-usernames.ts'
import type { ProxmoxSettings } from './settings.ts'
import type { PveConfigSection } from './config-format.ts'

type SettingsByNode = PerHost<ProxmoxSettings>

/**
 * Refuses to change a storage from managed to `existing` (only referenced), because its entry in storage.cfg would be
 * removed. Returns null if there is no such change.
 */
export function refuseUnsafePveStorageChange(before: SettingsByNode, after: SettingsByNode): RolloutTransition | null {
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

/** Refuses a change after which a realm's users would have other names. Returns null if there is none. */
export function refuseRenamingRealmUsers(before: SettingsByNode, after: SettingsByNode): RolloutTransition | null {
  const previous = Object.values(before).flatMap(({ realms }) => realms)
  for (const realm of Object.values(after)[0]?.realms ?? []) {
    const old = previous.find(({ id }) => id === realm.id)
    if (old === undefined || usernameSource(old) === usernameSource(realm)) continue
    return {
      kind: 'refuse',
      why: `the realm "${realm.id}" takes user names from ${usernameSource(old)}; with ${usernameSource(realm)}, users could lose their permissions or get those of others`,
      manual: `Keep the type and "usernameClaim" of "${realm.id}" in services/proxmox.yaml, and add a realm with another name for the new settings.`,
    }
  }
  return null
}

function usernameSource({ type, properties }: PveConfigSection): string {
  return describeUsernameSource(type, properties.find((line) => line.startsWith('username-claim '))?.split(' ')[1])
}
