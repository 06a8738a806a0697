/**
 * Finds existing backups that the lab's backup jobs would prune. After each backup, Proxmox VE applies that job's
 * retention to all backups of the guest in the same place, no matter what created them (pve-manager 9.2.11, VZDump.pm).
 * Pure.
 */
import { parsePveSections, type PveSection } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import {
  describeBackupPlace,
  isSamePlaceOnAnyServer,
  parsePveStorageCfg,
} from '../../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { readPauseTime, resumePruning } from '../../../../../renderers/shared/formats/paused-pruning.ts'
import { unique, unlessEmpty } from '../../../../../renderers/shared/collections.ts'
import { formatTruncatedList } from '../../../../../renderers/shared/words.ts'
import { backupJobStorage, coversGuest, mapGuestPools, parseBackupJobs, selectsGuest } from './backup-coverage.ts'
import { listPossibleTimeZones, type ToLocalTime } from './backup-time-zones.ts'
import type { PveConfigChange, PveConfigFiles, PveConfigProblem } from './config-files.ts'
import { isLeavingJob } from './leaving-jobs.ts'
import {
  estimateRetentionSeconds,
  predictPrunedBackups,
  formatBackupRetention,
  retentionKeepsMoreBackups,
  parseBackupRetention,
  suggestBackupKeepSetting,
  type BackupRetention,
} from './retention.ts'

/** A backup job, and what it prunes. */
export interface PruningJob {
  readonly id: string
  readonly section: PveSection
  readonly storage: string
  readonly place: string
  /** While the job is paused, the retention that it will get back. */
  readonly retention: BackupRetention
  /** Unix time in seconds. Null unless its pruning is paused. */
  readonly pausedAt: number | null
}

/** What a job pruned before it stopped or moved. The nodes store this for the lab's jobs, so that a revert deploys. */
export interface FormerJob {
  readonly id: string
  readonly place: string
  /** As in jobs.cfg. */
  readonly retention: string
  readonly vmids: readonly string[]
  /** Set if only this guest has left the job. Its newest backup was then from this Unix time in seconds. */
  readonly guest?: { readonly name: string; readonly newestBackupAt: number }
}

/** A guest whose backups in a place get a new or shorter retention. */
export interface BackupRetentionChange {
  readonly vmid: string
  readonly storage: string
  readonly place: string
  readonly job: string
  readonly retention: BackupRetention
  /** The retention rules that have applied to these backups until now. */
  readonly rules: readonly RetentionRule[]
  /**
   * Set if the backups may be those of a job with this retention: one that was disabled or moved, or that ran on the
   * cluster from which the guest has just been restored. With "other-server", it used another server's name. With
   * "unreached-place", it may never have got there.
   */
  readonly formerJob?: 'same-place' | 'other-server' | 'unreached-place' | undefined
  /** Unix time in seconds since which the job has backed up to this place without pruning. */
  readonly pausedAt?: number | undefined
  /** Unix time in seconds at which "destroy" took the guest out of the lab. Set if it may have had this job until then. */
  readonly leftAt?: number
  /** Unix time in seconds. A job that kept no more than this one has covered the backups up to then. */
  readonly coveredUntil?: number
  /** Replaces the usual advice. */
  readonly fix?: string
}

interface RetentionRule {
  /** lab: a job of the lab. job: any other job. storage: its own setting, which applies if no job covers the guest. */
  readonly kind: 'lab' | 'job' | 'storage'
  readonly id: string
  readonly retention: BackupRetention
}

export interface ExistingBackup {
  readonly vmid: string
  readonly volume: string
  /** Unix time in seconds. */
  readonly time: number
}

export interface BackupHistory {
  readonly nodesByVmid?: ReadonlyMap<string, string>
  readonly formerJobs?: readonly FormerJob[]
  /** A place that could not be listed, so the lab's jobs may never have reached it. */
  readonly unreachedPlace?: string
}

export function listPruningJobs(config: Pick<PveConfigFiles, 'jobs.cfg' | 'storage.cfg'>): readonly PruningJob[] {
  const storages = parsePveStorageCfg(config['storage.cfg'])
  return parseBackupJobs(config['jobs.cfg']).map((section) => {
    const { get } = parsePveSections(resumePruning(section.text))[0] ?? section
    const id = backupJobStorage(section)
    const storage = storages.get(id)
    const place = storage === undefined ? id : describeBackupPlace(storage)
    const setting = get('prune-backups') ?? storage?.get('prune-backups')
    const retention = get('remove') === '0' ? null : parseBackupRetention(setting)
    return { id: section.id, section, storage: id, place, retention, pausedAt: readPauseTime(section.text) }
  })
}

/** Returns the lab's jobs, and the other jobs that the change takes to another place. */
export function listAffectedJobs({ before, after, managedEntries }: PveConfigChange): readonly PruningJob[] {
  const oldStorages = parsePveStorageCfg(before['storage.cfg'])
  const storages = parsePveStorageCfg(after['storage.cfg'])
  return listPruningJobs(after).filter(({ id, storage, place }) => {
    if (managedEntries['jobs.cfg']?.includes(id) === true) return true
    const old = oldStorages.get(storage)
    return old !== undefined && storages.has(storage) && describeBackupPlace(old) !== place
  })
}

