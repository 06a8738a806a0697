/** Renders the vzdump jobs of the lab, and reports backups that would not run or could not be restored. */
import {
  errorFinding,
  serviceLabPath,
  setDifference,
  warningFinding,
  hostLabPath,
  type Finding,
  type Lab,
} from '../renderer.ts'
import type { SecretRecipe } from '../shared/model/secret-recipe.ts'
import {
  backupIntervals,
  defaultBackupRetention,
  defaultBackupTime,
  findBackupInterval,
  findBackupJobId,
  listBackupServers,
  minBackupKeyBytes,
  type BackupInterval,
} from '../shared/model/backups.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { acceptableErrorFinding, type Reporter } from '../shared/model/findings.ts'
import { filterValues } from '../shared/collections.ts'
import type { ProxmoxService } from './schema.ts'
import { createPveSection, listSetProperties, type PveConfigSection, type PveProperties } from './config-format.ts'
import { pveStorageType, isSharedStorage } from './storage.ts'
import { defaultReplicationRateMBps, listHaGuests } from './ha/ha-guests.ts'
import {
  listLabGuests,
  proxmoxService,
  findStorageDefinition,
  listGuestNamesAndTags,
  type PveBackupsDefinition,
} from './definition.ts'

/**
 * Returns one job per backup interval. Each node backs up the guests that it currently runs, so a migration needs no
 * change to the jobs (pve-manager 9.2.11, VZDump.pm).
 */
export function renderVzdumpJobs(lab: Lab, { backups, datacenter, storage = {} }: ProxmoxService): PveConfigSection[] {
  if (backups === undefined) return []
  const { at = defaultBackupTime, keep = defaultBackupRetention } = backups
  const target = storage[backups.storage]
  const retention = listSetProperties({
    'keep-all': keep.all === true ? 1 : undefined,
    'keep-daily': keep.days,
    'keep-monthly': keep.months,
    'keep-weekly': keep.weeks,
    'keep-yearly': keep.years,
  })
  const prune = retention.map((count) => count.join('=')).join(',')
  const ofExistingJob = { 'prune-backups': backups.keep === undefined ? null : prune }
  const ofOwnJob = {
    bwlimit: (datacenter?.bandwidth ?? defaultReplicationRateMBps) * 1024,
    // Proxmox Backup Server compresses backups itself.
    compress: target !== undefined && pveStorageType(target) === 'pbs' ? null : 'zstd',
    enabled: 1,
    mode: 'snapshot',
    'prune-backups': prune,
    // Catches up if a node was off at the scheduled time.
    'repeat-missed': 1,
  }
  return backupIntervals.flatMap((interval) => {
    const selection = selectJobGuests(lab, backups, interval)
    if (selection === null) return []
    const common = { schedule: interval === 'daily' ? at : `sun ${at}`, storage: backups.storage, ...selection }
    const settings = backups.jobs?.[interval] === undefined ? ofOwnJob : ofExistingJob
    return createPveSection('vzdump', findBackupJobId(lab, interval), { ...settings, ...common })
  })
}

/** Returns the job's properties that say which guests it covers, or null if there are none. */
function selectJobGuests(lab: Lab, backups: PveBackupsDefinition, interval: BackupInterval): PveProperties | null {
  const { all = false, exclude = [] } = backups
  const guests = listLabGuests(lab)
  const covered = guests.filter((host) => findBackupInterval(lab, host) === interval).map(({ guest }) => guest.vmid)
  const format = (vmids: readonly number[]) => vmids.toSorted((a, b) => a - b).join(',')
  if (!all || interval === 'weekly') return covered.length === 0 ? null : { vmid: format(covered) }
  const known = [...guests.map(({ guest }) => guest.vmid), ...exclude.filter((each) => typeof each === 'number')]
  return { all: 1, exclude: format(setDifference(known, covered)) || null }
}

