import type { PerHost, RolloutTransition } from '../../renderer.ts'
import { describeUsernameSource } from '../../shared/formats/realm-usernames.ts'
import type { PveConfigSection } from '../config-section.ts'
import type { ProxmoxSettings } from '../settings.ts'

/** Refuses a change after which a realm's users would have other names. Returns null if there is none. */
export function refuseRenamingRealmUsers(
  before: PerHost<ProxmoxSettings>,
  after: PerHost<ProxmoxSettings>,
): RolloutTransition | null {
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
