/** Describes who gains and loses which permissions. Only what the lab defines is known here. */
import { defineEffect, setDifference, type LabEffect } from '../../renderer.ts'
import type { ProxmoxService } from '../schema.ts'
import { isExistingPveUser, listEffectiveAccess, listPveTokens, pveRootUser } from '../users/accounts.ts'
import { unique } from '../../shared/collections.ts'

const accessGranted = defineEffect('access-granted', 'info', 'Grants access to', 'account')
const accessRevoked = defineEffect('access-revoked', 'notice', 'Revokes access for', 'account')
const accountAdded = defineEffect('account-added', 'info', 'Adds', 'account')
const accountRemoved = defineEffect('account-removed', 'notice', 'Removes', 'account')
const userDisabled = defineEffect('user-disabled', 'notice', 'Disables', 'user')
const userEnabled = defineEffect('user-enabled', 'info', 'Enables', 'user')
const expiryChanged = defineEffect('expiry-changed', 'info', 'Changes the expiry of', 'account')
const tokenLimited = defineEffect('token-limit-changed', 'info', 'Changes the limits of', 'token')
const roleChanged = defineEffect('role-changed', 'info', 'Changes the role', 'role')
const realmAdded = defineEffect('realm-added', 'info', 'Adds the realm', 'realm')
const realmRemoved = defineEffect('realm-removed', 'notice', 'Removes the realm', 'realm')
const syncChanged = defineEffect('realm-sync-changed', 'info', 'Changes the sync of', 'realm')
const syncRemoves = defineEffect('realm-sync-removes', 'notice', 'Removes vanished entries from', 'realm', false)

type Service = Partial<ProxmoxService>
type Permission = NonNullable<LabEffect['permissions']>[number]
/** By account, and then by the text that describes the permission. */
type Grants = ReadonlyMap<string, ReadonlyMap<string, Permission>>

export function describeAccessChanges(old: Service, next: Service): readonly LabEffect[] {
  const [before, after] = [listGrants(old, []), listGrants(next, listRemovedAccounts(old, next))]
  const permissions = unique([...after.keys(), ...before.keys()]).flatMap((account) => {
    const [added, removed] = [subtract(after, before, account), subtract(before, after, account)]
    const allows = ([, { right }]: readonly [string, Permission]) => right !== 'NoAccess'
    const denies = (entry: readonly [string, Permission]) => !allows(entry)
    return [
      ...describePermissions(accessGranted, account, 'gets', added.filter(allows)),
      ...describePermissions(accessGranted, account, 'is no longer blocked by', removed.filter(denies)),
      ...describePermissions(accessRevoked, account, 'loses', removed.filter(allows)),
      ...describePermissions(accessRevoked, account, 'is blocked by', added.filter(denies)),
    ]
  })
  const changed = new Set(permissions.map(({ subject }) => subject))
  const limited = listPveTokens(next)
    .filter(({ id, user }) => changed.has(user) && !changed.has(id) && after.has(id))
    .map(({ id, user }) => tokenLimited(id, `${id} can use only permissions that ${user} has too, and those change.`))
  return [
    ...permissions,
    ...limited,
    ...describeAccounts(old, next),
    ...describeRoles(old, next),
    ...describeRealms(old, next),
  ]
}

function subtract(one: Grants, other: Grants, account: string): readonly (readonly [string, Permission])[] {
  return [...(one.get(account) ?? [])].filter(([text]) => other.get(account)?.has(text) !== true)
}

function describePermissions(
  create: typeof accessGranted,
  account: string,
  verb: string,
  entries: readonly (readonly [string, Permission])[],
): readonly LabEffect[] {
  if (entries.length === 0) return []
  const detail = `${account} ${verb} ${entries.map(([text]) => text).join(', ')}.`
  return [{ ...create(account, detail), permissions: entries.map(([, permission]) => permission) }]
}

