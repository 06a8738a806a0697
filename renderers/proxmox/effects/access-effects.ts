/** Describes who gains and loses which permissions. Only what the lab defines is known here. */
import { defineEffect, setDifference, type LabEffect } from '../../renderer.ts'
import type { ProxmoxService } from '../schema.ts'
import {
  isExistingPveUser,
  listEffectiveAccess,
  listPveTokens,
  pveRootUser,
  type PveUserDefinition,
} from '../users/accounts.ts'
import { getOwn, unique, mapValues } from '../../shared/collections.ts'
import { listChangedKeys } from '../../shared/model/compare-entries.ts'

const accessGranted = defineEffect('access-granted', 'info', 'Grants access to', 'account')
const nodeAccessGranted = defineEffect('access-granted', 'notice', 'Grants access to', 'account')
const accessRevoked = defineEffect('access-revoked', 'notice', 'Revokes access for', 'account')
const accountAdded = defineEffect('account-added', 'info', 'Adds', 'account')
const accountKept = defineEffect('account-kept', 'notice', 'Does not remove', 'account')
const accountRemoved = defineEffect('account-removed', 'notice', 'Removes', 'account')
const userDisabled = defineEffect('user-disabled', 'notice', 'Disables', 'user')
const userEnabled = defineEffect('user-enabled', 'info', 'Enables', 'user')
const expiryChanged = defineEffect('expiry-changed', 'info', 'Changes the expiry of', 'account')
const tokenLimited = defineEffect('token-limit-changed', 'info', 'Changes the limits of', 'token')
const roleChanged = defineEffect('role-changed', 'info', 'Changes the role', 'role')
const realmAdded = defineEffect('realm-added', 'notice', 'Adds the realm', 'realm')
const realmChanged = defineEffect('realm-changed', 'notice', 'Changes the logins of', 'realm')
const realmRemoved = defineEffect('realm-removed', 'notice', 'Removes the realm', 'realm')
const syncChanged = defineEffect('realm-sync-changed', 'info', 'Changes the sync of', 'realm')
const syncRemoves = defineEffect('realm-sync-removes', 'notice', 'Removes vanished entries from', 'realm', false)

type Service = Partial<ProxmoxService>
type Permission = NonNullable<LabEffect['permissions']>[number]
/** By account, and then by the text that describes the permission. */
type Grants = ReadonlyMap<string, ReadonlyMap<string, Permission>>

/** Says which hosts a path of Proxmox VE's permissions covers. Empty if it covers none, or the path says it all. */
export type PathDescriber = (path: string) => string

export function describeAccessChanges(
  old: Service,
  next: Service,
  describePath: PathDescriber = () => '',
): readonly LabEffect[] {
  const before = listGrants(old, [])
  const after = listGrants(withKeptTokens(old, next), listRemovedAccounts(old, next))
  const accounts = unique([...after.keys(), ...before.keys()])
  const permissions = accounts.flatMap((account) => describePermissions(account, before, after, describePath))
  const changed = new Set(permissions.map(({ subject }) => subject))
  const limited = listPveTokens(next)
    .filter(({ id, user }) => changed.has(user) && !changed.has(id) && after.has(id))
    .map(({ id, user }) => tokenLimited(id, `${id} can use only permissions that ${user} has too, and those change.`))
  const others = [describeAccounts, describeRoles, describeRealms].flatMap((describe) => describe(old, next))
  return [...permissions, ...limited, ...others]
}

/** Whoever can change /access can get any other permission. */
const nodePathPattern = /^\/(?:$|(?:nodes|access)(?:\/|$))/

function describePermissions(
  account: string,
  before: Grants,
  after: Grants,
  describePath: PathDescriber,
): readonly LabEffect[] {
  const subtract = (one: Grants, other: Grants) =>
    [...(one.get(account) ?? [])].filter(([text]) => other.get(account)?.has(text) !== true)
  const added = subtract(after, before)
  const removed = subtract(before, after)
  const effects: LabEffect[] = []
  const describe = (create: typeof accessGranted, verb: string, changed: typeof added, kind: 'rights' | 'blocks') => {
    const entries = new Map(changed.filter(([, { right }]) => kind === (right === 'NoAccess' ? 'blocks' : 'rights')))
    if (entries.size === 0) return
    const permissions = [...entries.values()]
    const texts = [...entries].map(([text, { path }], index) => {
      const hosts = permissions[index + 1]?.path === path ? '' : describePath(path)
      return hosts === '' ? text : `${text} (${hosts})`
    })
    const isOnNode = create === accessGranted && permissions.some(({ path }) => nodePathPattern.test(path))
    const detail = `${account} ${verb} ${texts.join(', ')}.`
    effects.push({ ...(isOnNode ? nodeAccessGranted : create)(account, detail), permissions })
  }
  describe(accessGranted, 'gets', added, 'rights')
  describe(accessGranted, 'is no longer blocked by', removed, 'blocks')
  describe(accessRevoked, 'loses', removed, 'rights')
  describe(accessRevoked, 'is blocked by', added, 'blocks')
  return effects
}

