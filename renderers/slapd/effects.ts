/** Describes which accounts gain or lose access to the directory. The lab does not manage its people and groups. */
import {
  defineEffect,
  isManagedHost,
  serviceDefinition,
  setDifference,
  type Host,
  type Lab,
  type LabEffect,
} from '../renderer.ts'
import { selectHostsInOrder } from '../shared/service-members.ts'
import type { SlapdSettings } from './part.ts'
import type { SlapdService } from './schema.ts'

const granted = defineEffect('access-granted', 'info', 'Grants LDAP access to', 'account')
const grantedOnNode = defineEffect('access-granted', 'notice', 'Grants LDAP access to', 'account')
const revoked = defineEffect('access-revoked', 'notice', 'Revokes LDAP access for', 'account')
const kept = defineEffect('access-kept', 'notice', 'Cannot revoke LDAP access for', 'account')

export function describeReaderChanges(before: Lab, after: Lab): readonly LabEffect[] {
  const [old, next] = [readDirectory(before), readDirectory(after)]
  const grant = next.isOnNode ? grantedOnNode : granted
  const effects = setDifference(Object.keys(next.readers), Object.keys(old.readers)).map((name) =>
    grant(name, `${name} can read the directory on ${next.servers}.`),
  )

  // No deployment reaches a guest that leaves the lab or gets "os: other".
  const remaining = Object.values(after.hosts).filter(isManagedHost)
  const abandoned = old.hosts.filter(
    ({ name, guest }) =>
      guest !== null &&
      !remaining.some((host) => host.guest?.vmid === guest.vmid) &&
      !Object.hasOwn(after.guestsToDestroy ?? {}, name),
  )
  const changed = setDifference(old.hosts, abandoned)
  for (const name of setDifference(Object.keys(old.readers), Object.keys(next.readers))) {
    if (changed.length > 0)
      effects.push(revoked(name, `${name} can no longer read the directory on ${joinNames(changed)}.`))
    if (abandoned.length > 0)
      effects.push(kept(name, `${name} can still read the directory on ${joinNames(abandoned)}.`))
  }

  for (const [name, secret] of Object.entries(next.readers)) {
    if (!Object.hasOwn(old.readers, name) || old.readers[name] === secret) continue
    effects.push(grant(name, `${name} reads the directory on ${next.servers} with the password ${secret} instead.`))
  }
  return effects
}

function readDirectory(lab: Lab) {
  const { hosts = [], readers = {} } = serviceDefinition<SlapdService>(lab, 'slapd') ?? {}
  const servers = selectHostsInOrder(lab, hosts)
  const isOnNode = servers.some(({ kind }) => kind === 'node')
  return { readers, isOnNode, hosts: servers, servers: joinNames(servers) }
}

function joinNames(hosts: readonly Host[]): string {
  return hosts.map(({ name }) => name).join(', ')
}

/** For `Renderer.revokedAccess`. */
export function listRevokedReaders(before?: SlapdSettings, after?: SlapdSettings): readonly string[] {
  if (before === undefined) return []
  const clauses = before.readers.flatMap(({ name, secret }) => {
    const next = after?.readers.find((reader) => reader.name === name)
    if (next?.secret === secret) return []
    return [`${name} can still read the directory${next === undefined ? '' : ` with the password ${secret}`}`]
  })
  return after === undefined ? ['the people in the directory can still log in', ...clauses] : clauses
}