/** Groups are expanded to their members, and the lab's roles to their privileges. */
function listGrants(service: Service, removed: readonly string[]): Grants {
  const { groups = {}, roles = {}, users = {} } = service
  const grants = new Map<string, Map<string, Permission>>()
  for (const { path, propagate = true, ...entry } of listEffectiveAccess(service)) {
    const members = (entry.groups ?? []).flatMap((group) => [`group ${group}`, ...(groups[group]?.members ?? [])])
    const rights = entry.roles.flatMap((role) => (Object.hasOwn(roles, role) ? (roles[role] ?? []) : [role]))
    for (const account of [...(entry.users ?? []), ...members, ...(entry.tokens ?? [])]) {
      const own = grants.get(account) ?? new Map<string, Permission>()
      for (const right of rights) own.set(`${right} on ${path}${propagate ? '' : ' only'}`, { path, right, propagate })
      grants.set(account, own)
    }
  }
  // A token without privilege separation has its user's permissions, and its own are ignored.
  const fullAccess = new Map([['Administrator on /', { path: '/', right: 'Administrator', propagate: true }]])
  for (const { id, user, definition } of listPveTokens(service)) {
    if (definition.privilegeSeparation === false)
      grants.set(id, user === pveRootUser ? fullAccess : (grants.get(user) ?? new Map<string, Permission>()))
  }
  const isUsable = (account: string) => {
    const [user = ''] = account.split('!')
    return users[user]?.enabled !== false && !removed.includes(account) && !removed.includes(user)
  }
  return new Map([...grants].filter(([account]) => isUsable(account)))
}

function listAccounts(service: Service) {
  return new Map([
    ...Object.entries(service.users ?? {}).map(
      ([id, user]) => [id, { isExisting: isExistingPveUser(id, user), expires: user.expires }] as const,
    ),
    ...listPveTokens(service).map(
      ({ id, definition }) => [id, { isExisting: definition.existing === true, expires: definition.expires }] as const,
    ),
  ])
}

/** Accounts that were created outside the lab stay in Proxmox VE. */
function listRemovedAccounts(old: Service, next: Service): readonly string[] {
  const remaining = listAccounts(next)
  return [...listAccounts(old)].flatMap(([id, { isExisting }]) => (isExisting || remaining.has(id) ? [] : [id]))
}

function describeAccounts(old: Service, next: Service): readonly LabEffect[] {
  const before = listAccounts(old)
  const label = (id: string) => `The ${id.includes('!') ? 'API token' : 'user'} ${id}`
  return [
    ...listRemovedAccounts(old, next).map((id) => accountRemoved(id, `${label(id)} is removed, with its permissions.`)),
    ...[...listAccounts(next)].flatMap(([id, { isExisting, expires }]) => {
      if (!before.has(id) && !isExisting) return [accountAdded(id, `${label(id)} is created.`)]
      if (expires === before.get(id)?.expires) return []
      return [
        expiryChanged(
          id,
          `${label(id)} ${expires === undefined || expires === 'never' ? 'no longer expires' : `expires on ${expires}`}.`,
        ),
      ]
    }),
    ...Object.entries(next.users ?? {}).flatMap(([id, { enabled = true }]) => {
      if (enabled === (old.users?.[id]?.enabled ?? true)) return []
      return enabled
        ? [userEnabled(id, `${id} can log in again.`)]
        : [userDisabled(id, `${id} cannot log in, and its API tokens do not work.`)]
    }),
  ]
}

/** A role may also be assigned outside the lab, so its change is listed even if no account of the lab has it. */
function describeRoles({ roles: before = {} }: Service, { roles: after = {} }: Service): readonly LabEffect[] {
  return Object.entries(before).flatMap(([role, old]) => {
    const next = Object.hasOwn(after, role) ? (after[role] ?? []) : []
    const changes = Object.entries({ gains: setDifference(next, old), loses: setDifference(old, next) })
      .filter(([, privileges]) => privileges.length > 0)
      .map(([verb, privileges]) => `${verb} ${privileges.join(', ')}`)
    return changes.length === 0 ? [] : [roleChanged(role, `The role ${role} ${changes.join(' and ')}.`)]
  })
}

function describeRealms({ realms: before = {} }: Service, { realms: after = {} }: Service): readonly LabEffect[] {
  const [oldNames, names] = [Object.keys(before), Object.keys(after)]
  return [
    ...setDifference(names, oldNames).map((name) => realmAdded(name, `Users of the realm ${name} can log in.`)),
    ...setDifference(oldNames, names).map((name) => realmRemoved(name, `Users of the realm ${name} cannot log in.`)),
    ...Object.entries(after).flatMap(([name, { sync }]) => {
      const old = before[name]?.sync
      if (JSON.stringify(old) === JSON.stringify(sync)) return []
      if (sync === undefined || sync.enabled === false)
        return [syncChanged(name, `${name} is not synchronised. Its users and groups stay.`)]
      const removals = setDifference(sync.removeVanished ?? [], old?.removeVanished ?? [])
      const detail = `Each sync of ${name} deletes what the directory no longer has (${removals.join(', ')}).`
      return [
        syncChanged(name, `${name} is synchronised with its directory, now and then on a schedule.`),
        ...(removals.length === 0 ? [] : [syncRemoves(name, detail)]),
      ]
    }),
  ]
}
