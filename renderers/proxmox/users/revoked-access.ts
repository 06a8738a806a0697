/** Says who still has access on a node that lacks a change of the users, tokens, permissions or realms. */
import { setDifference } from '../../renderer.ts'
import { splitPveListValue } from '../../shared/formats/parse-pve-sections.ts'
import { splitUserCfgLine } from '../../shared/formats/pve-user-records.ts'
import type { ProxmoxSettings } from '../settings.ts'

/** For `Renderer.revokedAccess`. */
export function listRevokedPveAccess(before?: ProxmoxSettings, after?: ProxmoxSettings): readonly string[] {
  return setDifference(describeAccess(before), describeAccess(after))
}

/** Accounts that were created outside the lab are left out, because a deployment does not remove them. */
function describeAccess(settings: ProxmoxSettings | undefined): readonly string[] {
  const { realms = [], users = [], existingAccounts = [] } = settings ?? {}
  const clauses = realms.map(({ id }) => `users of the realm ${id} can still log in`)

  for (const [kind, id = '', second = '', third = '', fourth = ''] of users.map(splitUserCfgLine)) {
    if (existingAccounts.includes(`${kind} ${id}`)) continue
    if (kind === 'user' && second !== '0') clauses.push(`${id} can still log in`)
    if (kind === 'token') clauses.push(`the API token ${id} still works`)
    for (const item of splitPveListValue(second)) {
      if (kind === 'group') clauses.push(`${item} is still in the group ${id}`)
      if (kind === 'role') clauses.push(`the role ${id} still has ${item}`)
    }
    if (kind !== 'acl') continue
    const roles = splitPveListValue(fourth).filter((role) => role !== 'NoAccess')
    for (const account of splitPveListValue(third))
      for (const role of roles) clauses.push(`${account} still has ${role} on ${second}`)
  }
  return clauses
}
