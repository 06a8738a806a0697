import { serviceOf, type Lab, type PerHost } from '../renderer.ts'
import { backupJobs } from './ha/backups.ts'
import type { Access, Datacenter, Realm, Storage } from './definition.ts'
import { guestSettings, type GuestSettings } from './guests/guests.ts'
import { guestsOf } from './guests/guests-of.ts'
import { haSettings, type HaSettings } from './ha/ha.ts'
import { proxmoxNodes } from './nodes.ts'
import { flag, section, type Section } from './section.ts'
import { storageSection } from './storage.ts'
import type { ProxmoxService } from './schema.ts'
import { survivors, withSurvivors } from './ha/survivors.ts'
import { promisesOf, type Promises } from './watch.ts'

/** What the nodes share, as it stands in the files; the same on each of them. */
export type ProxmoxSettings = {
  /** "key: value". */
  readonly datacenter: readonly string[]
  readonly storage: readonly Section[]
  readonly realms: readonly Section[]
  /** Realms whose server is asked with a password. */
  readonly passwords: readonly string[]
  /** Storages that are opened with one. */
  readonly locked: readonly string[]
  readonly backups: readonly Section[]
  /** Groups, pools, roles and who has them, between colons. */
  readonly users: readonly string[]
  readonly ha: HaSettings | null
  readonly guests: readonly GuestSettings[]
  /** Storages whose backups are encrypted. Absent where there is none. */
  readonly encrypted?: readonly string[]
  /** CIFS shares that are mounted with a password. Absent if there is none. */
  readonly credentials?: readonly string[]
  /** Storages that the lab refers to and does not write. Absent if there is none. */
  readonly existing?: readonly string[]
  /** A guest's own file asks for HA. */
  readonly survivors?: true
  readonly promises?: Promises
}

export function settings(lab: Lab): PerHost<ProxmoxSettings> {
  const service = serviceOf<ProxmoxService>(lab, 'proxmox')
  if (service === null) return {}
  const { ha } = withSurvivors(lab, service)
  const realms = Object.entries(service.realms ?? {})
  const promises = promisesOf(lab, service)
  const storages = Object.entries(service.storage ?? {})
  const ids = (has: (storage: Storage) => boolean) => storages.flatMap(([id, storage]) => (has(storage) ? [id] : []))
  const encrypted = ids(({ pbs }) => pbs?.encrypted === true)
  const credentials = ids(({ cifs }) => cifs?.username !== undefined)
  const existing = ids((storage) => storage.existing !== undefined)
  const mine: ProxmoxSettings = {
    datacenter: service.datacenter === undefined ? [] : datacenterLines(lab, service.datacenter),
    storage: storages.flatMap(([id, storage]) => storageSection(lab, id, storage) ?? []),
    realms: realms.map(([name, realm]) => realmSection(name, realm)),
    passwords: realms.filter(([, { bindDn }]) => bindDn !== undefined).map(([name]) => name),
    locked: ids(({ pbs }) => pbs !== undefined),
    backups: backupJobs(lab, service),
    users: userLines(lab, service),
    ha: ha === undefined ? null : haSettings(lab, ha, service.version),
    guests: guestSettings(lab, service),
    ...(encrypted.length === 0 ? {} : { encrypted }),
    ...(credentials.length === 0 ? {} : { credentials }),
    ...(existing.length === 0 ? {} : { existing }),
    ...(survivors(lab).length === 0 ? {} : { survivors: true }),
    ...(promises === null ? {} : { promises }),
  }
  return Object.fromEntries(proxmoxNodes(lab).map(({ name }) => [name, mine]))
}

/** In the form in which pve-cluster writes them (DataCenterConfig.pm). */
function datacenterLines(lab: Lab, { migration, ...all }: Datacenter): readonly string[] {
  const subnet = migration === undefined ? undefined : lab.networks[migration.network]?.subnets[0]
  const values = {
    bwlimit: all.bandwidth === undefined ? undefined : `default=${all.bandwidth * 1024}`,
    console: all.console,
    email_from: all.emailFrom,
    ha: all.shutdown === undefined ? undefined : `shutdown_policy=${all.shutdown}`,
    keyboard: all.keyboard,
    language: all.language,
    mac_prefix: all.macPrefix,
    migration:
      subnet === undefined ? undefined : `${migration?.encrypted === false ? 'in' : ''}secure,network=${subnet}`,
  }
  return Object.entries(values).flatMap(([key, value]) => (value === undefined ? [] : [`${key}: ${value}`]))
}

function realmSection(name: string, realm: Realm): Section {
  const { servers, mode = 'ldaps', verify = true } = realm
  return section('ldap', name, {
    comment: realm.comment ?? null,
    base_dn: realm.baseDn,
    server1: servers[0] ?? '',
    user_attr: realm.userAttribute,
    bind_dn: realm.bindDn ?? null,
    default: flag(realm.default),
    filter: realm.filter ?? null,
    group_dn: realm.groupDn ?? null,
    mode,
    port: realm.port ?? null,
    server2: servers[1] ?? null,
    verify: flag(verify),
  })
}

/** As pve-access-control reads them (AccessControl.pm): what is named comes before what names it. */
function userLines(lab: Lab, { groups = {}, pools = {}, roles = {}, access = [] }: ProxmoxService): readonly string[] {
  return [
    ...Object.entries(groups).map(
      ([name, { members = [], comment = '' }]) => `group:${name}:${members.join(',')}:${comment}:`,
    ),
    ...Object.entries(pools).map(([name, { comment = '', guests = [], storage = [] }]) => {
      const ids = guestsOf(lab, guests).map(({ guest }) => guest.vmid)
      return `pool:${name}:${comment}:${ids.join(',')}:${storage.join(',')}:`
    }),
    ...Object.entries(roles).map(([name, privileges]) => `role:${name}:${privileges.toSorted().join(',')}:`),
    ...access.map(accessLine),
  ]
}

function accessLine({ path, groups = [], users = [], roles, propagate = true }: Access): string {
  const who = [...groups.map((name) => `@${name}`), ...users]
  return `acl:${propagate ? 1 : 0}:${path}:${who.join(',')}:${roles.join(',')}:`
}
