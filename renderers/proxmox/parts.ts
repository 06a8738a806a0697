/**
 * Renders a node's parts and their files in /etc/pve. Proxmox VE and its web interface also write most of these files.
 * Its daemons pick up changes without a reload.
 */
import {
  noEffect,
  serviceLabPath,
  template,
  type ManagedFile,
  type EntryOwnership,
  type FileContent,
  type Part,
} from '../renderer.ts'
import { slapdCertificate } from '../shared/certificates.ts'
import { pveUserRecords } from '../shared/formats/pve-user-records.ts'
import { listRemovedKeyPrefixes } from '../shared/guests/keys.ts'
import { isRestartOptional } from '../shared/guests/changes.ts'
import { definePart } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { filterValues } from '../shared/collections.ts'
import { planGuestRestartForChanges, planLeaseRenewal } from './guests/guest-transition.ts'
import {
  guestConfigYamlLocations,
  guestHomeNode,
  guestConfigServicePartId,
  type ManagedPveGuestConfig,
} from './guests/guest-settings.ts'
import lines from './lines.njk'
import type { PveConfigSection } from './config-format.ts'
import sections from './sections.njk'
import type { ProxmoxSettings } from './settings.ts'
import type { PveTokenSecret } from './users/accounts.ts'
import { realmCertificateFile } from './users/realms.ts'
import { haWatchdogRisk } from './ha/watchdog.ts'
import { renderHealthCheckAndRescueUnits } from './health-and-rescue.ts'
import { renderWebCertificatePart } from './web-certificate/certificate.ts'

export function renderProxmoxParts(host: string, settings: ProxmoxSettings): readonly Part[] {
  const { guests, survivors, promises, certificates = [] } = settings
  const parts: Part[] = []
  const add = (id: string, reach: Part['reach'], files: readonly ManagedFile[], more: Partial<Part> = {}) => {
    if (files.length === 0) return
    parts.push(definePart({ id, layer: layers.applications, reach, files, onRemove: noEffect, ...more }))
  }
  add('proxmox', 'cluster', renderClusterWidePveFiles(settings))
  // Each guest with `create` is deployed in its own step on its home node, so that changing the guest affects no other
  // guest or node.
  for (const guest of guests)
    if (guest.made !== undefined && guestHomeNode(guest) === host)
      add(guestConfigServicePartId(guest), 'host', [renderPveGuestConfigFile(guest)], describeDhcpClient(guest))
  add('proxmox.guests', 'cluster', guests.filter(({ made }) => made === undefined).map(renderPveGuestConfigFile))
  add('proxmox.ha', 'cluster', renderPveHaConfigFiles(settings), survivors && { risk: haWatchdogRisk })
  if (promises !== undefined) parts.push(...renderHealthCheckAndRescueUnits(host, promises))
  for (const use of certificates) if (use.host === host) parts.push(renderWebCertificatePart(use.certificate))
  return parts
}

function describeDhcpClient(guest: ManagedPveGuestConfig): Pick<Part, 'dhcpClient'> {
  return guest.dhcp === undefined ? {} : { dhcpClient: { nics: guest.dhcp, renewal: planLeaseRenewal(guest) } }
}

/** Renders the datacenter options, realms, backup jobs, storage, permissions and the secrets that they need. */
function renderClusterWidePveFiles(settings: ProxmoxSettings): readonly ManagedFile[] {
  const { datacenter, storage, realms, passwords, slapdRealms = [], backups, syncJobs = [], tokens = [] } = settings
  const jobKeys = Object.keys(filterValues({ backups, realms: syncJobs }, (jobs) => jobs.length > 0))
  return [
    ...lineFile('datacenter.cfg', { by: 'keys' }, datacenter, ['datacenter']),
    ...sectionFile('domains.cfg', realms, ['realms']).flatMap((file) => addClientSecrets(file, realms)),
    ...sectionFile('jobs.cfg', [...backups, ...syncJobs], jobKeys),
    ...passwords.map((realm) => secretFile(`priv/realm/${realm}.pw`, `${realm}.password`, ['realms', realm])),
    ...slapdRealms.map(renderRealmCertificate),
    ...storageSecretFiles(settings),
    ...sectionFile('storage.cfg', storage, ['storage']),
    ...renderPveTokenFiles(tokens),
    ...userFile(settings),
  ]
}

/** Adds the client secrets of OpenID realms to domains.cfg, where Proxmox VE keeps them. */
function addClientSecrets(file: ManagedFile, realms: readonly PveConfigSection[]): readonly ManagedFile[] {
  if (realms.every(({ secrets }) => secrets === undefined)) return [file]
  const text: FileContent[number][] = []
  for (const { type, id, properties, secrets = {} } of realms) {
    text.push(...template(lines, { lines: [`${type}: ${id}`] }))
    for (const property of properties) text.push('\t', ...template(lines, { lines: [property] }))
    for (const [key, secret] of Object.entries(secrets))
      text.push(`\t${key} `, { secret, kind: 'text', half: 'whole' }, '\n')
    text.push('\n')
  }
  // Lets `drift` notice a changed client secret without the lab's secrets.
  const deployedCopy = '/etc/pve/priv/quorate-domains.cfg'
  const { own: _, ...whole } = file
  return [
    { ...file, text, own: { by: 'sections', deployedCopy } },
    { ...whole, text, path: deployedCopy, mode: '0600' },
  ]
}

