/** The users and API tokens of the lab, the permissions that follow from them, and their lines in user.cfg. */
import { selectGuestsByNameOrTag, type PveAclEntry } from '../definition.ts'
import type { ProxmoxService } from '../schema.ts'
import type { Lab } from '../../renderer.ts'
import { encodePveText, expiryToSeconds } from '../config-format.ts'

export type PveUserDefinition = NonNullable<ProxmoxService['users']>[string]
export type PveTokenDefinition = NonNullable<PveUserDefinition['tokens']>[string]

export interface PveToken {
  /** Such as "tofu@pve!ci". */
  readonly id: string
  readonly user: string
  /** The part of `id` after the "!". */
  readonly name: string
  readonly definition: PveTokenDefinition
}

export type PveTokenSecret = { readonly id: string; readonly secret: string }

type Accounts = Pick<ProxmoxService, 'users' | 'groups' | 'access'>

export const pveRootUser = 'root@pam'

export function isExistingPveUser(id: string, { existing }: PveUserDefinition): boolean {
  return existing === true || id === pveRootUser
}

export function listPveTokens({ users = {} }: Accounts): readonly PveToken[] {
  return Object.entries(users).flatMap(([user, { tokens = {} }]) =>
    Object.entries(tokens).map(([name, definition]) => ({ id: `${user}!${name}`, user, name, definition })),
  )
}

export function tokenSecretId({ id, definition }: PveToken): string {
  return definition.secret ?? `proxmox.tokens.${id.replaceAll(/[^\w-]/g, '-')}`
}

export function listTokenSecrets(service: Accounts): readonly PveTokenSecret[] {
  return listPveTokens(service)
    .filter(({ definition }) => definition.existing !== true)
    .map((token) => ({ id: token.id, secret: tokenSecretId(token) }))
}

/** Returns entry names of user.cfg, such as "user anna@pve" and "token anna@pve!ci". */
export function listExistingAccounts(service: Accounts): readonly string[] {
  return [
    ...Object.entries(service.users ?? {}).flatMap(([id, user]) => (isExistingPveUser(id, user) ? [`user ${id}`] : [])),
    ...listPveTokens(service).flatMap(({ id, definition }) => (definition.existing === true ? [`token ${id}`] : [])),
  ]
}

/** Whether `access` grants anything to the user, directly or through a group. */
export function hasOwnPermissions({ access = [], groups = {} }: Accounts, user: string): boolean {
  return access.some(
    ({ users = [], groups: named = [] }) =>
      users.includes(user) || named.some((group) => groups[group]?.members?.includes(user) === true),
  )
}

/**
 * Returns `access` with the entries that it implies. A token never has more privileges than its user (pve-access-control
 * 9.1.1, RPCEnvironment.pm). So a user that the lab creates only to hold tokens gets the roles of those tokens.
 */
export function listEffectiveAccess(service: Accounts): readonly PveAclEntry[] {
  const { access = [], users = {} } = service
  const implied = new Map<string, PveAclEntry>()
  for (const { path, tokens = [], roles, propagate = true } of access) {
    for (const user of tokens.map((token) => token.slice(0, token.indexOf('!')))) {
      const definition = users[user]
      if (definition === undefined || isExistingPveUser(user, definition) || hasOwnPermissions(service, user)) continue
      // NoAccess would also restrict the user's other tokens.
      for (const role of roles.filter((name) => name !== 'NoAccess')) {
        const key = `${path} ${user} ${role}`
        if (propagate || !implied.has(key)) implied.set(key, { path, users: [user], roles: [role], propagate })
      }
    }
  }
  // Roles on a path replace those inherited from above, which another token of the same user may need there.
  const inherited = [...implied.values()].flatMap((child) =>
    [...implied.values()]
      .filter((parent) => parent.propagate === true && parent.users?.[0] === child.users?.[0])
      .filter((parent) => parent.path !== child.path && child.path.startsWith(parent.path.replace(/\/?$/, '/')))
      .map((parent) => ({ ...parent, path: child.path })),
  )
  for (const entry of inherited) implied.set(`${entry.path} ${entry.users?.[0]} ${entry.roles[0]}`, entry)
  return [...access, ...implied.values()]
}

/**
 * Renders the lines as pve-access-control writes them (AccessControl.pm write_user_config). Each record comes before
 * those that refer to it, because the parser drops references to unknown records.
 */
export function renderUserCfgLines(lab: Lab, service: ProxmoxService): readonly string[] {
  const { users = {}, groups = {}, pools = {}, roles = {} } = service
  // Proxmox VE deletes the permissions of a guest that it destroys, which would count as drift.
  const destroyedPaths = Object.values(lab.guestsToDestroy ?? {}).map(({ host }) => `/vms/${host.guest.vmid}`)
  const access = listEffectiveAccess(service).filter(({ path }) => !destroyedPaths.includes(path))

  return [
    ...Object.entries(users).flatMap(([id, user]) => userLines(id, user)),
    ...listPveTokens(service).map(tokenLine),
    ...Object.entries(groups).map(
      ([name, { members = [], comment }]) => `group:${name}:${members.join(',')}:${encodePveText(comment)}:`,
    ),
    ...Object.entries(pools).map(([name, { comment, guests = [], storage = [] }]) => {
      const vmids = selectGuestsByNameOrTag(lab, guests).map(({ guest }) => guest.vmid)
      return `pool:${name}:${encodePveText(comment)}:${vmids.join(',')}:${storage.join(',')}:`
    }),
    ...Object.entries(roles).map(([name, privileges]) => `role:${name}:${privileges.toSorted().join(',')}:`),
    ...access.map(accessLine),
  ]
}

/** The last field marks second factors. It is left empty, and so unmanaged. root@pam exists even without a line. */
function userLines(id: string, user: PveUserDefinition): readonly string[] {
  const texts = [user.firstName, user.lastName, user.email, user.comment].map((text) => encodePveText(text))
  if (id === pveRootUser && texts.join('') === '') return []
  const [enabled, expires] = formatState(isExistingPveUser(id, user), user.enabled, user.expires)
  return [`user:${id}:${enabled}:${expires}:${texts.join(':')}::`]
}

function tokenLine({ id, definition: { existing, expires, privilegeSeparation, comment } }: PveToken): string {
  const [separation, expiry] = formatState(existing === true, privilegeSeparation, expires)
  return `token:${id}:${expiry}:${separation}:${encodePveText(comment)}:`
}

/** An existing account keeps what the lab does not set, because an empty field is not managed. */
function formatState(isExisting: boolean, flag?: boolean, expires?: string): readonly (number | '')[] {
  return [
    isExisting && flag === undefined ? '' : Number(flag ?? true),
    isExisting && expires === undefined ? '' : expiryToSeconds(expires),
  ]
}

function accessLine({ path, groups = [], users = [], tokens = [], roles, propagate = true }: PveAclEntry): string {
  const principals = [...groups.map((name) => `@${name}`), ...users, ...tokens]
  return `acl:${propagate ? 1 : 0}:${path}:${principals.join(',')}:${roles.join(',')}:`
}
