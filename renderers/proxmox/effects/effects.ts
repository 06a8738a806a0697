/** Describes how a change affects Proxmox VE guests, storage and users. */
import { defineEffect, serviceDefinition, setDifference, type Lab, type LabEffect } from '../../renderer.ts'
import type { ProxmoxService } from '../schema.ts'
import { describeGuestChangeImpact } from './guest-effects.ts'
import { matchOldAndNewGuests } from './guest-pairs.ts'
import { describeBackupAndHaChanges } from './protection-effects.ts'

const storageAdded = defineEffect('storage-added', 'info', 'Adds the storage', 'storage')
const storageRemoved = defineEffect('storage-removed', 'notice', 'Removes the storage', 'storage')
const accessGranted = defineEffect('access-granted', 'info', 'Grants access to', 'account')
const accessRevoked = defineEffect('access-revoked', 'notice', 'Revokes access for', 'account')
const repositoryChanged = defineEffect('repository-changed', 'info', 'Switches updates to', 'repository', false)

type Service = Partial<ProxmoxService>

export function describeProxmoxChangeImpact(before: Lab, after: Lab): readonly LabEffect[] {
  const pairs = matchOldAndNewGuests(before, after)
  const [old = {}, next = {}] = [before, after].map((lab) => serviceDefinition<Service>(lab, 'proxmox') ?? {})
  const [oldStorages = [], storages = []] = [old, next].map(({ storage = {} }) => Object.keys(storage))
  const { repository } = next
  const hasSameDefaults = JSON.stringify([before.networks, old]) === JSON.stringify([after.networks, next])
  const changed = pairs.filter((pair) => !hasSameDefaults || JSON.stringify(pair.old) !== JSON.stringify(pair.next))
  return [
    ...changed.flatMap((pair) => describeGuestChangeImpact(before, after, pair)),
    ...describeBackupAndHaChanges(before, after, pairs),
    ...setDifference(storages, oldStorages).map((id) => storageAdded(id, `The storage ${id} is added.`)),
    ...setDifference(oldStorages, storages).map((id) =>
      storageRemoved(id, `The storage ${id} is removed. Its data is not deleted.`),
    ),
    ...compareGrants(next, old).map(([account, permission]) =>
      accessGranted(account, `${account} gets ${permission}.`),
    ),
    ...compareGrants(old, next).map(([account, permission]) =>
      accessRevoked(account, `${account} loses ${permission}.`),
    ),
    ...(repository === undefined || repository === old.repository
      ? []
      : [repositoryChanged(repository, `The nodes use the ${repository} repositories.`)]),
  ]
}

/** Returns the permissions that each account has in `one` but not in `other`. */
function compareGrants(one: Service, other: Service): readonly (readonly [who: string, what: string])[] {
  const grants = new Map<string, string[]>()
  for (const grant of setDifference(listGrants(one), listGrants(other))) {
    const [account = '', permission = ''] = grant.split('\n')
    grants.set(account, [...(grants.get(account) ?? []), permission])
  }
  return [...grants].map(([account, all]) => [account, all.join(', ')])
}

/**
 * Returns each grant as the account and the permission, separated by a newline. Groups are expanded to their members,
 * and roles defined in the lab to their privileges.
 */
function listGrants({ access = [], groups = {}, roles = {} }: Service): readonly string[] {
  return access.flatMap(({ path, users = [], groups: named = [], roles: given }) => {
    const accounts = [...users, ...named.flatMap((group) => [`group ${group}`, ...(groups[group]?.members ?? [])])]
    const rights = given.flatMap((role) => (Object.hasOwn(roles, role) ? (roles[role] ?? []) : [role]))
    return accounts.flatMap((account) => rights.map((right) => `${account}\n${right} on ${path}`))
  })
}
