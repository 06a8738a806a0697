/** Describes which accounts gain or lose SSH access. */
import {
  defineEffect,
  selectServiceHosts,
  serviceDefinition,
  setDifference,
  type Lab,
  type LabEffect,
} from '../renderer.ts'
import type { SshdService } from './schema.ts'

const granted = defineEffect('access-granted', 'info', 'Grants SSH access to', 'account')
const revoked = defineEffect('access-revoked', 'notice', 'Revokes SSH access for', 'account')
const passwords = defineEffect('passwords-allowed', 'unprotected', 'Allows SSH password login on', 'host')

export function describeSshAccessChanges(before: Lab, after: Lab): readonly LabEffect[] {
  const [old, next] = [before, after].map((lab) => serviceDefinition<SshdService>(lab, 'sshd') ?? undefined)
  const hosts = old?.passwords !== true && next?.passwords === true ? selectServiceHosts(after, next.hosts) : []
  return [
    ...compareLogins(next, old).map(([account, method]) => granted(account, `${account} may log in ${method}.`)),
    ...compareLogins(old, next).map(([account, method]) =>
      revoked(account, `${account} may no longer log in ${method}.`),
    ),
    ...hosts.map(({ name }) => passwords(name, `${name} accepts passwords over SSH.`)),
  ]
}

interface Logins {
  readonly users?: readonly string[]
  readonly keys?: Readonly<Record<string, readonly string[]>>
}

/** Returns the logins that `one` allows and `other` does not. Without a list of users, all users may log in. */
export function compareLogins(one?: Logins, other?: Logins): readonly (readonly [who: string, what: string])[] {
  const users = other?.users === undefined ? [] : setDifference(one?.users ?? ['any other user'], other.users)
  const keys = Object.entries(one?.keys ?? {}).flatMap(([user, userKeys]) =>
    setDifference(userKeys, other?.keys?.[user] ?? []).map(
      (key) => [user, `with the key ${describeKey(key)}`] as const,
    ),
  )
  return [...users.map((user) => [user, 'over SSH'] as const), ...keys]
}

/** Identifies a key by its comment, or else by its last characters. */
function describeKey(key: string): string {
  return /\bAAAA\S+ (\S+)/.exec(key)?.[1] ?? `…${key.slice(-8)}`
}
