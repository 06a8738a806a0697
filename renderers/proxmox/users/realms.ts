/** Renders and validates the realms in domains.cfg, and the jobs that synchronise LDAP realms. */
import { createPveSection, encodePveText, type PveConfigSection } from '../config-format.ts'
import type { PveRealmDefinition } from '../definition.ts'
import type { ProxmoxService } from '../schema.ts'
import { selectServiceHosts, serviceDefinition, setDifference, type Lab } from '../../renderer.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { isPublicAddress } from '../../shared/network/subnet.ts'
import { listIpsInNetwork } from '../../shared/network/attachments.ts'

export function renderRealmSection(lab: Lab, name: string, realm: PveRealmDefinition): PveConfigSection {
  const { openid, servers = [], mode = 'ldaps', verify = true } = realm
  const comment = realm.comment === undefined ? null : encodePveText(realm.comment)
  if (openid === undefined) {
    return createPveSection('ldap', name, {
      comment,
      base_dn: realm.baseDn ?? '',
      server1: servers[0] ?? '',
      user_attr: realm.userAttribute ?? '',
      bind_dn: realm.bindDn,
      capath: trustsOwnLdapServers(lab, realm) ? `/etc/pve/${realmCertificateFile(name)}` : undefined,
      default: realm.default,
      filter: realm.filter,
      group_dn: realm.groupDn,
      mode,
      port: realm.port,
      server2: servers[1],
      verify,
    })
  }
  const section = createPveSection('openid', name, {
    comment,
    'client-id': openid.clientId,
    'issuer-url': openid.issuerUrl,
    'acr-values': openid.acrValues?.join(','),
    audiences: openid.audiences?.join(','),
    autocreate: openid.autocreate,
    default: realm.default,
    'groups-autocreate': openid.groupsAutocreate,
    'groups-claim': openid.groupsClaim,
    'groups-overwrite': openid.groupsOverwrite,
    prompt: openid.prompt,
    'query-userinfo': openid.queryUserinfo,
    scopes: openid.scopes?.join(' '),
    'username-claim': openid.usernameClaim,
  })
  return openid.clientSecret === false
    ? section
    : { ...section, secrets: { 'client-key': `proxmox.${name}.client-secret` } }
}

/**
 * Whether the realm verifies its servers against the certificate of the lab's slapd, instead of the nodes' certificate
 * authorities. That also works for a certificate that an authority has issued, because IO::Socket::SSL accepts a
 * partial chain.
 */
export function trustsOwnLdapServers(lab: Lab, { servers = [], verify = true }: PveRealmDefinition): boolean {
  const ownServers = listOwnLdapServers(lab)
  return verify && servers.length > 0 && servers.every((server) => ownServers.includes(server))
}

/** Relative to /etc/pve. */
export function realmCertificateFile(name: string): string {
  return `priv/realm/${name}.crt`
}

/** Returns the names and addresses of the lab's slapd servers. */
function listOwnLdapServers(lab: Lab): readonly string[] {
  const slapd = serviceDefinition<{ readonly hosts: readonly string[]; readonly network: string }>(lab, 'slapd')
  if (slapd === null) return []
  return selectServiceHosts(lab, slapd.hosts).flatMap((host) => {
    const ips = listIpsInNetwork(host, slapd.network)
    return [host.name, `${host.name}.${lab.domain}`, ...ips]
  })
}

function realmSyncJobId(name: string, { sync }: PveRealmDefinition): string {
  return sync?.job ?? `quorate-sync-${name}`
}

/**
 * A job falls back to its realm's default sync options, which may remove users. So the lab's own jobs set every option.
 * A job that was created elsewhere keeps the options that the lab does not set.
 */
export function renderRealmSyncJobs({ realms = {} }: ProxmoxService): readonly PveConfigSection[] {
  return Object.entries(realms).flatMap(([name, realm]) => {
    const { sync } = realm
    if (sync === undefined) return []
    const isOwn = sync.job === undefined
    return createPveSection('realm-sync', realmSyncJobId(name, realm), {
      schedule: sync.schedule ?? 'hourly',
      'enable-new': sync.enableNew ?? (isOwn ? 1 : null),
      enabled: sync.enabled ?? (isOwn ? 1 : null),
      realm: name,
      'remove-vanished': sync.removeVanished?.join(';') ?? (isOwn ? 'none' : null),
      scope: sync.scope ?? 'both',
    })
  })
}

/** Returns the realm whose sync or logins set the members of this group. Such groups are called NAME-REALM. */
export function findRealmMaintainingGroup({ realms = {} }: ProxmoxService, group: string): string | undefined {
  return Object.entries(realms).find(
    ([name, { sync, openid }]) =>
      group.endsWith(`-${name}`) && (sync === undefined ? openid?.groupsClaim !== undefined : sync.scope !== 'users'),
  )?.[0]
}

export const builtinRealms = ['pve', 'pam']