/** Proxmox VE rejects keep-all beside a count, and applies the storage's retention to a job that has none. */
export function checkBackupRetention(report: Reporter, { backups }: ProxmoxService): void {
  const { all, ...counts } = backups?.keep ?? {}
  if (all === undefined || all === (Object.keys(counts).length === 0)) return
  const message = all ? '"all" keeps every backup, so it cannot be combined with a count' : '"keep" has no count'
  report.at('all').error('keep-all-or-counts', message, 'write  keep: { all: true }  or  keep: { days: 7, weeks: 4 }')
}

/** Reports backups that would never run, or that would be lost together with the guest's node. */
export function checkBackups(report: Reporter, lab: Lab): void {
  const { storage = {}, backups } = proxmoxService(lab) ?? {}
  if (backups === undefined) {
    const guests = listLabGuests(lab).filter((host) => findBackupInterval(lab, host) !== undefined)
    if (guests[0] === undefined) return
    const message = `no backup storage is configured for ${guests.map(({ name }) => name).join(', ')}`
    const help = 'add  backups: { storage: … }  to services/proxmox.yaml, naming a storage with "backup" in its content'
    return report.about(hostLabPath(guests[0], 'backup')).keyError('backup-without-storage', message, help)
  }
  const id = backups.storage
  const item = report.at('backups', 'storage')
  const target = findStorageDefinition(lab, id)
  const backupStorages = Object.keys(filterValues(storage, ({ content }) => content.includes('backup')))
  if (target === undefined || !backupStorages.includes(id)) {
    const message = `there is no storage "${id}" with "backup" in its content`
    return item.error('backups-nowhere', message, formatDidYouMean(id, backupStorages, 'backup storage'))
  }
  checkSelection(report.at('backups'), lab, backups)
  if (target.nodes !== undefined) checkStorageNodes(report.at('storage', id, 'nodes'), lab, id, target.nodes)
  if (isSharedStorage(target)) return
  const message = `"${id}" is local to each node, so losing a node also loses the backups of its guests`
  item.warning('backups-on-the-node', message, 'use a storage on another machine:  pbs:  or  nfs:')
}

function checkSelection(report: Reporter, lab: Lab, { all = false, exclude = [] }: PveBackupsDefinition): void {
  if (all) {
    const names = listGuestNamesAndTags(lab)
    for (const [index, name] of exclude.entries()) {
      if (typeof name === 'number' || names.includes(name)) continue
      const help = formatDidYouMean(name, names, 'guest')
      report.at('exclude', index).error('unknown-guest', `there is no guest or tag "${name}"`, help)
    }
  } else if (exclude.length > 0) {
    const help = 'add  all: true  or remove "exclude", and write  backup: false  in the files of those guests'
    report.at('exclude').warning('exclude-without-all', '"exclude" has no effect without "all"', help)
  } else if (listLabGuests(lab).every((host) => findBackupInterval(lab, host) === undefined)) {
    const help = 'add  all: true  here, or  backup: daily  to the files of some guests'
    report.at('storage').warning('backups-unused', 'no guest is backed up, so there is no backup job', help)
  }
}

/** A guest is backed up by the node that it runs on, also after a failover. */
function checkStorageNodes(report: Reporter, lab: Lab, id: string, nodes: readonly string[]): void {
  const failoverNodes = new Map(listHaGuests(lab).map((each) => [each.host.name, each.nodes]))
  const guests = listLabGuests(lab).filter((host) => findBackupInterval(lab, host) !== undefined)
  const needed = guests.flatMap(({ name, guest }) => [guest.node, ...(failoverNodes.get(name) ?? [])])
  const missing = setDifference(needed, nodes).toSorted().join(', ')
  if (missing === '') return
  const message = `backups of guests on ${missing} would fail, because the storage "${id}" is not available there`
  report.acceptableError('backup-storage-not-on-node', message, `add ${missing} to "nodes"`)
}

