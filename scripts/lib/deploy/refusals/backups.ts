/** Checks what a change of the cluster's configuration does to backups, and to the keys that they need. */
import { describeBackupPlace, parsePveStorageCfg } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { groupByKey, unique } from '../../../../renderers/shared/collections.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  findGuestsLosingTheirLastJob,
  mapGuestPools,
  parseBackupJobs,
  selectsGuest,
} from '../../proxmox/cluster/config/backup-coverage.ts'
import {
  findBackupsLostToRetention,
  findBackupRetentionChanges,
  listAffectedJobs,
  listPruningJobs,
  type BackupHistory,
  type BackupRetentionChange,
  type FormerJob,
  type PruningJob,
} from '../../proxmox/cluster/config/backup-loss.ts'
import type { PveConfigProblem, PveConfigChange } from '../../proxmox/cluster/config/config-files.ts'
import {
  readFormerJobs,
  listUnprotectedBackups,
  missingStorageReason,
  type PruneCheck,
  type PruningPlan,
} from '../../proxmox/cluster/config/prune-check.ts'
import { formatBackupRetention } from '../../proxmox/cluster/config/retention.ts'
import { adviseOnLostGuests } from '../../proxmox/guests/missing-guests.ts'
import { listClusterGuests } from '../../proxmox/guests.ts'
import { isStorageOnRootFileSystem } from '../../proxmox/storages.ts'
import { listVmidsInState } from '../../hosts/open-work/list.ts'
import { reportDeploymentWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { backupKeyPath, parseBackupKeyPath, replacedBackupKeyPath } from '../../../../renderers/shared/model/backups.ts'
import { abbreviateFingerprint, fingerprintLabKey, queryBackupKeys, readsBackup } from '../../proxmox/backup-keys.ts'
import { listBackupsOnStorage } from '../../proxmox/backups.ts'
import { findBundleFileByPath } from '../../hosts/state/bundle-lookup.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import type { Hosts } from '../../hosts/hosts.ts'
import type { PlannedConfigChange } from './config-changes.ts'

export function isLossAccepted({ acceptLoss = [] }: DeploymentRun, id: string | undefined): boolean {
  return id !== undefined && (acceptLoss === 'all' || acceptLoss.includes(id))
}

export async function checkBackups(
  run: DeploymentRun,
  change: PlannedConfigChange,
): Promise<{ readonly losses: readonly PveConfigProblem[]; readonly pruning: PruningPlan }> {
  const { node, nodes } = change
  const jobs = listAffectedJobs(change)
  const nodesByVmid = await locateGuests(run, change, jobs)
  const oldJobs = listPruningJobs(change.before)
  const pools = mapGuestPools(change.before)
  const leaving: FormerJob[] = []
  for (const { id, place, pausedAt, retention, section } of oldJobs) {
    if (pausedAt !== null || !jobs.some((job) => job.id === id && job.place !== place)) continue
    const known = unique([...section.list('vmid'), ...nodesByVmid.keys()])
    const vmids = known.filter((vmid) => selectsGuest(section, { vmid, pool: pools.get(vmid) }))
    leaving.push({ id, place, retention: formatBackupRetention(retention), vmids })
  }
  const isSettled = (job: PruningJob) => job.pausedAt === null && oldJobs.some((old) => isSameJobAndPlace(old, job))
  const formerJobs = jobs.every(isSettled) ? [] : await readFormerJobs(run.session, node)
  const losses = [...findGuestsLosingTheirLastJob(change, run.progress.heldVmids ?? [], nodesByVmid)]
  const checks: PruneCheck[] = []
  for (const [id, own] of groupByKey(jobs, ({ storage }) => storage)) {
    const result = await checkPlace(run, change, id, { jobs: own, oldJobs, nodesByVmid, formerJobs })
    losses.push(...result.losses)
    if (result.check.needsListing || result.check.pausedJobs.length > 0) checks.push(result.check)
  }
  return { losses, pruning: { node, nodes, checks, leaving, formerJobs } }
}

/** Returns the nodes by VMID. The cluster is asked only if a job's guests cannot be told from the files. */
async function locateGuests(
  { target, commands }: DeploymentRun,
  { node, before, after }: PlannedConfigChange,
  jobs: readonly PruningJob[],
): Promise<ReadonlyMap<string, string>> {
  const needsCluster = parseBackupJobs(`${before['jobs.cfg']}\n\n${after['jobs.cfg']}`).some(
    ({ id, get }) => get('node') !== undefined || (get('vmid') === undefined && jobs.some((job) => job.id === id)),
  )
  const live = needsCluster ? await listClusterGuests(commands, node) : []
  return new Map([...(target.guestOrder ?? []), ...live].map((guest) => [String(guest.vmid), guest.node]))
}

function isSameJobAndPlace(one: PruningJob, other: PruningJob): boolean {
  return one.id === other.id && one.place === other.place
}

interface JobsInPlace extends BackupHistory {
  /** The affected jobs that use the storage after the run. */
  readonly jobs: readonly PruningJob[]
  readonly oldJobs: readonly PruningJob[]
}

/** Lists the storage's place if the nodes can reach it already. The rest is left to the returned check. */
async function checkPlace(
  run: DeploymentRun,
  change: PlannedConfigChange,
  id: string,
  { jobs, oldJobs, ...history }: JobsInPlace,
): Promise<{ readonly losses: readonly PveConfigProblem[]; readonly check: PruneCheck }> {
  const storage = parsePveStorageCfg(change.after['storage.cfg']).get(id)
  const place = jobs[0]?.place ?? ''
  const oldStorages = parsePveStorageCfg(change.before['storage.cfg'])
  const reader = [oldStorages.get(id) ?? [], ...oldStorages.values()]
    .flat()
    .find((old) => describeBackupPlace(old) === place && old.list('content').includes('backup'))
  const isChanged =
    oldStorages.get(id)?.text !== storage?.text || change.storageSecrets.some(({ path }) => path.endsWith(`/${id}.pw`))
  const listChanges = (more: BackupHistory = {}) =>
    listRetentionChanges(run, change, { ...history, ...more }).filter((each) => each.storage === id)
  const changes = listChanges()
  const mustList = reader !== undefined && (changes.length > 0 || isChanged)
  const listed = mustList ? await listUnprotectedBackups(run.session, change.joined, reader) : []
  const error = storage === undefined ? missingStorageReason : typeof listed === 'string' ? listed : undefined
  // A correction may let the jobs reach a guest's backups for the first time. An account may see only its own.
  const mayReveal = isChanged && (error !== undefined || reader?.get('username') !== storage?.get('username'))
  const isUnseen = ({ vmid }: BackupRetentionChange) =>
    mayReveal && (typeof listed === 'string' || !listed.some((backup) => backup.vmid === vmid))
  const remaining = [
    ...changes.filter((each) => !isUnseen(each)),
    ...listChanges(reader === undefined ? {} : { unreachedPlace: place }).filter(isUnseen),
  ].filter(({ vmid }) => !isLossAccepted(run, `backups@${vmid}`))
  const isLabJob = (job: string) => change.managedEntries['jobs.cfg']?.includes(job) === true
  const newJobs = jobs
    .filter((job) => isLabJob(job.id) && !oldJobs.some((old) => isSameJobAndPlace(old, job)))
    .filter((job) => remaining.some((each) => each.job === job.id && changes.some(({ vmid }) => vmid === each.vmid)))
    .map((job) => job.id)
  const pausedJobs = jobs.filter(({ pausedAt }) => pausedAt !== null).map((job) => job.id)
  const canWait = ({ job }: BackupRetentionChange) => newJobs.includes(job) || pausedJobs.includes(job)
  const unchecked = unique(changes.filter((each) => !canWait(each)).map(({ vmid }) => vmid))
  const warn = (warning: string) => reportDeploymentWarningsOnce(run, [warning])
  for (const { job } of changes)
    if (!isLabJob(job))
      warn(`the job ${job} is not in the lab, so it will prune ${place} even if quorate cannot list the backups there`)
  for (const { vmid, job, rules } of changes)
    for (const rule of rules)
      if (rule.kind === 'job') warn(`the job ${rule.id} already backs guest ${vmid} up, and will run besides ${job}`)
  if (error !== undefined && unchecked.length > 0)
    warn(
      `cannot determine which backups on "${id}" the lab's job would prune, because ${error}; before the job next runs, protect any backups of guest ${unchecked.join(', ')} that you want to keep`,
    )
  const losses = changes.flatMap((each) => {
    const backups = typeof listed !== 'string' ? listed : canWait(each) ? [] : null
    return findBackupsLostToRetention(each, backups, run.clock.now()) ?? []
  })
  const needsListing = remaining.length > 0 && (isChanged || error !== undefined)
  const check = { id, storage, nodes: change.joined, changes: remaining, newJobs, pausedJobs, needsListing }
  return { losses, check: error === undefined ? check : { ...check, error } }
}

function listRetentionChanges(
  { target, progress: { facts } }: DeploymentRun,
  change: PlannedConfigChange,
  history: BackupHistory,
): readonly BackupRetentionChange[] {
  const vmids = [...(history.nodesByVmid?.keys() ?? [])]
  const restored = listVmidsInState(facts, ['started'])
  return findBackupRetentionChanges(change, change.previousJobs, vmids, history).map((each) => {
    const name = target.guestOrder?.find(({ vmid }) => String(vmid) === each.vmid)?.name ?? ''
    const fix = `if ${name} is new, give it another VMID; if it is lost, ${adviseOnLostGuests([name])}`
    const hasOnlyBackups = facts.get(name)?.isUncreated === true && each.rules[0]?.kind === 'storage'
    return {
      ...each,
      ...(restored.includes(Number(each.vmid)) && { formerJob: 'same-place' as const }),
      ...(hasOnlyBackups && { fix }),
    }
  })
}

export async function warnAboutUnmountedFolders(run: DeploymentRun, change: PlannedConfigChange): Promise<void> {
  if (run.target.isRehearsal === true) return
  const { after, managedEntries, nodes } = change
  for (const [id, storage] of parsePveStorageCfg(after['storage.cfg'])) {
    const mustOutliveNode = storage.isSet('shared') || storage.list('content').includes('backup')
    if (!mustOutliveNode || managedEntries['storage.cfg']?.includes(id) !== true) continue
    const found = await mapConcurrently(nodes, (node) => isStorageOnRootFileSystem(run.commands, node, storage))
    const affected = nodes.filter((_, index) => found[index]).join(', ')
    if (affected !== '')
      reportDeploymentWarningsOnce(run, [
        `the storage "${id}" is on the root file system of ${affected}; mount a share or disk at ${storage.value('path')}, and write  mountpoint: true  for it in services/proxmox.yaml`,
      ])
  }
}

/** Fingerprints by storage ID. */
type Keys = ReadonlyMap<string, string>

export async function checkBackupKeys(run: DeploymentRun, change: PlannedConfigChange): Promise<PveConfigProblem[]> {
  const { node, before, after, managedEntries } = change
  const written = change.storageSecrets.flatMap((file) => {
    const id = parseBackupKeyPath(file.path)
    return id === undefined ? [] : [[id, fingerprintLabKey(run.target, file, run.secrets)] as const]
  })
  const servers = [...parsePveStorageCfg(after['storage.cfg']).values()].filter(({ type }) => type === 'pbs')
  if (written.length === 0 && (servers.length === 0 || before['storage.cfg'] === after['storage.cfg'])) return []
  const keys = await queryBackupKeys(run.commands, node)
  const unknown = written.flatMap(([id, key]) => (key === null ? [`"${id}"`] : []))
  const isInLab = (id: string) =>
    Object.values(run.target.hosts).some((bundle) => findBundleFileByPath(bundle, backupKeyPath(id)) !== null)
  if (unknown.length > 0 && keys.size > 0)
    reportDeploymentWarningsOnce(run, [
      `without the secrets, quorate cannot tell whether the key of ${unknown.join(', ')} replaces one that backups need`,
    ])
  for (const { id } of servers)
    if (managedEntries['storage.cfg']?.includes(id) === true && keys.has(id) && !isInLab(id))
      reportDeploymentWarningsOnce(run, [
        `backups on "${id}" are encrypted with ${backupKeyPath(id)}, which a rebuild would not install; write  encrypted: true  and keep that key as the secret proxmox.storage.${id}.key`,
      ])
  if (unknown.length > 0) return []
  const newKeys = new Map([...keys, ...written.map(([id, key]) => [id, key ?? ''] as const)])
  const losses: PveConfigProblem[] = []
  for (const [id, key] of findDroppedKeys(change, keys, newKeys)) {
    const need = await describeNeed(run, change, id, key)
    if (need === null) continue
    const isReplaced = newKeys.get(id) !== key
    losses.push({
      what: `the encryption key ${abbreviateFingerprint(key)} of "${id}" would ${isReplaced ? 'be replaced' : 'no longer belong to a storage'}, but ${need}; the nodes would keep it only as ${isReplaced ? replacedBackupKeyPath(key) : backupKeyPath(id)}`,
      fix: `keep the old key in the lab, as "Use an existing key" and "Replace a key" in quorate's docs/backups.md show`,
      accept: `key@${id}`,
    })
  }
  return losses
}

/**
 * Returns the keys that are overwritten, or whose storage is removed while its place stays in use. A key is not dropped if another
 * storage in its place has it, and neither is the key of a place that the cluster no longer uses.
 */
function findDroppedKeys({ before, after }: PveConfigChange, keys: Keys, newKeys: Keys): Keys {
  const oldStorages = parsePveStorageCfg(before['storage.cfg'])
  const storages = [...parsePveStorageCfg(after['storage.cfg']).values()]
  const dropped = new Map<string, string>()
  for (const [id, key] of keys) {
    const old = oldStorages.get(id)
    const heirs = storages.filter((each) => old !== undefined && describeBackupPlace(each) === describeBackupPlace(old))
    if (heirs.some((heir) => newKeys.get(heir.id) === key)) continue
    const isRemoved = old?.type === 'pbs' && !storages.some((each) => each.id === id)
    if (newKeys.get(id) !== key || (isRemoved && heirs.length > 0)) dropped.set(id, key)
  }
  return dropped
}

/** Returns null if no backup needs the key. Protected backups count too. */
async function describeNeed(run: Hosts, change: PlannedConfigChange, id: string, key: string): Promise<string | null> {
  const { before, after, joined } = change
  const [old, next] = [before, after].map((files) => parsePveStorageCfg(files['storage.cfg']).get(id))
  const backups =
    old === undefined ? 'the nodes do not have the storage yet' : await listBackupsOnStorage(run.commands, joined, old)
  if (typeof backups === 'string') return `backups may need it, and they cannot be listed (${backups})`
  const needing = backups.filter(
    (backup) =>
      backup.isUnfinished === true || (backup.keyFingerprint !== undefined && readsBackup(key, backup) !== 'no'),
  )
  const newest = needing.toSorted((a, b) => b.createdAt - a.createdAt)[0]
  if (newest !== undefined) return `it is needed for ${pluralize(needing.length, 'backup')}, such as ${newest.id}`
  const isMoved = old !== undefined && next !== undefined && describeBackupPlace(old) !== describeBackupPlace(next)
  return isMoved ? `backups in ${describeBackupPlace(next)} may need it, and they cannot be listed yet` : null
}
