/**
 * Imports lab/services/proxmox.yaml from the cluster-wide Proxmox VE configuration. An entry is imported only if
 * deploying it would change nothing.
 */
import type {
  ImportConflict,
  Finding,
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
import { unique } from '../../shared/collections.ts'
import { hasCreateOptions } from '../guests/guest-spec.ts'
import { importGuestsFromPveConfigs } from './read-guests.ts'
import { importPveHaConfig } from './read-ha.ts'
import { importPveRealms, importPveRealmSyncJobs } from './read-realms.ts'
import { importPveStorages, importBackupJobs } from './read-storage.ts'
import { importPveUserCfg } from './read-users.ts'
import { addEntry, findRejection, renderService, type EntryContext } from './add-entry.ts'
import { listUnmanagedProperties, type ImportableEntry, type PveConfigFile } from './importable-entry.ts'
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

function readService(
  hosts: readonly RunningHost[],
  lab: Lab,
  _isValid: unknown,
  _mayContainSecret: unknown,
  listSchemaErrors: (service: Json) => readonly Finding[],
): ImportedService {
  const nodes = hosts.filter(({ name, platform }) => platform === 'proxmox' && lab.hosts[name]?.kind === 'node')
  const [node] = nodes
  const version = versions[node?.debian.split('.')[0] ?? ''] ?? proxmoxService(lab)?.version
  if (node === undefined || version === undefined) return { service: null }
  const remarks: ImportRemark[] = []
  const remark = ({ path, line }: Omit<HostFileLocation, 'host'>, message: string) =>
    remarks.push({ at: { host: node.name, path, line }, message })
  const context: EntryContext = { lab, listSchemaErrors }
  const repository = readRepository(nodes, remarks)
  const base: ProxmoxService = { version, ...(repository !== null && { repository }) }
  let imported = importEntries(context, base, readEntries(node, lab), remark)

  const jobsFile = readConfigFile(node, 'jobs.cfg')
  const jobs = importBackupJobs(jobsFile.text, lab, (backups) => findRejection(context, { ...imported, backups }))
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

function importEntries(
  context: EntryContext,
  base: ProxmoxService,
  entries: readonly ImportableEntry[],
  remark: (entry: ImportableEntry, message: string) => void,
): ProxmoxService {
  let service = base
  const outcomes: { entry: ImportableEntry; notes: readonly string[]; isManaged: boolean }[] = []
  for (const entry of entries) {
    if (isMaintainedByRealm(service, entry)) continue
    const added = addEntry(context, service, entry)
    if (typeof added !== 'string') {
      service = added.service
      const notes = [...(entry.omissions ?? []), ...added.omissions].map(
        (why) => `was imported in part, because ${why}`,
      )
      outcomes.push({ entry, notes, isManaged: true })
      continue
    }
    const listed = entry.fallback === undefined ? added : addEntry(context, service, entry.fallback)
    if (typeof listed !== 'string') service = listed.service
    const state = typeof listed === 'string' ? 'left unmanaged' : 'left unmanaged and listed as "existing"'
    const reasons = unique([added, ...(typeof listed === 'string' ? [listed] : [])])
    outcomes.push({ entry, notes: [`is ${state}, because ${reasons.join(', and ')}`], isManaged: false })
  }

  // A later entry may manage a setting of an earlier one, as an HA group does for its resources.
  const rendered = renderService(context.lab, service)
  for (const { entry, notes, isManaged } of outcomes) {
    for (const note of notes) remark(entry, `${entry.description} ${note}`)
    const left = isManaged ? listUnmanagedProperties(rendered, entry) : []
    if (left.length > 0)
      remark(entry, `${entry.description} keeps these settings, which are not in the lab: ${left.join(', ')}`)
  }
  return service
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