/** `previousJobs` are the IDs of the jobs that the lab had before this run. `allVmids` are for a job that lists none. */
export function findBackupRetentionChanges(
  change: PveConfigChange,
  previousJobs: readonly string[],
  allVmids: readonly string[],
  { nodesByVmid, formerJobs = [], unreachedPlace }: BackupHistory = {},
): readonly BackupRetentionChange[] {
  const { before, after, managedEntries } = change
  const managed = managedEntries['jobs.cfg'] ?? []
  const isLabJob = ({ id }: PruningJob) => managed.includes(id) || previousJobs.includes(id) || isLeavingJob({ id })
  const oldPools = mapGuestPools(before)
  const pools = mapGuestPools(after)
  const oldJobs = listPruningJobs(before)
  const oldStorages = [...parsePveStorageCfg(before['storage.cfg']).values()]
  const changes: BackupRetentionChange[] = []
  for (const { id, section, storage, place, retention } of listAffectedJobs(change)) {
    if (retention === null) continue
    const atPlace = oldJobs.filter((old) => old.place === place)
    const running = atPlace.filter((old) => old.pausedAt === null && !(isLabJob(old) && place === unreachedPlace))
    const ownSetting = oldStorages.find((each) => describeBackupPlace(each) === place)?.get('prune-backups')
    const fallback: RetentionRule = { kind: 'storage', id: storage, retention: parseBackupRetention(ownSetting) }
    const covers = (old: PruningJob) => (old.id === id && section.value('enabled') === '0' ? selectsGuest : coversGuest)
    const fix = `first change the storage or the retention of the job ${id} in the web interface`
    for (const vmid of unique([...section.list('vmid'), ...allVmids])) {
      // A disabled job counts, because nothing checks it when it is enabled in the web interface.
      if (!selectsGuest(section, { vmid, pool: pools.get(vmid) })) continue
      const guest = { vmid, node: nodesByVmid?.get(vmid), pool: oldPools.get(vmid) }
      // A job of the lab was checked for every node.
      const jobRules = running
        .filter((old) => covers(old)(old.section, isLabJob(old) ? { ...guest, node: undefined } : guest))
        .map((old): RetentionRule => ({ kind: isLabJob(old) ? 'lab' : 'job', id: old.id, retention: old.retention }))
      const labRules = unlessEmpty(jobRules.filter(({ kind }) => kind === 'lab'))
      if (labRules && !labRules.some((rule) => retentionKeepsMoreBackups(rule.retention, retention))) continue
      const rules = labRules ?? unlessEmpty(jobRules) ?? [fallback]
      const selecting = oldJobs.filter((old) => selectsGuest(old.section, guest))
      const former: PrunedPlace[] = selecting.filter((old) => old.pausedAt === null)
      for (const old of formerJobs)
        if (old.guest === undefined && old.vmids.includes(vmid))
          former.push({ place: old.place, retention: parseBackupRetention(old.retention) })
      const formerJob =
        jobRules.length > 0 ? undefined : classifyFormerJobs(former, { place, retention }, unreachedPlace)
      const pausedAt = selecting.find((old) => old.place === place && old.pausedAt !== null)?.pausedAt ?? undefined
      const found = { vmid, storage, place, job: id, retention, rules, formerJob, pausedAt }
      changes.push(managed.includes(id) ? found : { ...found, fix })
    }
  }
  return changes
}

type PrunedPlace = Pick<PruningJob, 'place' | 'retention'>

function classifyFormerJobs(
  jobs: readonly PrunedPlace[],
  { place, retention }: PrunedPlace,
  unreachedPlace: string | undefined,
): BackupRetentionChange['formerJob'] {
  const related = jobs.filter((job) => isSamePlaceOnAnyServer(job.place, place))
  if (related.length === 0 || related.some((job) => retentionKeepsMoreBackups(job.retention, retention)))
    return undefined
  if (!related.some((job) => job.place === place)) return 'other-server'
  return place === unreachedPlace ? 'unreached-place' : 'same-place'
}

/** A weekly job's newest backup is younger than this. */
const recentSeconds = 8 * 86_400

/**
 * `backups` are the unprotected backups in the affected place, or null if they are unknown. `now` is in milliseconds.
 * Returns null if no backup is lost.
 */
