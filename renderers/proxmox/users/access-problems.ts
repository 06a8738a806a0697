/** Validates the users, API tokens, roles, groups, pools and permissions in services/proxmox.yaml. */
import type { ProxmoxService } from '../schema.ts'
import type { Lab } from '../../renderer.ts'
import { formatDidYouMean } from '../../shared/did-you-mean.ts'
import { selectGuestsByNameOrTag, listGuestNamesAndTags, type PveAclEntry } from '../definition.ts'
import { expiryToSeconds, secondsToExpiry } from '../config-format.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { findRealmMaintainingGroup, builtinRealms } from './realms.ts'
import {
  isExistingPveUser,
  listEffectiveAccess,
  hasOwnPermissions,
  listPveTokens,
  pveRootUser,
  tokenSecretId,
  type PveToken,
  type PveUserDefinition,
} from './accounts.ts'

export function checkAccessControl(report: Reporter, service: ProxmoxService, lab: Lab): void {
  const { groups = {}, access = [] } = service
  checkPveAccounts(report, service)
  checkRoles(report.at('roles'), service)
  for (const [name, { members = [] }] of Object.entries(groups))
    for (const [index, user] of members.entries())
      checkUserRealm(report.at('groups', name, 'members', index), user, service)
  checkPoolNames(report.at('pools'), service)
  checkPoolGuests(report.at('pools'), service, lab)
  for (const [index, entry] of access.entries()) checkAccessEntry(report.at('access', index), entry, service)
}

function checkPveAccounts(report: Reporter, service: ProxmoxService): void {
  const users = Object.entries(service.users ?? {})
  const tokens = listPveTokens(service)
  // An existing user may belong to a realm that was also created outside the lab.
  for (const [id, { existing }] of users)
    if (existing !== true || !id.includes('@')) checkUserRealm(report.at('users', id), id, service)
  checkRoot(report.at('users', pveRootUser), service.users?.[pveRootUser] ?? {})
  for (const [id, { expires }] of users) checkExpiry(report.at('users', id), expires)
  for (const { user, name, definition } of tokens)
    checkExpiry(report.at('users', user, 'tokens', name), definition.expires)
  checkTokenSecrets(report.at('users'), tokens)
  checkTokenGrants(report.at('access'), service, tokens)
  checkTokensHavePermissions(report.at('users'), service, tokens)
}

function checkUserRealm(report: Reporter, user: string, { realms = {} }: ProxmoxService): void {
  const known = [...builtinRealms, ...Object.keys(realms)]
  const realm = user.split('@').slice(1).at(-1)
  if (realm === undefined) {
    const message = `"${user}" has no realm, which Proxmox VE requires in every user name`
    report.error('user-without-realm', message, `write ${known.map((name) => `${user}@${name}`).join(' or ')}`)
  } else if (!known.includes(realm)) {
    report.error('unknown-realm', `the realm of ${user} does not exist`, formatDidYouMean(realm, known, 'realm'))
  }
}

function checkRoot(report: Reporter, { enabled, expires }: PveUserDefinition): void {
  const message = `${pveRootUser} cannot be disabled or expire, because it must always be able to log in`
  if (enabled === false) report.at('enabled').error('root-disabled', message, 'remove "enabled"')
  if (expires !== undefined) report.at('expires').error('root-disabled', message, 'remove "expires"')
}

function checkExpiry(report: Reporter, expires: string | undefined): void {
  if (expires === undefined) return
  const seconds = expiryToSeconds(expires)
  // The comparison rejects days such as 30 February, which would otherwise become a day in March.
  if (seconds > 0 && secondsToExpiry(seconds) === expires.replace('T00:00:00Z', '')) return
  const message = `"${expires}" is not a valid date after 1970-01-01`
  report.at('expires').error('invalid-expiry', message, 'write a date such as 2030-06-30')
}

function checkTokenSecrets(report: Reporter, tokens: readonly PveToken[]): void {
  const owners = new Map<string, string>()
  for (const token of tokens) {
    const item = report.at(token.user, 'tokens', token.name)
    const secret = tokenSecretId(token)
    if (token.definition.existing === true) {
      if (token.definition.secret === undefined) continue
      const message = `${token.id} is marked as existing, so quorate never sets its value`
      item.at('secret').error('existing-token-secret', message, 'remove "secret"')
    } else if (owners.has(secret)) {
      const message = `${owners.get(secret)} and ${token.id} both use the secret "${secret}"`
      item.error('token-secret-shared', message, 'give one of them another name with "secret"')
    } else {
      owners.set(secret, token.id)
    }
  }
}

