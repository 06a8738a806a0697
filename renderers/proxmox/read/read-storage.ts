/** Imports the storages, and the backup jobs that write to them. */
import type { Lab, ImportedService } from '../../renderer.ts'
import { isIpAddress, findContainingSubnet } from '../../shared/network/subnet.ts'
import { findGuestNameByVmid, listLabGuests, proxmoxNodeNames, type PveStorageDefinition } from '../definition.ts'
import { parsePveSections, type PveSection } from '../../shared/formats/parse-pve-sections.ts'
import { parsePvePropertyString } from '../../shared/formats/parse-property-string.ts'
import { resumePruning } from '../../shared/formats/paused-pruning.ts'
import {
  findStorageOption,
  readStorageOption,
  storageFlagsOffByDefault,
  type StorageOptionValue,
} from '../../shared/formats/storage-options.ts'
import { findBackupInterval, isBackedUpByDefault } from '../../shared/model/backups.ts'
import type { ProxmoxService } from '../schema.ts'
import { omitUndefined, unlessEmpty } from '../../shared/collections.ts'
import {
  splitCommaList,
  sectionEntry,
  omitEmptyTexts,
  listPropertyKeys,
  type ImportableEntry,
  type PveConfigFile,
} from './importable-entry.ts'

/**
 * A storage that the lab cannot define is imported as `existing` (only referenced), so that guests and backups can
 * still use it.
 */
export function importPveStorages({ path, text }: PveConfigFile, lab: Lab): readonly ImportableEntry[] {
  return parsePveSections(text).map((section) => {
    const { type, id, value, isSet } = section
    // The values are not validated here, because the import drops anything that the schema rejects.
    const content = splitCommaList(value('content')) as PveStorageDefinition['content']
    const nodes = splitCommaList(value('nodes'))
    const toEntry = (storage: PveStorageDefinition | string) =>
      sectionEntry(path, 'storage', section, (service) =>
        typeof storage === 'string' ? storage : { ...service, storage: { ...service.storage, [id]: storage } },
      )

    const own = toStorageDefinition(section, lab)
    const common = omitUndefined({ content, nodes: unlessEmpty(nodes) })
    const defined = toEntry(typeof own === 'string' ? own : { ...own, ...common, ...readOptions(section) })

    // An existing storage is never written, so it needs only the nodes and content types that the lab knows.
    const labNodes = unlessEmpty(nodes.filter((node) => proxmoxNodeNames(lab).includes(node)))
    const existing = { existing: type, ...(isSet('shared') && { shared: true }), ...common }
    const listed = toEntry({ ...existing, ...(labNodes && { nodes: labNodes }) })
    const fallback = { ...listed, sections: [], optionalKeys: ['content'] }
    return { ...defined, optionalKeys: ['options', 'network'], fallback }
  })
}

/**
 * Passwords and keys are not imported. The user of a CIFS share or Ceph storage is therefore omitted, and a Proxmox
 * Backup Server cannot be defined. Returns the reason if there is no definition.
 */
function toStorageDefinition(section: PveSection, lab: Lab): Partial<PveStorageDefinition> | string {
  const { type, value, isSet } = section
  const server = value('server')
  const optional = (key: string, property = key) => omitEmptyTexts({ [key]: value(property) })
  const flag = (key: string) => (isSet(key) ? { [key]: true } : {})
  const monitors = value('monhost') === '' ? {} : { monitors: value('monhost').split(/[\s,;]+/) }
  switch (type) {
    case 'dir': {
      const mountpoint = /^(?:1|yes|on|true)$/.test(value('is_mountpoint'))
      return { dir: value('path'), ...(mountpoint && { mountpoint }), ...flag('shared') }
    }
    case 'btrfs':
      return { btrfs: value('path') }
    case 'lvm':
      return { lvm: value('vgname'), ...flag('shared') }
    case 'lvmthin':
      return { lvmthin: `${value('vgname')}/${value('thinpool')}` }
    case 'zfspool':
      return { zfspool: value('pool'), ...flag('sparse') }
    case 'nfs':
      return { nfs: { ...findServerNetwork(server, lab), server, export: value('export') } }
    case 'cifs':
      return { cifs: { server, share: value('share'), ...optional('subdir') } }
    case 'rbd': {
      const options = { ...optional('dataPool', 'data-pool'), ...optional('namespace'), ...flag('krbd') }
      return { rbd: { pool: value('pool'), ...options, ...monitors } }
    }
    case 'cephfs':
      return { cephfs: { ...optional('name', 'fs-name'), ...optional('subdir'), ...flag('fuse'), ...monitors } }
    case 'pbs':
      return 'its password is not imported'
    default:
      return `the lab cannot define storages of the type "${type}"`
  }
}

/** Takes only what `check` accepts without a warning. The rest stays on the nodes, and the import names it. */
function readOptions(section: PveSection): Pick<PveStorageDefinition, 'options'> {
  const options: Record<string, StorageOptionValue> = {}
  for (const name of listPropertyKeys(section)) {
    if (findStorageOption(section.type, name) === undefined) continue
    const value = readStorageOption(section.type, name, section.value(name))
    const isDefault = value === false && storageFlagsOffByDefault.includes(name)
    if (value !== undefined && !isDefault) options[name] = value
  }
  return Object.keys(options).length === 0 ? {} : { options }
}

