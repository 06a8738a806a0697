/** Validates the users and API tokens in services/proxmox.yaml. */
import { errorFinding, serviceLabPath, warningFinding, type Finding, type LabPath } from '../../renderer.ts'
import { formatDidYouMeanHelp } from '../../shared/did-you-mean.ts'
import type { ProxmoxService } from '../schema.ts'
import {
  isExistingPveUser,
  listEffectiveAccess,
  hasOwnPermissions,
  listPveTokens,
  pveRootUser,
  tokenSecretId,
  type PveToken,
} from './accounts.ts'
import { expiryToSeconds, secondsToExpiry } from './field-encoding.ts'
import { findRealmMaintainingGroup } from '../realms/realm-sections.ts'

export function validatePveAccounts(service: ProxmoxService): readonly Finding[] {
  const tokens = listPveTokens(service)
  return [
    ...rootProblems(service),
    ...Object.entries(service.users ?? {}).flatMap(([id, { expires }]) =>
      expiryProblems(expires, userPath(id, 'expires')),
    ),
    ...tokens.flatMap((token) => expiryProblems(token.definition.expires, tokenPath(token, 'expires'))),
    ...secretProblems(tokens),
    ...permissionProblems(service, tokens),
    ...findTokensWithoutPermissions(service, tokens),
  ]
}

const userPath = (...path: readonly string[]) => serviceLabPath('proxmox', 'users', ...path)
const tokenPath = ({ user, name }: PveToken, ...path: readonly string[]) => userPath(user, 'tokens', name, ...path)

function rootProblems({ users = {} }: ProxmoxService): readonly Finding[] {
  const { enabled, expires } = users[pveRootUser] ?? {}
  const message = `${pveRootUser} cannot be disabled or expire, because it must always be able to log in`
  return [...(enabled === false ? ['enabled'] : []), ...(expires === undefined ? [] : ['expires'])].map((key) =>
    errorFinding('root-disabled', userPath(pveRootUser, key), message, `remove "${key}"`),
  )
}

function expiryProblems(expires: string | undefined, at: LabPath): readonly Finding[] {
  if (expires === undefined) return []
  const seconds = expiryToSeconds(expires)
  // The comparison rejects days such as 30 February, which would otherwise become a day in March.
  if (seconds > 0 && secondsToExpiry(seconds) === expires.replace('T00:00:00Z', '')) return []
  const message = `"${expires}" is not a valid date after 1970-01-01`
  return [errorFinding('invalid-expiry', at, message, 'write a date such as 2030-06-30')]
}

function secretProblems(tokens: readonly PveToken[]): readonly Finding[] {
  const owners = new Map<string, string>()
  return tokens.flatMap((token) => {
    if (token.definition.existing === true) {
      if (token.definition.secret === undefined) return []
      const message = `${token.id} is marked as existing, so quorate never sets its value`
      return [errorFinding('existing-token-secret', tokenPath(token, 'secret'), message, 'remove "secret"')]
    }
    const secret = tokenSecretId(token)
    const owner = owners.get(secret) ?? token.id
    owners.set(secret, owner)
    if (owner === token.id) return []
    const message = `${owner} and ${token.id} both use the secret "${secret}"`
    return [
      errorFinding('token-secret-shared', tokenPath(token), message, 'give one of them another name with "secret"'),
    ]
  })
}

/** Tokens of other users are checked by the deployment, which knows the tokens that the cluster has. */
function permissionProblems(service: ProxmoxService, tokens: readonly PveToken[]): readonly Finding[] {
  const { access = [], users = {} } = service
  const effective = { ...service, access: listEffectiveAccess(service) }
  return access.flatMap((entry, index) =>
    (entry.tokens ?? []).flatMap((id, position) => {
      const at = serviceLabPath('proxmox', 'access', index, 'tokens', position)
      const user = id.slice(0, id.indexOf('!'))
      const [token, owner] = [tokens.find((each) => each.id === id), users[user]]
      if (token?.definition.privilegeSeparation === false) {
        const message = `${id} has no privilege separation, so it has the permissions of ${user} and ignores its own`
        return [warningFinding('token-permission-ignored', at, message, `grant the roles to ${user} instead`)]
      }
      if (owner === undefined || user === pveRootUser) return []
      if (token === undefined && !isExistingPveUser(user, owner)) {
        const help = formatDidYouMeanHelp(
          id,
          tokens.map((each) => each.id),
          'token',
        )
        return [warningFinding('unknown-token', at, `the lab has no token "${id}"`, help)]
      }
      if (token === undefined || token.definition.existing === true || coversPath(effective, user, entry.path))
        return []
      const message = `a token has only permissions that its user has too, and the lab gives ${user} none on ${entry.path}`
      return [warningFinding('token-exceeds-user', at, message, `add  users: [${user}]  to this entry`)]
    }),
  )
}

/** A pool's permissions also apply to the guests and storages in it. */
function coversPath(service: ProxmoxService, user: string, path: string): boolean {
  const access = (service.access ?? []).filter(
    (entry) => `${path}/`.startsWith(entry.path.replace(/\/?$/, '/')) || entry.path.startsWith('/pool'),
  )
  return hasOwnPermissions({ ...service, access }, user)
}

/** Existing tokens and users may have permissions that the lab does not list. */
function findTokensWithoutPermissions(service: ProxmoxService, tokens: readonly PveToken[]): readonly Finding[] {
  const access = listEffectiveAccess(service).filter(({ roles }) => roles.some((role) => role !== 'NoAccess'))
  const granted = new Set(access.flatMap((entry) => entry.tokens ?? []))
  const realms = access.flatMap(({ groups = [] }) =>
    groups.flatMap((group) => findRealmMaintainingGroup(service, group) ?? []),
  )
  return tokens.flatMap((token) => {
    const { id, user, definition } = token
    if (definition.existing === true || granted.has(id)) return []
    const mayUserAct =
      isExistingPveUser(user, service.users?.[user] ?? {}) ||
      hasOwnPermissions({ ...service, access }, user) ||
      realms.some((realm) => user.endsWith(`@${realm}`))
    const isSeparated = definition.privilegeSeparation !== false
    if (!isSeparated && mayUserAct) return []
    const message = `${id} has no permissions, because ${isSeparated ? 'it has privilege separation and "access" gives it' : `"access" gives ${user}`} no role`
    const alternative = mayUserAct ? `, or give it all permissions of ${user} with  privilegeSeparation: false` : ''
    const help = `add  ${isSeparated ? `tokens: [${id}]` : `users: [${user}]`}  to an entry under "access"${alternative}`
    return [{ ...warningFinding('token-without-permissions', tokenPath(token), message, help), onKey: true }]
  })
}
