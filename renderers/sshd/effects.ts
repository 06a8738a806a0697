/** Describes which accounts gain or lose SSH access. */
import {
  defineEffect,
  selectServiceHosts,
  serviceDefinition,
  setDifference,
  type Lab,
  type LabEffect,
} from '../renderer.ts'
import { unlessEmpty } from '../shared/collections.ts'
import type { SshdService } from './schema.ts'
import type { SshdSettings } from './settings.ts'

const granted = defineEffect('access-granted', 'info', 'Grants SSH access to', 'account')
const revoked = defineEffect('access-revoked', 'notice', 'Revokes SSH access for', 'account')
const passwords = defineEffect('passwords-allowed', 'unprotected', 'Allows SSH password login on', 'host')

export function describeSshAccessChanges(before: Lab, after: Lab): readonly LabEffect[] {
  const [old, next] = [before, after].map((lab) => serviceDefinition<SshdService>(lab, 'sshd') ?? undefined)
  const hosts = old?.passwords !== true && next?.passwords === true ? selectServiceHosts(after, next.hosts) : []
  return [
    ...compareLogins(next, old).map(([user, method]) => granted(user, `${user} may log in ${method}.`)),
    ...compareLogins(old, next).map(([user, method]) => revoked(user, `${user} may no longer log in ${method}.`)),
    ...hosts.map(({ name }) => passwords(name, `${name} accepts passwords over SSH.`)),
  ]
}

interface Logins {
  readonly users?: readonly string[]
  readonly keys?: Readonly<Record<string, readonly string[]>>
}

/** Returns the logins that `one` allows and `other` does not. Without a list of users, all users may log in. */
function compareLogins(one?: Logins, other?: Logins): readonly (readonly [who: string, what: string])[] {
  const users = other?.users === undefined ? [] : setDifference(one?.users ?? ['any other user'], other.users)
  const logins = users.map((user): [string, string] => [user, 'over SSH'])
  for (const [user, keys] of Object.entries(one?.keys ?? {}))
    for (const key of setDifference(keys, other?.keys?.[user] ?? []))
      logins.push([user, `with the key ${describeKey(key)}`])
  return logins
}

/** Identifies a key by its comment, or else by its last characters. */
function describeKey(key: string): string {
  return /\bAAAA\S+ (\S+)/.exec(key)?.[1] ?? `…${key.slice(-8)}`
}

/** The files stay on a host that leaves the service, so that revokes nothing. */
export function listRevokedSshAccess(before?: SshdSettings, after?: SshdSettings): readonly string[] {
  if (after === undefined) return []
  const toLogins = ({ keys, users }: SshdSettings) => (users.length === 0 ? { keys } : { keys, users })
  const logins = compareLogins(before && toLogins(before), toLogins(after))
  const clauses = logins.map(([user, method]) => `${user} can still log in ${method}`)
  if (before?.rootLogin !== false && !after.rootLogin) clauses.push('root can still log in over SSH')
  if (before?.passwords !== false && !after.passwords) clauses.push('sshd still accepts passwords')
  if (after.listen.length === 0) return clauses
  const closed = setDifference(unlessEmpty(before?.listen) ?? ['all addresses'], after.listen)
  return [...clauses, ...closed.map((address) => `sshd still listens on ${address}`)]
}