export function findBackupsLostToRetention(
  change: BackupRetentionChange,
  backups: readonly ExistingBackup[] | null,
  now: number,
): PveConfigProblem | null {
  const { vmid, storage, job, retention, rules, formerJob, pausedAt = Infinity, leftAt, coveredUntil, fix } = change
  const all = backups?.filter((backup) => backup.vmid === vmid).toSorted((a, b) => a.time - b.time)
  // The backups since the pause are the job's own.
  const guestBackups = all?.filter(({ time }) => time < pausedAt)
  const times = (guestBackups ?? []).map(({ time }) => time)
  if (coveredUntil !== undefined && backups !== null && times.every((time) => time <= coveredUntil)) return null

  const isRecent = (times.at(-1) ?? 0) > Math.min(now / 1000, pausedAt) - recentSeconds
  // A few monthly backups fit any counts, but the job would not have kept them for so long.
  const fitsPeriod = (times.at(-1) ?? 0) - (times[0] ?? 0) <= estimateRetentionSeconds(retention)
  const mayBeOwn =
    formerJob === 'same-place' ||
    (fitsPeriod && (formerJob === 'unreached-place' || (formerJob === 'other-server' && isRecent)))
  const zones = listPossibleTimeZones(all ?? [])
  const fitsRetention = (zone: ToLocalTime) => predictPrunedBackups(times, retention, zone).length === 0
  if (mayBeOwn && backups !== null && zones.some(fitsRetention)) return null

  // Such a job has left a recent backup. Those that were made by hand since its last run need not fit its counts.
  const wasInUse = leftAt !== undefined && (times.at(-1) ?? 0) > leftAt - recentSeconds
  if (wasInUse && (fitsPeriod || zones.some(fitsRetention))) return null

  // The job runs within a day. What an earlier job would prune by then is not lost to this one.
  const nextTimes = [...(all ?? []).map(({ time }) => time), Math.floor(now / 1000) + 86_400]
  const listLost = (zone: ToLocalTime) => {
    const pruneAtNextRun = (keepRules: BackupRetention) => predictPrunedBackups(nextTimes, keepRules, zone)
    const prunedAnyway = rules.flatMap((rule) => (rule.kind === 'job' ? pruneAtNextRun(rule.retention) : []))
    const pruned = pruneAtNextRun(retention).filter((time) => !prunedAnyway.includes(time))
    return guestBackups?.filter(({ time }) => pruned.includes(time)) ?? []
  }
  const zoneWithLoss = zones.find((zone) => listLost(zone).length > 0)
  const prunedNextRun = zoneWithLoss === undefined ? [] : listLost(zoneWithLoss)

  const longer = rules.filter((rule) => retentionKeepsMoreBackups(rule.retention, retention))
  // Backups of a job outside the lab are always at risk, because that job keeps creating them. A storage's keep-all
  // setting is only the default, so it is no evidence that backups exist.
  const isAtRisk = (rule: RetentionRule) =>
    rule.kind === 'job' ||
    (guestBackups === undefined ? rule.kind === 'lab' || rule.retention !== null : guestBackups.length > 0)
  const isManual = rules[0]?.kind === 'storage' && guestBackups !== undefined && guestBackups.length > 0
  if (prunedNextRun.length === 0 && !isManual && !longer.some(isAtRisk)) return null

  const what = [
    `the job ${job} would prune the backups of guest ${vmid} on "${storage}" with ${formatBackupRetention(retention)}`,
    ...longer.map(describeRule),
    ...listVolumes('its next run would remove', prunedNextRun),
    ...listVolumes('later runs would remove', guestBackups?.filter((backup) => !prunedNextRun.includes(backup)) ?? []),
  ]
  const fixes = [
    ...suggestRetentions(retention, longer, zoneWithLoss === undefined ? [] : times.map(zoneWithLoss)),
    'protect the backups that you want to keep (Backup, Change Protection)',
    'back up to another storage',
    ...(rules[0]?.kind === 'lab' ? [] : ["write  backup: false  in the guest's file"]),
  ]
  return { what: what.join('; '), fix: fix ?? fixes.join(', or '), accept: `backups@${vmid}` }
}

/** `times` are the local times of the backups that the next run would thin out. */
function suggestRetentions(retention: BackupRetention, longer: readonly RetentionRule[], times: number[]): string[] {
  const write = (keep: string) => `write  keep: ${keep}  under "backups" in services/proxmox.yaml`
  const counts = longer.flatMap((rule) => rule.retention ?? [])
  if (longer.length === 0 || retention === null) return []
  if (counts.length === longer.length) return [write(suggestBackupKeepSetting([retention, ...counts]))]
  const months = new Set(times.map((time) => new Date(time * 1000).toISOString().slice(0, 7))).size
  const keep = suggestBackupKeepSetting([retention, ...counts, { ...retention, monthly: months }])
  const keepAll = `${write('{ all: true }')} so that the job never prunes`
  if (months <= Math.max(1, retention.monthly)) return [keepAll]
  return [keepAll, `write  keep: ${keep}  and accept that they expire month by month`]
}

function describeRule({ kind, id, retention }: RetentionRule): string {
  const subject = { lab: 'the lab previously had', job: `the job ${id} has`, storage: `the storage has` }[kind]
  return `${subject} ${formatBackupRetention(retention)}`
}

function listVolumes(prefix: string, backups: readonly ExistingBackup[]): readonly string[] {
  const volumes = backups.map(({ volume }) => volume)
  return volumes.length === 0 ? [] : [`${prefix} ${formatTruncatedList(volumes, 3)}`]
}
