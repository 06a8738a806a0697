/** Imports the realms and their sync jobs. */
import type { PveRealmDefinition } from '../definition.ts'
import { parsePveSections, type PveSection } from '../../shared/formats/parse-pve-sections.ts'
import { decodePveText, encodePveText } from '../config-format.ts'
import { builtinRealms } from '../users/realms.ts'
import type { ProxmoxService } from '../schema.ts'
import { sectionEntry, omitEmptyTexts, type ImportableEntry, type PveConfigFile } from './importable-entry.ts'

/** Skips the built-in realms "pam" and "pve", which always exist. */
export function importPveRealms({ path, text }: PveConfigFile): readonly ImportableEntry[] {
  const sections = parsePveSections(text).filter(({ type }) => !builtinRealms.includes(type))
  return sections.map((section) => {
    const entry = sectionEntry(path, 'realm', section, (service) => {
      const realm = toRealmDefinition(section)
      if (realm === null) return `the lab has no realms of the type "${section.type}"`
      return { ...service, realms: { ...service.realms, [section.id]: realm } }
    })
    return { ...entry, optionalKeys: ['comment', 'filter', 'groupDn', 'groupsClaim', 'prompt'] }
  })
}

/** Passwords are not imported, so the bind DN is omitted and stays unchanged on the nodes. */
function toRealmDefinition(section: PveSection): PveRealmDefinition | null {
  const { type, value, isSet } = section
  if (type === 'openid') return toOpenidRealm(section)
  if (type !== 'ldap') return null
  return {
    servers: [value('server1'), value('server2')].filter((server) => server !== ''),
    baseDn: value('base_dn'),
    userAttribute: value('user_attr'),
    mode: value('mode') as NonNullable<PveRealmDefinition['mode']>,
    ...(!isSet('verify') && { verify: false }),
    ...(isSet('default') && { default: true }),
    ...(value('port') !== '' && { port: Number(value('port')) }),
    ...omitEmptyTexts({ comment: readComment(section), filter: value('filter'), groupDn: value('group_dn') }),
  }
}

/** The client secret is not imported, so it stays unchanged on the nodes. */
function toOpenidRealm(section: PveSection): PveRealmDefinition {
  const { value, isSet } = section
  // A list with other separators is left unmanaged, because a deployment would rewrite it.
  const list = (key: string, separator: string) => {
    const items = value(key).split(separator)
    return items.every((item) => /^[\w.:/@+=-]+$/.test(item)) ? items : ''
  }
  const options = omitEmptyTexts({
    usernameClaim: value('username-claim'),
    autocreate: readFlag(section, 'autocreate'),
    scopes: list('scopes', ' '),
    groupsClaim: value('groups-claim'),
    groupsAutocreate: readFlag(section, 'groups-autocreate'),
    groupsOverwrite: readFlag(section, 'groups-overwrite'),
    queryUserinfo: readFlag(section, 'query-userinfo'),
    prompt: value('prompt'),
    acrValues: list('acr-values', ','),
    audiences: list('audiences', ','),
  })
  return {
    openid: { issuerUrl: value('issuer-url'), clientId: value('client-id'), clientSecret: false, ...options },
    ...omitEmptyTexts({ comment: readComment(section) }),
    ...(isSet('default') ? { default: true } : {}),
  }
}

/** The lab has one job per realm, so further jobs of a realm stay unmanaged. */
export function importPveRealmSyncJobs({ path, text }: PveConfigFile): readonly ImportableEntry[] {
  const jobs = parsePveSections(text).filter(({ type }) => type === 'realm-sync')
  return jobs.map((job) => sectionEntry(path, 'sync job', job, (service) => addSyncJob(service, job)))
}

function addSyncJob(service: ProxmoxService, job: PveSection): ProxmoxService | string {
  const name = job.value('realm')
  const realm = service.realms?.[name]
  if (realm === undefined) return `the realm "${name}" is not in the lab`
  if (realm.sync !== undefined) return `the lab has only one job for the realm "${name}"`
  const vanished = job.value('remove-vanished')
  const options = omitEmptyTexts({
    schedule: job.value('schedule'),
    scope: job.value('scope'),
    enableNew: readFlag(job, 'enable-new'),
    enabled: readFlag(job, 'enabled'),
    removeVanished: vanished === '' || vanished === 'none' ? '' : vanished.split(';'),
  })
  return { ...service, realms: { ...service.realms, [name]: { ...realm, sync: { job: job.id, ...options } } } }
}

/** Returns an empty string for a comment that the lab cannot hold, or that a deployment would rewrite. */
function readComment({ value }: PveSection): string {
  const text = decodePveText(value('comment')).trim()
  return /^[^\p{C}\p{Zl}\p{Zp}]{1,500}$/u.test(text) && encodePveText(text) === value('comment') ? text : ''
}

/** Returns an empty string if the section does not have the flag. */
function readFlag({ value, isSet }: PveSection, key: string): boolean | '' {
  return isSet(key) || (value(key) === '' ? '' : false)
}
