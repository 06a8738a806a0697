/**
 * Imports lab/services/proxmox.yaml from the cluster-wide Proxmox VE configuration. An entry is imported only if
 * deploying it would change nothing.
 */
import type {
  ImportConflict,
  Json,
  Lab,
  ImportReader,
  ImportedService,
  ImportRemark,
  RunningHost,
} from '../../renderer.ts'
import { findRealmMaintainingGroup } from '../users/realms.ts'
import type { ProxmoxService } from '../schema.ts'
import { proxmoxService } from '../definition.ts'
import type { HostFileLocation } from '../../shared/model/import-reader.ts'
import { hasCreateOptions } from '../guests/guest-spec.ts'
import { importGuestsFromPveConfigs } from './read-guests.ts'
import { importPveHaConfig } from './read-ha.ts'
import { importPveRealms, importPveRealmSyncJobs } from './read-realms.ts'
import { importPveStorages, importBackupJobs } from './read-storage.ts'
import { importPveUserCfg } from './read-users.ts'
import {
  renderCandidate,
  reproducesEntry,
  listUnmanagedProperties,
  type ImportableEntry,
  type PveConfigFile,
} from './importable-entry.ts'
import { readRepository } from './read-repository.ts'
import { importPveDatacenterOptions } from './read-datacenter.ts'

export const proxmoxImportReader: ImportReader = {
  paths: [
    '/etc/apt/sources.list',
    '/etc/apt/sources.list.d/*.list',
    '/etc/apt/sources.list.d/*.sources',
    '/etc/pve/*.cfg',
    '/etc/pve/firewall/*.fw',
    '/etc/pve/ha/*.cfg',
    '/etc/pve/nodes/*/lxc/*.conf',
    '/etc/pve/nodes/*/qemu-server/*.conf',
  ],
  facts: importGuestsFromPveConfigs,
  service: readService,
}

/** Maps a major Debian version to the Proxmox VE version that is based on it. */
const versions: Readonly<Record<string, ProxmoxService['version']>> = { 12: 8, 13: 9 }

function readService(hosts: readonly RunningHost[], lab: Lab, isValid: (service: Json) => boolean): ImportedService {
  const nodes = hosts.filter(({ name, platform }) => platform === 'proxmox' && lab.hosts[name]?.kind === 'node')
  const [node] = nodes
  const version = versions[node?.debian.split('.')[0] ?? ''] ?? proxmoxService(lab)?.version
  if (node === undefined || version === undefined) return { service: null }
  const remarks: ImportRemark[] = []
  const remark = ({ path, line }: Omit<HostFileLocation, 'host'>, message: string) =>
    remarks.push({ at: { host: node.name, path, line }, message })
  const render = (service: ProxmoxService) => (isValid(service) ? renderCandidate(lab, service) : undefined)
  const repository = readRepository(nodes, remarks)
  let imported: ProxmoxService = { version, ...(repository !== null && { repository }) }
  const add = (entry: ImportableEntry): boolean => {
    const next = entry.addToService(imported)
    const rendered = next && render(next)
    if (!next || !rendered || !reproducesEntry(rendered, entry)) return false
    imported = next
    const left = listUnmanagedProperties(rendered, entry)
    if (left.length > 0)
      remark(entry, `${entry.description} keeps these settings, which are not in the lab: ${left.join(', ')}`)
    return true
  }
  for (const entry of readEntries(node, lab)) {
    if (isMaintainedByRealm(imported, entry) || add(entry)) continue
    const isListed = entry.fallback !== undefined && add(entry.fallback)
    const reason = isListed ? 'the lab lists it as "existing"' : 'quorate does not support all of its settings'
    remark(entry, `${entry.description} is left unmanaged; ${reason}`)
  }
  const jobsFile = readConfigFile(node, 'jobs.cfg')
  const jobs = importBackupJobs(jobsFile.text, lab, (backups) => render({ ...imported, backups }) !== undefined)
  for (const { line, message } of jobs.remarks) remark({ path: jobsFile.path, line }, message)
  // Watching the backups would add a timer to the nodes, so that waits for the first change to them.
  if (jobs.backups !== undefined)
    imported = { ...imported, backups: jobs.backups, watch: { importedGuests: jobs.vmids } }
  // Guests with `create` also need this service.
  const isNeeded = Object.keys(imported).length > 1 || Object.values(lab.hosts).some(hasCreateOptions)
  return {
    service: isNeeded ? imported : null,
    remarks,
    ...(jobs.backups && { guestBackups: jobs.guestBackups }),
    disagreements: findConfigConflicts(node, nodes),
  }
}

/** Returns each entry before those that refer to it. */
function readEntries(node: RunningHost, lab: Lab): readonly ImportableEntry[] {
  const file = (name: string) => readConfigFile(node, name)
  return [
    ...importPveDatacenterOptions(file('datacenter.cfg'), lab),
    ...importPveStorages(file('storage.cfg'), lab),
    ...importPveRealms(file('domains.cfg')),
    ...importPveRealmSyncJobs(file('jobs.cfg')),
    ...importPveUserCfg(file('user.cfg'), lab),
    ...importPveHaConfig(file('ha/resources.cfg'), [file('ha/groups.cfg'), file('ha/rules.cfg')], lab),
  ]
}

function readConfigFile({ files }: RunningHost, name: string): PveConfigFile {
  return { path: `/etc/pve/${name}`, text: files[`/etc/pve/${name}`]?.text ?? '' }
}

/** Groups that a sync or logins fill are not imported, because each change of their members would be drift. */
function isMaintainedByRealm(service: ProxmoxService, { record = '' }: ImportableEntry): boolean {
  const [kind, name = ''] = record.split(':')
  return kind === 'group' && findRealmMaintainingGroup(service, name) !== undefined
}

/**
 * Reports files that differ between nodes. All nodes of a cluster share these files, so a difference means that the
 * nodes cannot be imported as one lab yet.
 */
function findConfigConflicts(first: RunningHost, nodes: readonly RunningHost[]): readonly ImportConflict[] {
  return sharedFileNames.flatMap((name) => {
    const { path, text } = readConfigFile(first, name)
    const others = nodes.filter((node) => readConfigFile(node, name).text !== text)
    const places = [first, ...others].map((node) => {
      return { at: { host: node.name, path, line: 0 }, says: node === first ? 'one version' : 'a different version' }
    })
    return others.length === 0 ? [] : { what: name, places }
  })
}

const sharedFileNames = [
  'datacenter.cfg',
  'storage.cfg',
  'domains.cfg',
  'user.cfg',
  'ha/resources.cfg',
  'ha/groups.cfg',
  'ha/rules.cfg',
]