/** Tokens of other users are checked by the deployment, which knows the tokens that the cluster has. */
function checkTokenGrants(report: Reporter, service: ProxmoxService, tokens: readonly PveToken[]): void {
  const { access = [], users = {} } = service
  const effective = { ...service, access: listEffectiveAccess(service) }
  const byId = new Map(tokens.map(({ id, definition }) => [id, definition]))
  for (const [index, entry] of access.entries())
    for (const [position, id] of (entry.tokens ?? []).entries()) {
      const item = report.at(index, 'tokens', position)
      const user = id.slice(0, id.indexOf('!'))
      const token = byId.get(id)
      if (token === undefined) {
        if (users[user] === undefined || isExistingPveUser(user, users[user])) continue
        const help = formatDidYouMean(id, [...byId.keys()], 'token')
        item.warning('unknown-token', `the lab has no token "${id}"`, help)
      } else if (token.privilegeSeparation === false) {
        const message = `${id} has no privilege separation, so it has the permissions of ${user} and ignores its own`
        item.acceptableError('token-permission-ignored', message, `grant the roles to ${user} instead`)
      } else if (user !== pveRootUser && token.existing !== true && !coversPath(effective, user, entry.path)) {
        const message = `a token has only permissions that its user has too, and the lab gives ${user} none on ${entry.path}`
        item.warning('token-exceeds-user', message, `add  users: [${user}]  to this entry`)
      }
    }
}

/** A pool's permissions also apply to the guests and storages in it. */
function coversPath(service: ProxmoxService, user: string, path: string): boolean {
  const access = (service.access ?? []).filter(
    (entry) => `${path}/`.startsWith(entry.path.replace(/\/?$/, '/')) || entry.path.startsWith('/pool'),
  )
  return hasOwnPermissions({ ...service, access }, user)
}

/** Existing tokens and users may have permissions that the lab does not list. */
function checkTokensHavePermissions(report: Reporter, service: ProxmoxService, tokens: readonly PveToken[]): void {
  const access = listEffectiveAccess(service).filter(({ roles }) => roles.some((role) => role !== 'NoAccess'))
  const granted = new Set(access.flatMap((entry) => entry.tokens ?? []))
  const groups = access.flatMap((entry) => entry.groups ?? [])
  const realms = groups.flatMap((group) => findRealmMaintainingGroup(service, group) ?? [])
  for (const { id, user, name, definition } of tokens) {
    if (definition.existing === true || granted.has(id)) continue
    const mayUserAct =
      isExistingPveUser(user, service.users?.[user] ?? {}) ||
      hasOwnPermissions({ ...service, access }, user) ||
      realms.some((realm) => user.endsWith(`@${realm}`))
    const isSeparated = definition.privilegeSeparation !== false
    if (!isSeparated && mayUserAct) continue
    const message = `${id} has no permissions, because ${isSeparated ? 'it has privilege separation and "access" gives it' : `"access" gives ${user}`} no role`
    const alternative = mayUserAct ? `, or give it all permissions of ${user} with  privilegeSeparation: false` : ''
    const help = `add  ${isSeparated ? `tokens: [${id}]` : `users: [${user}]`}  to an entry under "access"${alternative}`
    report.at(user, 'tokens', name).keyWarning('token-without-permissions', message, help)
  }
}

/**
 * The privileges that a role can contain (pve-access-control 8.2.3 and 9.1.1, AccessControl.pm "privgroups"). Proxmox
 * VE silently ignores all others.
 */
const commonPrivileges = `
  Datastore.Allocate Datastore.AllocateSpace Datastore.AllocateTemplate Datastore.Audit
  Group.Allocate Mapping.Audit Mapping.Modify Mapping.Use Permissions.Modify
  Pool.Allocate Pool.Audit Realm.Allocate Realm.AllocateUser SDN.Allocate SDN.Audit SDN.Use
  Sys.AccessNetwork Sys.Audit Sys.Console Sys.Incoming Sys.Modify Sys.PowerMgmt Sys.Syslog
  User.Modify VM.Allocate VM.Audit VM.Backup VM.Clone
  VM.Config.CDROM VM.Config.CPU VM.Config.Cloudinit VM.Config.Disk VM.Config.HWType VM.Config.Memory VM.Config.Network VM.Config.Options
  VM.Console VM.Migrate VM.PowerMgmt VM.Snapshot VM.Snapshot.Rollback`
const version9Privileges = `
  VM.GuestAgent.Audit VM.GuestAgent.FileRead VM.GuestAgent.FileSystemMgmt VM.GuestAgent.FileWrite VM.GuestAgent.Unrestricted VM.Replicate`

/** Keyed by the major version of Proxmox VE. */
const pvePrivilegesByVersion: Readonly<Record<ProxmoxService['version'], readonly string[]>> = {
  8: `${commonPrivileges} VM.Monitor`.trim().split(/\s+/),
  9: `${commonPrivileges} ${version9Privileges}`.trim().split(/\s+/),
}

/**
 * Proxmox VE generates its built-in roles and does not read them from the file (pve-access-control 9.1,
 * AccessControl.pm create_roles).
 */