/** Reports the guests whose backups go to a storage that cannot be read without them. */
export function checkSelfBackups(report: Reporter, lab: Lab): void {
  const { storage, exclude = [] } = proxmoxService(lab)?.backups ?? {}
  const servers = listBackupServers(lab)
  const covered = servers
    .flatMap((name) => lab.hosts[name] ?? [])
    .filter((host) => findBackupInterval(lab, host) !== undefined)
  const toExclude = covered.filter(({ guest }) => guest?.backup === undefined)
  // A name may look like a number or a boolean to YAML.
  const entries = [...exclude, ...toExclude.map(({ name }) => name)].map((each) =>
    typeof each === 'string' && /^(?:[^a-z]|(?:true|false|null)$)/.test(each) ? `'${each}'` : each,
  )
  for (const host of covered) {
    const { name } = host
    const reason = name === servers[0] ? `${name} itself serves` : `needs a storage of ${name}`
    const message = `${name} is backed up to "${storage}", which ${reason}, so its backups cannot be read once it is lost`
    const [at, step] = toExclude.includes(host)
      ? [
          serviceLabPath('proxmox', 'backups', 'all'),
          `write  exclude: [${entries.join(', ')}]  under "backups" in services/proxmox.yaml`,
        ]
      : [hostLabPath(host, 'backup'), `write  backup: false  in guests/${name}.yaml`]
    const help = `${step}; back ${name} up to another storage with a job of your own`
    report.add([{ ...acceptableErrorFinding('backup-into-itself', at, message, help), subject: name }])
  }
}

/** Recommends a backup for every HA guest, and keeping the encryption key outside the nodes. */
export function suggestGuestBackupImprovements(lab: Lab): readonly Finding[] {
  const { storage = {}, backups } = proxmoxService(lab) ?? {}
  const advice: Finding[] = []
  for (const host of listLabGuests(lab)) {
    if (host.guest.lossMinutes === undefined || findBackupInterval(lab, host) !== undefined) continue
    if (listBackupServers(lab).includes(host.name)) continue
    const message = `${host.name} has no backup, and HA does not protect against deleted or damaged data`
    const help =
      backups === undefined ? 'name a storage under "backups" in services/proxmox.yaml' : 'write  backup: daily'
    advice.push(warningFinding('survives-without-backup', hostLabPath(host, 'survives'), message, help))
  }
  const id = backups?.storage ?? ''
  const pbs = storage[id]?.pbs
  if (pbs === undefined || pbs.encrypted !== undefined) return advice
  const message = `the lab has no encryption key for the backups on "${id}", so they are either unencrypted or unreadable if all nodes are lost`
  const help = `add  encrypted: true  and store the key as the secret proxmox.storage.${id}.key`
  advice.push(warningFinding('backups-without-key', serviceLabPath('proxmox', 'storage', id, 'pbs'), message, help))
  return advice
}

/** The key of a Ceph storage has such a name too, but its cluster issues it. */
export function listBackupKeyRecipes(lab: Lab): Readonly<Record<string, SecretRecipe>> {
  const recipes: Record<string, SecretRecipe> = {}
  for (const [id, { pbs }] of Object.entries(proxmoxService(lab)?.storage ?? {}))
    if (pbs?.encrypted === true) recipes[`proxmox.storage.${id}.key`] = { type: 'backup-key' }
  return recipes
}

export function validateBackupEncryptionKeys(lab: Lab, sizes: Readonly<Record<string, number>>): readonly Finding[] {
  return Object.entries(proxmoxService(lab)?.storage ?? {}).flatMap(([id, { pbs }]) => {
    const secret = `proxmox.storage.${id}.key`
    if (pbs?.encrypted !== true || (sizes[secret] ?? Infinity) >= minBackupKeyBytes) return []
    const message = `the secret "${secret}" is too short to be a key file, so every backup would fail`
    const help = `run  proxmox-backup-client key create --kdf none FILE  and set the secret to the contents of FILE`
    const at = serviceLabPath('proxmox', 'storage', id, 'pbs', 'encrypted')
    return errorFinding('backup-key-invalid', at, message, help)
  })
}