function findServerNetwork(server: string, lab: Lab): { readonly network?: string } {
  if (!isIpAddress(server)) return {}
  const network = Object.values(lab.networks).find(({ subnets }) => findContainingSubnet(server, subnets) !== null)
  return network === undefined ? {} : { network: network.name }
}

type Backups = NonNullable<ProxmoxService['backups']>

export interface ImportedBackups {
  readonly backups: Backups | undefined
  readonly guestBackups: NonNullable<ImportedService['guestBackups']>
  /** Those of the lab's guests that the imported jobs back up. */
  readonly vmids: readonly number[]
  readonly remarks: readonly { readonly line: number; readonly message: string }[]
}

const retentionKeys: ReadonlyMap<string, string> = new Map([
  ['keep-daily', 'days'],
  ['keep-weekly', 'weeks'],
  ['keep-monthly', 'months'],
  ['keep-yearly', 'years'],
])

/**
 * Imports the backup jobs that the lab can express. They keep their IDs, and the settings that the lab does not name.
 * `findRejection` says why the lab rejects a value of "backups".
 */
export function importBackupJobs(
  text: string,
  lab: Lab,
  findRejection: (backups: Backups) => string | null,
): ImportedBackups {
  let backups: Backups | undefined
  const guestBackups: Record<string, 'daily' | 'weekly' | false> = {}
  const remarks: { line: number; message: string }[] = []
  for (const found of parsePveSections(text).filter(({ type }) => type === 'vzdump')) {
    const job = parsePveSections(resumePruning(found.text))[0] ?? found
    const remark = (what: string) => remarks.push({ line: found.line, message: `the backup job "${job.id}" ${what}` })
    const interval = job.value('schedule').startsWith('sun ') ? 'weekly' : 'daily'
    const guests = job.list('vmid').flatMap((vmid) => findGuestNameByVmid(lab, vmid) ?? [])
    const whole = readJob(job, lab)
    const { keep: _, ...withoutRetention } = whole
    const own: Backups = findRejection(whole) === null ? whole : withoutRetention
    const next: Backups = { ...own, jobs: { ...backups?.jobs, [interval]: job.id } }
    const isCompatible =
      backups === undefined ||
      (backups.jobs?.[interval] === undefined &&
        JSON.stringify({ ...own, jobs: backups.jobs }) === JSON.stringify(backups))
    const reason = [
      job.get('enabled') === '0' && 'it is disabled',
      (job.get('pool') ?? job.get('node')) !== undefined && 'it selects guests by pool or node',
      own.all === true && interval === 'weekly' && 'only a daily job of the lab can back up all guests',
      own.all !== true && guests.length === 0 && 'it names no guest of the lab',
      findRejection(next) ?? false,
      (!isCompatible || guests.some((name) => Object.hasOwn(guestBackups, name))) &&
        'the lab has only one backup storage, time and retention, and one job for each guest',
    ].find((each) => each !== false)
    if (reason !== undefined) {
      remark(`is left unmanaged, because ${reason}`)
      continue
    }
    backups = next
    for (const name of guests) guestBackups[name] = interval
    const supportedKeys = ['all', 'enabled', 'exclude', 'schedule', 'storage', 'vmid']
    if (own.keep !== undefined) supportedKeys.push('prune-backups')
    const left = listPropertyKeys(job).filter((key) => !supportedKeys.includes(key))
    if (left.length > 0) remark(`keeps these settings, which are not in the lab: ${left.join(', ')}`)
  }

  const imported = { ...lab, services: { proxmox: omitUndefined({ backups }) } }
  const vmids: number[] = []
  for (const host of listLabGuests(lab)) {
    if (Object.hasOwn(guestBackups, host.name)) vmids.push(host.guest.vmid)
    else if (isBackedUpByDefault(imported, host)) guestBackups[host.name] = false
    else if (findBackupInterval(imported, host) !== undefined) vmids.push(host.guest.vmid)
  }
  return { backups, guestBackups, vmids: vmids.toSorted((a, b) => a - b), remarks }
}

function readJob({ value, list, isSet }: PveSection, lab: Lab): Backups {
  const retention = [...parsePvePropertyString(value('prune-backups'))]
  const isExpressible = retention.length > 0 && retention.every(([key]) => retentionKeys.has(key))
  const exclude = list('exclude').map((vmid) => findGuestNameByVmid(lab, vmid) ?? Number(vmid))
  return {
    storage: value('storage'),
    at: value('schedule').replace(/^sun /, ''),
    ...(isExpressible && {
      keep: Object.fromEntries(retention.map(([key, count]) => [retentionKeys.get(key) ?? '', Number(count)])),
    }),
    ...(isSet('all') && { all: true }),
    ...(exclude.length > 0 && { exclude }),
  }
}