export function checkRealmLogins(report: Reporter, { realms = {} }: ProxmoxService): void {
  for (const [name, { mode, bindDn, servers = [] }] of Object.entries(realms)) {
    if (builtinRealms.includes(name)) {
      const message = `the realm "${name}" is built into Proxmox VE and cannot be redefined, because root@pam must always be able to log in`
      report.at(name).keyError('own-realm', message, 'choose another name')
    } else if (mode === 'ldap' && bindDn !== undefined) {
      const message = `the passwords of ${bindDn} and of all users who log in through "${name}" are sent unencrypted`
      const severity = servers.some(isPublicAddress) ? 'acceptableError' : 'warning'
      report.at(name, 'mode')[severity]('password-in-clear', message, 'use ldaps, or ldap+starttls')
    }
  }
  const [first, ...others] = Object.keys(realms).filter((name) => realms[name]?.default === true)
  for (const name of others) {
    const message = `both "${first}" and "${name}" are set as the default realm`
    report.at(name, 'default').error('two-default-realms', message, 'set "default" on only one of them')
  }
}

const requiredLdapKeys = ['servers', 'baseDn', 'userAttribute'] as const
const openidKeys = ['openid', 'comment', 'default']

export function checkRealmKeysAndSync(report: Reporter, service: ProxmoxService): void {
  for (const [name, realm] of Object.entries(service.realms ?? {})) checkKeys(report.at('realms', name), name, realm)
  checkJobIds(report.at('realms'), service)
  checkMembers(report.at('groups'), service)
  checkProviderGroups(report.at('access'), service)
}

function checkKeys(report: Reporter, name: string, realm: PveRealmDefinition): void {
  if (realm.openid === undefined) {
    const missing = requiredLdapKeys.filter((key) => realm[key] === undefined).map((key) => `"${key}"`)
    if (missing.length === 0) return
    const help = `add ${missing.join(', ')} for LDAP, or "openid" for an OpenID Connect provider`
    return report.keyError('realm-incomplete', `the realm "${name}" has no ${missing[0]}`, help)
  }
  for (const key of setDifference(Object.keys(realm), openidKeys)) {
    const message = `"${key}" applies only to LDAP realms, but "${name}" is an OpenID realm`
    report.at(key).keyError('ldap-key-in-openid-realm', message, `remove "${key}"`)
  }
}

function checkJobIds(report: Reporter, { realms = {} }: ProxmoxService): void {
  const taken = new Set(['quorate-daily', 'quorate-weekly'])
  for (const [name, realm] of Object.entries(realms)) {
    if (realm.sync === undefined) continue
    const id = realmSyncJobId(name, realm)
    const message = `another job of the lab already has the ID "${id}"`
    if (taken.has(id)) report.at(name, 'sync').error('sync-job-taken', message, 'set another ID in "job"')
    taken.add(id)
  }
}

/** Proxmox VE would undo these memberships, which would then be reported as drift. */
function checkMembers(report: Reporter, service: ProxmoxService): void {
  const { groups = {}, realms = {} } = service
  for (const [group, { members = [] }] of Object.entries(groups)) {
    const item = report.at(group, 'members')
    const realm = findRealmMaintainingGroup(service, group)
    const member = members.find((user) => realms[user.split('@').at(-1) ?? '']?.openid?.groupsOverwrite === true)
    if (members.length > 0 && realm !== undefined && realms[realm]?.sync !== undefined) {
      const message = `each sync of the realm "${realm}" replaces the members of "${group}"`
      item.warning('members-overwritten', message, 'remove "members", and manage them in the directory')
    } else if (member !== undefined) {
      const message = `each login replaces the groups of ${member}, because its realm sets "groupsOverwrite"`
      item.warning('members-overwritten', message, 'manage this membership at the provider')
    }
  }
}

function checkProviderGroups(report: Reporter, { access = [], groups = {}, realms = {} }: ProxmoxService): void {
  for (const [index, entry] of access.entries())
    for (const [position, group] of (entry.groups ?? []).entries()) {
      const [name, realm] = Object.entries(realms).findLast(([id]) => group.endsWith(`-${id}`)) ?? []
      if (realm?.openid === undefined || Object.hasOwn(groups, group)) continue
      if (realm.openid.groupsClaim !== undefined && realm.openid.groupsAutocreate === true) continue
      const message = `logins through "${name}" do not create "${group}"`
      const help = `set "groupsClaim" in the realm, and either set "groupsAutocreate: true" or add "${group}" under "groups"`
      report.at(index, 'groups', position).warning('provider-group-missing', message, help)
    }
}

/** Finds realms that cannot connect to the lab's own LDAP servers, which accept only LDAPS. */
export function checkOwnLdapServers(report: Reporter, { realms = {} }: ProxmoxService, lab: Lab): void {
  const ownServers = listOwnLdapServers(lab)
  for (const [name, { servers = [], mode = 'ldaps', port = 636 }] of Object.entries(realms)) {
    const server = servers.find((each) => ownServers.includes(each))
    if (server === undefined || (mode === 'ldaps' && port === 636)) continue
    const key = mode === 'ldaps' ? 'port' : 'mode'
    const message = `logins to "${name}" would fail, because slapd on ${server} accepts only LDAPS on port 636`
    report.at(name, key).acceptableError('realm-needs-ldaps', message, 'remove "mode" and "port"')
  }
}
