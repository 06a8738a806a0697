/** The files below /etc/pve. Proxmox VE and its web interface write most of them too; its daemons see a change by themselves. */
import { quiet, servicePlace, template, type File, type Own } from '../renderer.ts'
import { restartFor } from './guests/guest-restart.ts'
import { placesOf, type GuestSettings } from './guests/guests.ts'
import lines from './lines.njk'
import type { Section } from './section.ts'
import sections from './sections.njk'
import type { ProxmoxSettings } from './settings.ts'

/** Records of user.cfg (pve-access-control, AccessControl.pm), in the order in which they may name each other. */
const userRecords: Own = {
  by: 'records',
  kinds: {
    user: { name: 1, lists: [] },
    token: { name: 1, lists: [] },
    group: { name: 1, lists: [2] },
    pool: { name: 1, lists: [3, 4] },
    role: { name: 1, lists: [] },
    acl: { name: 2, lists: [3, 4], pairs: true },
  },
}

/** Who may do what, and where guests and their disks are. */
export function sharedFiles(settings: ProxmoxSettings): readonly File[] {
  const { datacenter, storage, realms, passwords, locked, encrypted = [], credentials = [], backups, users } = settings
  return [
    ...lineFile('datacenter.cfg', { by: 'keys' }, datacenter, ['datacenter']),
    ...sectionFile('domains.cfg', realms, ['realms']),
    ...sectionFile('jobs.cfg', backups, ['backups']),
    ...passwords.map((realm) => secretFile(`realm/${realm}.pw`, `${realm}.password`, ['realms', realm])),
    // Backups that were made with a key need it for as long as they are kept.
    ...encrypted.map((id): File => ({
      ...secretFile(`storage/${id}.enc`, `storage.${id}.key`, ['storage', id]),
      stays: true,
    })),
    ...locked.map((id) => secretFile(`storage/${id}.pw`, `storage.${id}.password`, ['storage', id])),
    ...credentials.map((id) => secretFile(`storage/${id}.pw`, `storage.${id}.password`, ['storage', id], 'password=')),
    ...sectionFile('storage.cfg', storage, ['storage']),
    ...lineFile('user.cfg', userRecords, users, ['access', 'groups', 'pools', 'roles']),
  ]
}

export function haFiles({ ha }: ProxmoxSettings): readonly File[] {
  if (ha === null) return []
  const placement =
    ha.version === 8
      ? sectionFile('ha/groups.cfg', ha.placement, ['ha'])
      : sectionFile('ha/rules.cfg', ha.placement, ['ha']).map((rules) => ({
          ...rules,
          own: insteadOfGroups(ha.placement),
        }))
  return [...placement, ...sectionFile('ha/resources.cfg', ha.resources, ['ha'])]
}

/**
 * Version 9 makes a rule "ha-group-NAME" of each group of version 8, and uses none of two rules that place the same guest: read in pve-ha-manager
 * 5.2.0, Groups.pm migrate_groups_to_rules and Rules/NodeAffinity.pm.
 */
function insteadOfGroups(placement: readonly Section[]): Own {
  return { by: 'sections', replaces: Object.fromEntries(placement.map(({ id }) => [`ha-group-${id}`, 'resources'])) }
}

/** Made by nobody but Proxmox VE: what we set waits for the guest. */
export function guestFile(guest: GuestSettings): File {
  const isMade = guest.made !== undefined
  // Which backups have a disk in them is nothing that it runs with.
  const keys = guest.lines.map((line) => line.slice(0, line.indexOf(':'))).filter((key) => !key.startsWith('mount/'))
  return {
    ...file(guest.path.replace('/etc/pve/', ''), ['guests']),
    from: placesOf(guest),
    // A network that the guest leaves takes its card along, a tag its mark, and copies go where nobody wants them any more.
    own: { by: 'keys', waits: true, ...(isMade ? { goes: ['card/', 'copies', 'tags'] } : {}) },
    text: template(lines, { lines: guest.lines }),
    onChange: isMade ? restartFor(guest, keys) : quiet,
  }
}

function sectionFile(name: string, all: readonly Section[], from: readonly string[]): readonly File[] {
  if (all.length === 0) return []
  return [{ ...file(name, from), own: { by: 'sections' }, text: template(sections, { sections: all }) }]
}

function lineFile(name: string, own: Own, all: readonly string[], from: readonly string[]): readonly File[] {
  return all.length === 0 ? [] : [{ ...file(name, from), own, text: template(lines, { lines: all }) }]
}

/** A single raw line, of which the first is read (pve-access-control, Auth/LDAP.pm; pve-storage, PBSPlugin.pm and CIFSPlugin.pm). */
function secretFile(name: string, secret: string, from: readonly string[], prefix = ''): File {
  const value = { secret: `proxmox.${secret}`, kind: 'text', half: 'whole' } as const
  return {
    ...file(`priv/${name}`, from),
    mode: '0600',
    text: [...(prefix === '' ? [] : [prefix]), ...template(lines, { lines: [value] })],
  }
}

function file(name: string, from: readonly string[]): Omit<File, 'text'> {
  const [top = '', ...rest] = from
  const places = name.startsWith('priv/')
    ? [servicePlace('proxmox', top, ...rest)]
    : from.map((key) => servicePlace('proxmox', key))
  return {
    path: `/etc/pve/${name}`,
    mode: '0640',
    owner: 'root:www-data',
    store: 'pmxcfs',
    from: places,
    onChange: quiet,
    // By them people log in, and guests find their disks when they are started.
    stays: 'unless-taken-out',
  }
}
