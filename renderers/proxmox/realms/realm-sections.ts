/** Renders the sections of domains.cfg, and the jobs that synchronise LDAP realms. */
import { booleanToPveFlag, createPveConfigSection, type PveConfigSection } from '../config-section.ts'
import type { PveRealmDefinition } from '../definition-types.ts'
import type { ProxmoxService } from '../schema.ts'
import { encodePveText } from '../users/field-encoding.ts'

export function renderRealmSection(name: string, realm: PveRealmDefinition): PveConfigSection {
  const { openid, servers = [], mode = 'ldaps', verify = true } = realm
  const comment = realm.comment === undefined ? null : encodePveText(realm.comment)
  if (openid === undefined) {
    return createPveConfigSection('ldap', name, {
      comment,
      base_dn: realm.baseDn ?? '',
      server1: servers[0] ?? '',
      user_attr: realm.userAttribute ?? '',
      bind_dn: realm.bindDn ?? null,
      default: booleanToPveFlag(realm.default),
      filter: realm.filter ?? null,
      group_dn: realm.groupDn ?? null,
      mode,
      port: realm.port ?? null,
      server2: servers[1] ?? null,
      verify: booleanToPveFlag(verify),
    })
  }
  const section = createPveConfigSection('openid', name, {
    comment,
    'client-id': openid.clientId,
    'issuer-url': openid.issuerUrl,
    'acr-values': openid.acrValues?.join(',') ?? null,
    audiences: openid.audiences?.join(',') ?? null,
    autocreate: booleanToPveFlag(openid.autocreate),
    default: booleanToPveFlag(realm.default),
    'groups-autocreate': booleanToPveFlag(openid.groupsAutocreate),
    'groups-claim': openid.groupsClaim ?? null,
    'groups-overwrite': booleanToPveFlag(openid.groupsOverwrite),
    prompt: openid.prompt ?? null,
    'query-userinfo': booleanToPveFlag(openid.queryUserinfo),
    scopes: openid.scopes?.join(' ') ?? null,
    'username-claim': openid.usernameClaim ?? null,
  })
  return openid.clientSecret === false
    ? section
    : { ...section, secrets: { 'client-key': `proxmox.${name}.client-secret` } }
}

export function realmSyncJobId(name: string, { sync }: PveRealmDefinition): string {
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
    return createPveConfigSection('realm-sync', realmSyncJobId(name, realm), {
      schedule: sync.schedule ?? 'hourly',
      'enable-new': booleanToPveFlag(sync.enableNew) ?? (isOwn ? 1 : null),
      enabled: booleanToPveFlag(sync.enabled) ?? (isOwn ? 1 : null),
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
