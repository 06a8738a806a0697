/**
 * Renders the files in /etc/pve. Proxmox VE and its web interface also write most of them. Its daemons pick up changes
 * without a reload.
 */
import { noEffect, serviceLabPath, template, type ManagedFile, type EntryOwnership } from '../renderer.ts'
import { planGuestRestartForChanges } from './guests/guest-restart.ts'
import { guestConfigYamlLocations, type ManagedPveGuestConfig } from './guests/guest-settings.ts'
import lines from './lines.njk'
import type { PveConfigSection } from './config-section.ts'
import { addClientSecrets } from './realms/realm-files.ts'
import sections from './sections.njk'
import type { ProxmoxSettings } from './settings.ts'
import { renderPveTokenFiles } from './users/token-files.ts'
import { pveUserRecords } from '../shared/formats/pve-user-records.ts'
import { listRemovedKeyPrefixes } from '../shared/guests/keys.ts'
import { isRestartOptional } from '../shared/guests/restarts.ts'

/** Renders the datacenter options, realms, backup jobs, storage, permissions and the secrets that they need. */
export function renderClusterWidePveFiles(settings: ProxmoxSettings): readonly ManagedFile[] {
  const { datacenter, storage, realms, passwords, locked, encrypted = [], credentials = [] } = settings
  return [
    ...lineFile('datacenter.cfg', { by: 'keys' }, datacenter, ['datacenter']),
    ...sectionFile('domains.cfg', realms, ['realms']).flatMap((file) => addClientSecrets(file, realms)),
    ...jobsFile(settings),
    ...passwords.map((realm) => secretFile(`realm/${realm}.pw`, `${realm}.password`, ['realms', realm])),
    // Encrypted backups need their key for as long as they are kept.
    ...encrypted.map((id): ManagedFile => ({
      ...secretFile(`storage/${id}.enc`, `storage.${id}.key`, ['storage', id]),
      stays: true,
    })),
    ...locked.map((id) => secretFile(`storage/${id}.pw`, `storage.${id}.password`, ['storage', id])),
    ...credentials.map((id) => secretFile(`storage/${id}.pw`, `storage.${id}.password`, ['storage', id], 'password=')),
    ...(settings.cephKeys ?? []).map(({ id, type, username }) =>
      type === 'rbd'
        ? secretFile(`ceph/${id}.keyring`, `storage.${id}.key`, ['storage', id], `[client.${username}]\n\tkey = `)
        : secretFile(`ceph/${id}.secret`, `storage.${id}.key`, ['storage', id]),
    ),
    ...sectionFile('storage.cfg', storage, ['storage']),
    ...renderPveTokenFiles(settings.tokens ?? []),
    ...userFile(settings),
  ]
}

function jobsFile({ backups, syncJobs = [] }: ProxmoxSettings): readonly ManagedFile[] {
  const from = [...(backups.length === 0 ? [] : ['backups']), ...(syncJobs.length === 0 ? [] : ['realms'])]
  return sectionFile('jobs.cfg', [...backups, ...syncJobs], from)
}

function userFile({ users, existingAccounts: keeps }: ProxmoxSettings): readonly ManagedFile[] {
  const hasAccounts = users.some((line) => /^(?:user|token):/.test(line))
  const from = [...(hasAccounts ? ['users'] : []), 'access', 'groups', 'pools', 'roles']
  return lineFile('user.cfg', keeps === undefined ? pveUserRecords : { ...pveUserRecords, keeps }, users, from)
}

export function renderPveHaConfigFiles({ ha }: ProxmoxSettings): readonly ManagedFile[] {
  if (ha === null) return []
  const placement =
    ha.version === 8
      ? sectionFile('ha/groups.cfg', ha.placement, ['ha'])
      : sectionFile('ha/rules.cfg', ha.placement, ['ha']).map((rules) => ({
          ...rules,
          own: replaceMigratedGroups(ha.placement),
        }))
  return [...placement, ...sectionFile('ha/resources.cfg', ha.resources, ['ha'])]
}

/**
 * Replaces migrated HA groups with quorate's own rules. Proxmox VE 9 converts each HA group of version 8 to a rule
 * "ha-group-NAME". If two rules place the same guest, both are ignored (pve-ha-manager 5.2.0, Groups.pm
 * migrate_groups_to_rules and Rules/NodeAffinity.pm).
 */
function replaceMigratedGroups(placement: readonly PveConfigSection[]): EntryOwnership {
  const nodeRules = placement.filter(({ type }) => type === 'node-affinity')
  return { by: 'sections', replaces: Object.fromEntries(nodeRules.map(({ id }) => [`ha-group-${id}`, 'resources'])) }
}

/**
 * Renders the keys that quorate manages in a guest's configuration file. They are written once the guest exists,
 * because only Proxmox VE creates that file.
 */
export function renderPveGuestConfigFile(guest: ManagedPveGuestConfig): ManagedFile {
  const isCreated = guest.made !== undefined
  const keys = guest.lines.map((line) => line.slice(0, line.indexOf(':'))).filter((key) => !isRestartOptional(key))
  return {
    ...pveFile(guest.path.replace('/etc/pve/', ''), ['guests']),
    from: guestConfigYamlLocations(guest),
    own: { by: 'keys', waits: true, ...(isCreated ? { goes: listRemovedKeyPrefixes(keys) } : {}) },
    text: template(lines, { lines: guest.lines }),
    onChange: isCreated ? planGuestRestartForChanges(guest, keys) : noEffect,
  }
}

function sectionFile(name: string, all: readonly PveConfigSection[], from: readonly string[]): readonly ManagedFile[] {
  if (all.length === 0) return []
  return [{ ...pveFile(name, from), own: { by: 'sections' }, text: template(sections, { sections: all }) }]
}

function lineFile(
  name: string,
  own: EntryOwnership,
  all: readonly string[],
  from: readonly string[],
): readonly ManagedFile[] {
  return all.length === 0 ? [] : [{ ...pveFile(name, from), own, text: template(lines, { lines: all }) }]
}

/**
 * The secret is written as a single raw line, because Proxmox VE reads only the first line (pve-access-control,
 * Auth/LDAP.pm; pve-storage, PBSPlugin.pm and CIFSPlugin.pm).
 */
function secretFile(name: string, secret: string, from: readonly string[], prefix = ''): ManagedFile {
  const value = { secret: `proxmox.${secret}`, kind: 'text', half: 'whole' } as const
  return {
    ...pveFile(`priv/${name}`, from),
    mode: '0600',
    text: [...(prefix === '' ? [] : [prefix]), ...template(lines, { lines: [value] })],
  }
}

function pveFile(name: string, from: readonly string[]): Omit<ManagedFile, 'text'> {
  const [top = '', ...rest] = from
  const labPaths = name.startsWith('priv/')
    ? [serviceLabPath('proxmox', top, ...rest)]
    : from.map((key) => serviceLabPath('proxmox', key))
  return {
    path: `/etc/pve/${name}`,
    mode: '0640',
    owner: 'root:www-data',
    store: 'pmxcfs',
    from: labPaths,
    onChange: noEffect,
    // The files stay if the whole service is removed, because users need them to log in, and guests need them to find
    // their disks at startup.
    stays: 'unless-taken-out',
  }
}