const roleAreas = ['VM', 'Sys', 'Datastore', 'SDN', 'Pool', 'Mapping', ''] as const
const builtinRoles = [
  'NoAccess',
  'Administrator',
  'PVEAuditor',
  'PVETemplateUser',
  'PVEUserAdmin',
  ...roleAreas.map((area) => `PVE${area}Admin`),
  ...['VM', 'Datastore', 'SDN', 'Pool', 'Mapping'].map((area) => `PVE${area}User`),
]

function checkRoles(report: Reporter, { roles = {}, version }: ProxmoxService): void {
  for (const name of Object.keys(roles)) {
    if (!builtinRoles.includes(name) && !name.startsWith('PVE')) continue
    const message = `the name "${name}" is reserved for Proxmox VE's built-in roles, which cannot be changed`
    report.at(name).keyError('own-role', message, 'choose another name that does not start with PVE')
  }
  const known = pvePrivilegesByVersion[version]
  for (const [name, privileges] of Object.entries(roles))
    for (const [index, privilege] of privileges.entries()) {
      if (known.includes(privilege)) continue
      const message = `Proxmox VE ${version} has no privilege "${privilege}", and would ignore it`
      report.at(name, index).error('unknown-privilege', message, suggestPrivilege(privilege, known))
    }
}

/** Proxmox VE 9.0 replaced VM.Monitor with separate privileges (pve-access-control, debian/changelog). */
function suggestPrivilege(privilege: string, known: readonly string[]): string {
  if (privilege !== 'VM.Monitor') return formatDidYouMean(privilege, known, 'privilege')
  return 'remove it; for the guest agent, use VM.GuestAgent.Audit, .FileRead, .FileWrite, .FileSystemMgmt or .Unrestricted'
}

/**
 * An invalid pool name is only a warning, because the parser still accepts it and a deployed pool keeps working
 * (pve-manager 9, API2/Pool.pm).
 */
function checkPoolNames(report: Reporter, { pools = {} }: ProxmoxService): void {
  for (const name of Object.keys(pools)) {
    if (/^[A-Za-z]/.test(name)) continue
    const message = `Proxmox VE no longer creates pools whose name does not start with a letter, such as "${name}"`
    report.at(name).warning('pool-name', message, `rename it to pool-${name}`)
  }
}

/** A guest that is listed in several pools belongs only to the first (parse_user_config). */
function checkPoolGuests(report: Reporter, { pools = {} }: ProxmoxService, lab: Lab): void {
  const poolByGuest = new Map<string, string>()
  for (const [pool, { guests = [] }] of Object.entries(pools))
    for (const [index, selector] of guests.entries()) {
      const item = report.at(pool, 'guests', index)
      const selected = selectGuestsByNameOrTag(lab, [selector])
      if (selected.length === 0) {
        const help = formatDidYouMean(selector, listGuestNamesAndTags(lab), 'guest')
        item.error('unknown-guest', `there is no guest or guest tag "${selector}"`, help)
      }
      for (const { name } of selected) {
        const other = poolByGuest.get(name) ?? pool
        poolByGuest.set(name, other)
        if (other === pool) continue
        const message = `${name} is already in the pool "${other}", and Proxmox VE would ignore it in "${pool}"`
        item.error('guest-in-two-pools', message, 'list the guest in only one of the two pools')
      }
    }
}

function checkAccessEntry(report: Reporter, entry: PveAclEntry, service: ProxmoxService): void {
  const { groups = [], users = [], tokens = [], roles } = entry
  const accountCount = groups.length + users.length + tokens.length
  if (accountCount === 0) {
    const message = 'this entry does not assign its roles to any user or group'
    report.error('access-of-nobody', message, 'add "groups", "users" or "tokens"')
  }
  const knownRoles = [...builtinRoles, ...Object.keys(service.roles ?? {})]
  for (const [index, role] of roles.entries()) {
    if (knownRoles.includes(role)) continue
    const message = `there is no role "${role}", and Proxmox VE would ignore it`
    report.at('roles', index).error('unknown-role', message, formatDidYouMean(role, knownRoles, 'role'))
  }
  for (const [index, group] of groups.entries()) {
    // Groups that are synchronized from a realm end in "-REALM".
    const isOfRealm = Object.keys(service.realms ?? {}).some((realm) => group.endsWith(`-${realm}`))
    if (isOfRealm || Object.hasOwn(service.groups ?? {}, group)) continue
    const help = formatDidYouMean(group, Object.keys(service.groups ?? {}), 'group')
    report.at('groups', index).warning('unknown-group', `the lab has no group "${group}"`, help)
  }
  for (const [index, user] of users.entries()) checkUserRealm(report.at('users', index), user, service)
  for (const [index, user] of users.entries()) {
    if (user !== pveRootUser) continue
    const message = 'root@pam always has all privileges, so Proxmox VE ignores permissions set for it'
    const help = accountCount === 1 ? 'remove this entry from "access"' : 'remove it'
    report.at('users', index).error('root-is-administrator', message, help)
  }
}