function renderRealmCertificate(realm: string): ManagedFile {
  const from = [serviceLabPath('proxmox', 'realms', realm)]
  return { ...pveFile(realmCertificateFile(realm), []), from, mode: '0600', text: [slapdCertificate('public'), '\n'] }
}

function storageSecretFiles(settings: ProxmoxSettings): readonly ManagedFile[] {
  const { locked, encrypted = [], credentials = [], cephKeys = [] } = settings
  const file = (id: string, name: string, secret: string, prefix?: string) =>
    secretFile(name, `storage.${id}.${secret}`, ['storage', id], prefix)
  return [
    // Encrypted backups need their key for as long as they are kept.
    ...encrypted.map((id): ManagedFile => ({ ...file(id, `priv/storage/${id}.enc`, 'key'), stays: true })),
    ...locked.map((id) => file(id, `priv/storage/${id}.pw`, 'password')),
    ...credentials.map((id) => file(id, `priv/storage/${id}.pw`, 'password', 'password=')),
    ...cephKeys.map(({ id, type, username }) =>
      type === 'rbd'
        ? file(id, `priv/ceph/${id}.keyring`, 'key', `[client.${username}]\n\tkey = `)
        : file(id, `priv/ceph/${id}.secret`, 'key'),
    ),
  ]
}

/** No API call sets a token's value, but pmxcfs only looks for its line in token.cfg (pve-cluster 9.1.6, server.c). */
function renderPveTokenFiles(tokens: readonly PveTokenSecret[]): readonly ManagedFile[] {
  if (tokens.length === 0) return []
  const text: FileContent[number][] = []
  for (const { id, secret } of tokens)
    text.push(`${id} `, { secret, kind: 'text', half: 'whole', format: 'uuid' }, '\n')
  // Lets `drift` notice a regenerated token without the lab's secrets.
  const copy: ManagedFile = { ...pveFile('priv/quorate-tokens.cfg', ['users']), mode: '0600', text }
  return [copy, { ...copy, path: '/etc/pve/priv/token.cfg', own: { by: 'tokens', deployedCopy: copy.path } }]
}

function userFile({ users, existingAccounts: keeps }: ProxmoxSettings): readonly ManagedFile[] {
  const hasAccounts = users.some((line) => /^(?:user|token):/.test(line))
  const from = [...(hasAccounts ? ['users'] : []), 'access', 'groups', 'pools', 'roles']
  return lineFile('user.cfg', keeps === undefined ? pveUserRecords : { ...pveUserRecords, keeps }, users, from)
}

function renderPveHaConfigFiles({ ha }: ProxmoxSettings): readonly ManagedFile[] {
  if (ha === null) return []
  const resources = sectionFile('ha/resources.cfg', ha.resources, ['ha'])
  if (ha.version === 8) return [...sectionFile('ha/groups.cfg', ha.placement, ['ha']), ...resources]
  const own = replaceMigratedGroups(ha.placement)
  return [...sectionFile('ha/rules.cfg', ha.placement, ['ha']).map((rules) => ({ ...rules, own })), ...resources]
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
function renderPveGuestConfigFile(guest: ManagedPveGuestConfig): ManagedFile {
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

function lineFile(name: string, own: EntryOwnership, all: readonly string[], from: readonly string[]): ManagedFile[] {
  return all.length === 0 ? [] : [{ ...pveFile(name, from), own, text: template(lines, { lines: all }) }]
}

/**
 * The secret is written as a single raw line, because Proxmox VE reads only the first line (pve-access-control,
 * Auth/LDAP.pm; pve-storage, PBSPlugin.pm and CIFSPlugin.pm).
 */
function secretFile(name: string, secret: string, labPath: readonly string[], prefix?: string): ManagedFile {
  const line = template(lines, { lines: [{ secret: `proxmox.${secret}`, kind: 'text', half: 'whole' }] })
  const text = prefix === undefined ? line : [prefix, ...line]
  return { ...pveFile(name, []), from: [serviceLabPath('proxmox', ...labPath)], mode: '0600', text }
}

function pveFile(name: string, from: readonly string[]): Omit<ManagedFile, 'text'> {
  return {
    path: `/etc/pve/${name}`,
    mode: '0640',
    owner: 'root:www-data',
    store: 'pmxcfs',
    from: from.map((key) => serviceLabPath('proxmox', key)),
    onChange: noEffect,
    // The files stay if the whole service is removed, because guests need them to find their disks at startup. Those
    // that grant access are an exception, see `isPveAccessFile`.
    stays: 'unless-taken-out',
  }
}
