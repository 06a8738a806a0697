/** What a change means for guests, storage and users of Proxmox VE. */
import { defineEffect, serviceOf, without, type Lab, type LabEffect } from '../../renderer.ts'
import type { ProxmoxService } from '../schema.ts'
import { guestEffects } from './guest-effects.ts'
import { pairGuests } from './guest-pairs.ts'
import { protectionEffects } from './protection-effects.ts'

const storageAdded = defineEffect('storage-added', 'info', 'Adds the storage', 'storage')
const storageRemoved = defineEffect('storage-removed', 'notice', 'Removes the storage', 'storage')
const accessGranted = defineEffect('access-granted', 'info', 'Grants access to', 'account')
const accessRevoked = defineEffect('access-revoked', 'notice', 'Revokes access of', 'account')
const repositoryChanged = defineEffect('repository-changed', 'info', 'Switches updates to', 'repository', false)

type Service = Partial<ProxmoxService>

export function effects(before: Lab, after: Lab): readonly LabEffect[] {
  const pairs = pairGuests(before, after)
  const [old = {}, next = {}] = [before, after].map((lab) => serviceOf<Service>(lab, 'proxmox') ?? {})
  const [oldStorages = [], storages = []] = [old, next].map(({ storage = {} }) => Object.keys(storage))
  const { repository } = next
  const hasSameDefaults = JSON.stringify([before.networks, old]) === JSON.stringify([after.networks, next])
  const changed = pairs.filter((pair) => !hasSameDefaults || JSON.stringify(pair.old) !== JSON.stringify(pair.next))
  return [
    ...changed.flatMap((pair) => guestEffects(before, after, pair)),
    ...protectionEffects(before, after, pairs),
    ...without(storages, oldStorages).map((id) => storageAdded(id, `The storage ${id} is added.`)),
    ...without(oldStorages, storages).map((id) => storageRemoved(id, `The storage ${id} is removed. Its data stays.`)),
    ...compareGrants(next, old).map(([who, what]) => accessGranted(who, `${who} gets ${what}.`)),
    ...compareGrants(old, next).map(([who, what]) => accessRevoked(who, `${who} loses ${what}.`)),
    ...(repository === undefined || repository === old.repository
      ? []
      : [repositoryChanged(repository, `The nodes use the ${repository} repositories.`)]),
  ]
}

/** Who has what in `one` and not in `other`. */
function compareGrants(one: Service, other: Service): readonly (readonly [who: string, what: string])[] {
  const grants = new Map<string, string[]>()
  for (const grant of without(listGrants(one), listGrants(other))) {
    const [who = '', what = ''] = grant.split('\n')
    grants.set(who, [...(grants.get(who) ?? []), what])
  }
  return [...grants].map(([who, all]) => [who, all.join(', ')])
}

/** "WHO\nWHAT". The members of a group count for themselves, and a role of the lab by its privileges. */
function listGrants({ access = [], groups = {}, roles = {} }: Service): readonly string[] {
  return access.flatMap(({ path, users = [], groups: named = [], roles: given }) => {
    const accounts = [...users, ...named.flatMap((group) => [`group ${group}`, ...(groups[group]?.members ?? [])])]
    const rights = given.flatMap((role) => (Object.hasOwn(roles, role) ? (roles[role] ?? []) : [role]))
    return accounts.flatMap((who) => rights.map((right) => `${who}\n${right} on ${path}`))
  })
}
