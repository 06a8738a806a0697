import { setDifference } from '../renderer.ts'
import { compareLogins } from './effects.ts'
import type { SshdSettings } from './settings.ts'

/** The files stay on a host that leaves the service, so that revokes nothing. */
export function listRevokedSshAccess(before?: SshdSettings, after?: SshdSettings): readonly string[] {
  if (after === undefined) return []
  const toLogins = (settings?: SshdSettings) => ({
    keys: settings?.keys ?? {},
    ...(settings !== undefined && settings.users.length > 0 && { users: settings.users }),
  })
  const closed = after.listen.length === 0 ? [] : setDifference(before?.listen ?? [], after.listen)
  const isRestricted = after.listen.length > 0 && (before?.listen ?? []).length === 0
  return [
    ...compareLogins(toLogins(before), toLogins(after)).map(([user, method]) => `${user} can still log in ${method}`),
    ...(before?.rootLogin !== false && !after.rootLogin ? ['root can still log in over SSH'] : []),
    ...(before?.passwords !== false && !after.passwords ? ['sshd still accepts passwords'] : []),
    ...(isRestricted ? ['all addresses'] : closed).map((address) => `sshd still listens on ${address}`),
  ]
}
