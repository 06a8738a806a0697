/** Validates the settings of OpenID realms and realm syncs. */
import { errorFinding, keyErrorFinding, serviceLabPath, warningFinding, type Finding } from '../../renderer.ts'
import type { PveRealmDefinition } from '../definition-types.ts'
import type { ProxmoxService } from '../schema.ts'
import { findRealmMaintainingGroup, realmSyncJobId } from './realm-sections.ts'

const requiredLdapKeys = ['servers', 'baseDn', 'userAttribute'] as const
const openidKeys = ['openid', 'comment', 'default']

const realmPath = (...path: readonly string[]) => serviceLabPath('proxmox', 'realms', ...path)

export function validatePveRealms(service: ProxmoxService): readonly Finding[] {
  return [
    ...Object.entries(service.realms ?? {}).flatMap(([name, realm]) => keyProblems(name, realm)),
    ...jobProblems(service),
    ...memberProblems(service),
    ...providerGroupProblems(service),
  ]
}

function keyProblems(name: string, realm: PveRealmDefinition): readonly Finding[] {
  if (realm.openid === undefined) {
    const missing = requiredLdapKeys.filter((key) => realm[key] === undefined).map((key) => `"${key}"`)
    if (missing.length === 0) return []
    const help = `add ${missing.join(', ')} for LDAP, or "openid" for an OpenID Connect provider`
    return [keyErrorFinding('realm-incomplete', realmPath(name), `the realm "${name}" has no ${missing[0]}`, help)]
  }
  return Object.keys(realm)
    .filter((key) => !openidKeys.includes(key))
    .map((key) => {
      const message = `"${key}" applies only to LDAP realms, but "${name}" is an OpenID realm`
      return keyErrorFinding('ldap-key-in-openid-realm', realmPath(name, key), message, `remove "${key}"`)
    })
}

function jobProblems({ realms = {} }: ProxmoxService): readonly Finding[] {
  const taken = new Set(['quorate-daily', 'quorate-weekly'])
  return Object.entries(realms).flatMap(([name, realm]) => {
    if (realm.sync === undefined) return []
    const id = realmSyncJobId(name, realm)
    const isTaken = taken.has(id)
    taken.add(id)
    const message = `another job of the lab already has the ID "${id}"`
    return isTaken ? [errorFinding('sync-job-taken', realmPath(name, 'sync'), message, 'set another ID in "job"')] : []
  })
}

/** Proxmox VE would undo these memberships, which would then be reported as drift. */
function memberProblems(service: ProxmoxService): readonly Finding[] {
  const { groups = {}, realms = {} } = service
  return Object.entries(groups).flatMap(([group, { members = [] }]) => {
    const at = serviceLabPath('proxmox', 'groups', group, 'members')
    const realm = findRealmMaintainingGroup(service, group)
    if (members.length > 0 && realm !== undefined && realms[realm]?.sync !== undefined) {
      const message = `each sync of the realm "${realm}" replaces the members of "${group}"`
      return [warningFinding('members-overwritten', at, message, 'remove "members", and manage them in the directory')]
    }
    const member = members.find((user) => realms[user.split('@').at(-1) ?? '']?.openid?.groupsOverwrite === true)
    if (member === undefined) return []
    const message = `each login replaces the groups of ${member}, because its realm sets "groupsOverwrite"`
    return [warningFinding('members-overwritten', at, message, 'manage this membership at the provider')]
  })
}

function providerGroupProblems({ access = [], groups = {}, realms = {} }: ProxmoxService): readonly Finding[] {
  return access.flatMap((entry, index) =>
    (entry.groups ?? []).flatMap((group, position) => {
      const [name, realm] = Object.entries(realms).findLast(([id]) => group.endsWith(`-${id}`)) ?? []
      if (realm?.openid === undefined || Object.hasOwn(groups, group)) return []
      if (realm.openid.groupsClaim !== undefined && realm.openid.groupsAutocreate === true) return []
      const at = serviceLabPath('proxmox', 'access', index, 'groups', position)
      const help = `set "groupsClaim" in the realm, and either set "groupsAutocreate: true" or add "${group}" under "groups"`
      return [warningFinding('provider-group-missing', at, `logins through "${name}" do not create "${group}"`, help)]
    }),
  )
}
