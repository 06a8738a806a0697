/**
 * Existing backups that the lab's jobs would prune. After each backup Proxmox VE prunes all backups of the guest on that storage by the retention of the job
 * that has just run, whoever created them (pve-manager 9.2.11, VZDump.pm).
 */
import { FailureError } from '../../../failure.ts'
import { allOf } from '../../all-of.ts'
import { rowsIn, textOf } from '../api.ts'
import { printed } from '../../host/commands.ts'
import type { Session } from '../../host/session.ts'
import { askProxmox } from '../ask-proxmox.ts'
import { abbreviate, parseRecords, parseSections, splitList } from './config-files.ts'
import type { Config, ConfigChange, Objection, Section } from './config-files.ts'
import { findPruned, formatRetention, keepsMore, parseRetention, suggestKeep, type Retention } from './retention.ts'
import { isOnNode, isSharedStorage, parseStorages } from './storages.ts'

/** A guest whose backups on a storage get a new or a shorter retention. */
export interface RetentionChange {
  readonly vmid: string
  readonly storage: string
  readonly job: string
  readonly retention: Retention
  /** What has decided until now how long its backups are kept. */
  readonly rules: readonly Rule[]
}

interface Rule {
  /** lab: the lab's own job. job: another job. storage: the storage's setting, for backups that no job covers. */
  readonly kind: 'lab' | 'job' | 'storage'
  readonly id: string
  readonly retention: Retention
}

export interface ExistingBackup {
  readonly vmid: string
  readonly volume: string
  /** Seconds since 1970. */
  readonly time: number
}

/** `formerJobs`: the jobs that the lab had until now. */
export function findRetentionChanges(
  { before, after, ours }: ConfigChange,
  formerJobs: readonly string[],
): readonly RetentionChange[] {
  const labJobs = new Set([...formerJobs, ...(ours['jobs.cfg'] ?? [])])
  const oldJobs = [...parseSections(before['jobs.cfg']).values()].filter(({ type }) => type === 'vzdump')
  const jobs = [...parseSections(after['jobs.cfg']).values()].filter(({ id }) => ours['jobs.cfg']?.includes(id))
  const storages = parseStorages(before['storage.cfg'])
  return jobs.flatMap((job) => {
    const [storage, retention] = [storageOf(job), parseRetention(job.get('prune-backups'))]
    const ofStorage = storages.get(storage)?.get('prune-backups')
    return job.list('vmid').flatMap((vmid): readonly RetentionChange[] => {
      const covering = oldJobs.filter((old) => storageOf(old) === storage && covers(old, vmid, before))
      const rules = covering.map(({ id, get }): Rule => {
        const kept = get('remove') === '0' ? null : parseRetention(get('prune-backups') ?? ofStorage)
        return { kind: labJobs.has(id) ? 'lab' : 'job', id, retention: kept }
      })
      const own = rules.filter(({ kind }) => kind === 'lab')
      if (own.length > 0 && !own.some((rule) => keepsMore(rule.retention, retention))) return []
      const fallback: Rule = { kind: 'storage', id: storage, retention: parseRetention(ofStorage) }
      return [
        { vmid, storage, job: job.id, retention, rules: own.length > 0 ? own : rules.length > 0 ? rules : [fallback] },
      ]
    })
  })
}

function storageOf(job: Section): string {
  return job.get('storage') ?? 'local'
}

function covers({ get, isSet, list }: Section, vmid: string, config: Config): boolean {
  if (isSet('all')) return !list('exclude').includes(vmid)
  const pools = parseRecords(config['user.cfg'], 'pool').filter(([name]) => name === get('pool'))
  return [...list('vmid'), ...pools.flatMap(([, , members = '']) => splitList(members))].includes(vmid)
}

/** The unprotected backups on a storage, on all of `nodes` that have it. Returns the reason if they cannot be listed. */
export async function listBackups(
  session: Session,
  nodes: readonly string[],
  storage: Section,
): Promise<readonly ExistingBackup[] | string> {
  const having = nodes.filter((node) => isOnNode(storage, node))
  try {
    const lists = await allOf(isSharedStorage(storage) ? having.slice(0, 1) : having, async (node) => {
      const call = ['pvesh', 'get', `/nodes/${node}/storage/${storage.id}/content`, '--content', 'backup']
      const answer = await askProxmox(session, node, [...call, '--output-format', 'json'])
      return rowsIn(node, printed(node, `listing them on ${node}`, answer))
    })
    return lists
      .flat()
      .filter((row) => !['1', 'true'].includes(JSON.stringify(row['protected'] ?? 0).replaceAll('"', '')))
      .map((row) => ({ vmid: textOf(row['vmid']), volume: textOf(row['volid']), time: Number(row['ctime']) || 0 }))
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return error.failure.what
  }
}

/** `backups`: those on the change's storage; null if they are unknown. `now`: milliseconds. Null if nothing is lost. */
export function findBackupLoss(
  { vmid, storage, job, retention, rules }: RetentionChange,
  backups: readonly ExistingBackup[] | null,
  now: number,
): Objection | null {
  const own = backups?.filter((backup) => backup.vmid === vmid).toSorted((a, b) => a.time - b.time)
  const pruned = findPruned([...(own ?? []).map(({ time }) => time), Math.floor(now / 1000)], retention)
  const next = own?.filter(({ time }) => pruned.includes(time)) ?? []
  const longer = rules.filter((rule) => keepsMore(rule.retention, retention))
  // Another job goes on creating backups. A storage that keeps all is the default, and says nothing about what is on it.
  const isAtRisk = (rule: Rule) =>
    rule.kind === 'job' || (own === undefined ? rule.kind === 'lab' || rule.retention !== null : own.length > 0)
  const isManual = rules[0]?.kind === 'storage' && own !== undefined && own.length > 0
  if (next.length === 0 && !isManual && !longer.some(isAtRisk)) return null
  const keep = longer.length === 0 ? null : suggestKeep([retention, ...longer.map((rule) => rule.retention)])
  const what = [
    `the job ${job} would prune all backups of guest ${vmid} on "${storage}" to ${formatRetention(retention)}`,
    ...longer.map(describeRule),
    ...listVolumes('its next run would remove', next),
    ...listVolumes('later runs would remove', own?.filter((backup) => !next.includes(backup)) ?? []),
  ]
  const fixes = [
    ...(keep === null ? [] : [`write  keep: ${keep}  under "backups" in services/proxmox.yaml`]),
    'protect the backups that have to stay (Backup, Change Protection)',
    'back up to another storage',
  ]
  return { what: what.join('; '), fix: fixes.join(', or '), accept: `backups@${vmid}` }
}

function describeRule({ kind, id, retention }: Rule): string {
  const who = { lab: 'until now the lab had', job: `the job ${id} has`, storage: `the storage has` }[kind]
  return `${who} ${formatRetention(retention)}`
}

function listVolumes(lead: string, backups: readonly ExistingBackup[]): readonly string[] {
  const volumes = backups.map(({ volume }) => volume)
  return volumes.length === 0 ? [] : [`${lead} ${abbreviate(volumes, 20)}`]
}
