/** Who gains or loses SSH access. */
import { defineEffect, hostsOf, serviceOf, without, type Lab, type LabEffect } from '../renderer.ts'
import type { SshdService } from './schema.ts'

const granted = defineEffect('access-granted', 'info', 'Grants SSH access to', 'account')
const revoked = defineEffect('access-revoked', 'notice', 'Revokes SSH access of', 'account')
const passwords = defineEffect('passwords-allowed', 'unprotected', 'Allows SSH passwords on', 'host')

export function effects(before: Lab, after: Lab): readonly LabEffect[] {
  const [old, next] = [before, after].map((lab) => serviceOf<SshdService>(lab, 'sshd') ?? undefined)
  const hosts = old?.passwords !== true && next?.passwords === true ? hostsOf(after, next.hosts) : []
  return [
    ...compare(next, old).map(([who, what]) => granted(who, `${who} may log in ${what}.`)),
    ...compare(old, next).map(([who, what]) => revoked(who, `${who} may no longer log in ${what}.`)),
    ...hosts.map(({ name }) => passwords(name, `${name} accepts passwords over SSH.`)),
  ]
}

/** The logins that `one` allows and `other` does not. Without a list of users, all may log in. */
function compare(one?: SshdService, other?: SshdService): readonly (readonly [who: string, what: string])[] {
  const users = other?.users === undefined ? [] : without(one?.users ?? ['any other user'], other.users)
  const keys = Object.entries(one?.keys ?? {}).flatMap(([user, own]) =>
    without(own, other?.keys?.[user] ?? []).map((key) => [user, `with the key ${nameKey(key)}`] as const),
  )
  return [...users.map((user) => [user, 'over SSH'] as const), ...keys]
}

/** By its comment, or else by its end. */
function nameKey(key: string): string {
  return /\bAAAA\S+ (\S+)/.exec(key)?.[1] ?? `…${key.slice(-8)}`
}
