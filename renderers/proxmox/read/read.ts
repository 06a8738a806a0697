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
import { proxmoxService, type PveDatacenterOptions } from '../definition.ts'
import { parsePvePropertyString } from '../../shared/formats/parse-property-string.ts'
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
  // Watching the backups would add a timer to the nodes.
  if (jobs.backups !== undefined) imported = { ...imported, backups: jobs.backups, watch: false }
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

export function importPveDatacenterOptions({ path, text }: PveConfigFile, lab: Lab): readonly ImportableEntry[] {
  return text.split('\n').flatMap((raw, index): readonly ImportableEntry[] => {
    const [, key = '', value = ''] = /^([a-z_]+):\s*(.*\S)\s*$/.exec(raw) ?? []
    if (key === '') return []
    const addToService: ImportableEntry['addToService'] = (service) => {
      const option = parseOption(key, value, lab)
      return option === null ? null : { ...service, datacenter: { ...service.datacenter, ...option } }
    }
    return [{ path, line: index + 1, description: `the datacenter option "${key}"`, option: raw, addToService }]
  })
}

/** Does not validate the value. A bad value is rejected later, by the schema or because it renders differently. */
function parseOption(key: string, value: string, lab: Lab): PveDatacenterOptions | null {
  if (['console', 'keyboard', 'language'].includes(key)) return { [key]: value }
  if (key === 'email_from') return { emailFrom: value }
  if (key === 'mac_prefix') return { macPrefix: value }
  const options = parsePvePropertyString(value)
  const shutdown = options.get('shutdown_policy') as PveDatacenterOptions['shutdown']
  if (key === 'ha') return shutdown === undefined ? null : { shutdown }
  if (key !== 'migration') return null
  const isInsecure = options.has('insecure') || options.get('type') === 'insecure'
  const subnet = options.get('network')
  const network = Object.values(lab.networks).find(({ subnets }) => subnets[0] === subnet)
  if (network === undefined) return null
  return { migration: { network: network.name, ...(isInsecure ? { encrypted: false } : {}) } }
}

type Repository = NonNullable<ProxmoxService['repository']>

/** Detects from the apt sources which Proxmox repository the nodes use. */
function readRepository(nodes: readonly RunningHost[], remarks: ImportRemark[]): Repository | null {
  const sources = nodes.map(findProxmoxAptSources)
  const common = proxmoxAptRepoUsedByAllNodes(sources)
  if (common !== null) return common
  for (const { host, path, repository } of sources.flat()) {
    const message = `this ${repository} repository is left unmanaged; the lab has no "repository", because the nodes' package sources differ`
    remarks.push({ at: { host, path, line: 0 }, message })
  }
  return null
}

export interface ProxmoxAptSource {
  readonly repository: Repository
  /** For example "pve" or "ceph-squid". */
  readonly product: string
  readonly host: string
  readonly path: string
}

/** Returns only the enabled entries. */
export function findProxmoxAptSources({ name: host, files }: RunningHost): readonly ProxmoxAptSource[] {
  const sources: ProxmoxAptSource[] = []
  for (const [path, { text }] of Object.entries(files)) {
    if (!path.startsWith('/etc/apt/sources.list')) continue
    const isList = path.endsWith('.list')
    for (const entry of text.replaceAll(/#.*\n?/g, isList ? '\n' : '').split(isList ? '\n' : /\n\s*\n/)) {
      const product = /\/(pve|ceph-[a-z]+)\/?(?:\s|$)/.exec(entry)?.[1]
      const repository = /\s(?:pve-)?(enterprise|no-subscription)(?:\s|$)/.exec(entry)?.[1] as Repository | undefined
      const isOff = /^Enabled:\s*(?:no|false|off|disable|0)\b/im.test(entry)
      if (product && repository && !isOff) sources.push({ repository, product, host, path })
    }
  }
  return sources
}

/**
 * Returns the Proxmox VE repository that every node uses. Null if a node has none, or if both the enterprise and the
 * no-subscription repository are in use.
 */
export function proxmoxAptRepoUsedByAllNodes(nodes: readonly (readonly ProxmoxAptSource[])[]): Repository | null {
  const kinds = new Set(nodes.flat().map(({ repository }) => repository))
  const isOnAll = nodes.every((found) => found.some(({ product }) => product === 'pve'))
  return isOnAll && kinds.size === 1 ? [...kinds][0]! : null
}