/** A token that was created outside the lab stays. Without privilege separation, it keeps its user's permissions. */
function withKeptTokens(old: Service, next: Service): Service {
  const users = { ...next.users }
  for (const { user, name, definition } of listPveTokens(old)) {
    if (definition.existing !== true) continue
    const owner = users[user] ?? { existing: true }
    users[user] = { ...owner, tokens: { [name]: definition, ...owner.tokens } }
  }
  return { ...next, users }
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

function listAccounts(service: Service): ReadonlyMap<string, Pick<PveUserDefinition, 'existing' | 'expires'>> {
  const users = mapValues(service.users ?? {}, (user, id) => ({ ...user, existing: isExistingPveUser(id, user) }))
  const tokens = listPveTokens(service).map(({ id, definition }) => [id, definition] as const)
  return new Map<string, Pick<PveUserDefinition, 'existing' | 'expires'>>([...Object.entries(users), ...tokens])
}

/** Accounts that were created outside the lab stay in Proxmox VE. */
function listRemovedAccounts(old: Service, next: Service): readonly string[] {
  const remaining = listAccounts(next)
  return [...listAccounts(old)].filter(([id, { existing }]) => !existing && !remaining.has(id)).map(([id]) => id)
}

function describeAccounts(old: Service, next: Service): readonly LabEffect[] {
  const before = listAccounts(old)
  const label = (id: string) => `The ${id.includes('!') ? 'API token' : 'user'} ${id}`
  const removed = listRemovedAccounts(old, next)
  const effects = removed.map((id) => accountRemoved(id, `${label(id)} is removed, with its permissions.`))
  for (const id of setDifference(before.keys(), [...listAccounts(next).keys(), ...removed, pveRootUser])) {
    const command = id.includes('!') ? `pveum user token remove ${id.replace('!', ' ')}` : `pveum user delete ${id}`
    const detail = `${label(id)} still works, because the lab did not create it. To remove it, log in to a node and run: ${command}`
    effects.push(accountKept(id, detail))
  }
  for (const [id, { existing, expires }] of listAccounts(next)) {
    const expiry = expires === undefined || expires === 'never' ? 'no longer expires' : `expires on ${expires}`
    if (!before.has(id) && !existing) effects.push(accountAdded(id, `${label(id)} is created.`))
    else if (expires !== before.get(id)?.expires) effects.push(expiryChanged(id, `${label(id)} ${expiry}.`))
  }
  for (const [id, { enabled = true }] of Object.entries(next.users ?? {})) {
    if (enabled === (old.users?.[id]?.enabled ?? true)) continue
    if (enabled) effects.push(userEnabled(id, `${id} can log in again.`))
    else effects.push(userDisabled(id, `${id} cannot log in, and its API tokens do not work.`))
  }
  return effects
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

const realmLeftovers = 'Their API tokens and open sessions keep any permissions that remain.'

function describeRealms({ realms: before = {} }: Service, { realms: after = {} }: Service): readonly LabEffect[] {
  const effects: LabEffect[] = []
  for (const name of setDifference(Object.keys(after), Object.keys(before)))
    effects.push(realmAdded(name, `Users of the realm ${name} can log in.`))
  for (const name of setDifference(Object.keys(before), Object.keys(after)))
    effects.push(realmRemoved(name, `Users of the realm ${name} cannot log in. ${realmLeftovers}`))
  for (const [name, realm] of Object.entries(after)) {
    const old = getOwn(before, name)
    const keys = old === undefined ? [] : setDifference(listChangedKeys(old, realm), ['sync', 'comment', 'default'])
    const detail = `The realm ${name} may let other users log in, because its settings change (${keys.join(', ')}).`
    if (keys.length > 0) effects.push(realmChanged(name, detail))
  }
  for (const [name, { sync }] of Object.entries(after)) {
    const old = before[name]?.sync
    if (JSON.stringify(old) === JSON.stringify(sync)) continue
    if (sync === undefined || sync.enabled === false) {
      effects.push(syncChanged(name, `The realm ${name} is not synchronised. Its users and groups stay.`))
      continue
    }
    effects.push(syncChanged(name, `The realm ${name} is synchronised with its directory, now and then on a schedule.`))
    const removals = setDifference(sync.removeVanished ?? [], old?.removeVanished ?? [])
    const detail = `Each sync of ${name} deletes what the directory no longer has (${removals.join(', ')}).`
    if (removals.length > 0) effects.push(syncRemoves(name, detail))
  }
  return effects
}
