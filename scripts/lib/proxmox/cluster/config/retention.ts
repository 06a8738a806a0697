/**
 * Computes which backups a retention setting keeps, as Proxmox VE does (pve-storage 9.1.7, Storage.pm
 * prune_mark_backup_group). Pure.
 */
import type { ToLocalTime } from './backup-time-zones.ts'

/** Listed in the order in which Proxmox VE applies them. */
const periods = ['last', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'] as const
type Period = (typeof periods)[number]

/** The number of backups to keep per period. Null keeps all backups. */
export type BackupRetention = Readonly<Record<Period, number>> | null

/** Parses a prune-backups value such as "keep-daily=7,keep-weekly=4". */
export function parseBackupRetention(text = ''): BackupRetention {
  const count = (name: string) => Number(new RegExp(`keep-${name}=(\\d+)`).exec(text)?.[1] ?? 0)
  if (count('all') > 0 || periods.every((period) => count(period) === 0)) return null
  return Object.fromEntries(periods.map((period) => [period, count(period)])) as BackupRetention
}

export function formatBackupRetention(retention: BackupRetention): string {
  if (retention === null) return 'keep-all=1'
  return periods.flatMap((period) => (retention[period] === 0 ? [] : [`keep-${period}=${retention[period]}`])).join(',')
}

/** A lab backs up at most once a day, so keeping N days is the same as keeping the last N backups. */
function countDays({ last, hourly, daily }: NonNullable<BackupRetention>): number {
  return last + hourly + daily
}

/** Whether `other` keeps backups that `retention` does not. */
export function retentionKeepsMoreBackups(other: BackupRetention, retention: BackupRetention): boolean {
  if (retention === null || other === null) return retention !== null
  const longer = ['weekly', 'monthly', 'yearly'] as const
  return countDays(other) > countDays(retention) || longer.some((period) => other[period] > retention[period])
}

/** Returns a value for the lab's "keep" setting that keeps as much as each given retention. */
export function suggestBackupKeepSetting(limited: readonly NonNullable<BackupRetention>[]): string {
  const maximum = (period: Period) => Math.max(...limited.map((retention) => retention[period]))
  const days = Math.max(...limited.map(countDays))
  const counts = { days, weeks: maximum('weekly'), months: maximum('monthly'), years: maximum('yearly') }
  const settings = Object.entries(counts).flatMap(([key, count]) => (count === 0 ? [] : [`${key}: ${count}`]))
  return `{ ${settings.join(', ')} }`
}

const daySeconds = 86_400

/** Returns the longest time between the first and the last backup that a daily or weekly job keeps. */
export function estimateRetentionSeconds(retention: BackupRetention): number {
  if (retention === null) return Infinity
  const { weekly, monthly, yearly } = retention
  return (7 * (countDays(retention) + weekly) + 31 * monthly + 366 * yearly) * daySeconds
}

/** Maps a local time to its period. */
const periodIds: Readonly<Record<Period, (seconds: number) => number | string>> = {
  last: (seconds) => seconds,
  hourly: (seconds) => Math.floor(seconds / 3600),
  daily: (seconds) => Math.floor(seconds / daySeconds),
  // The epoch began on a Thursday, and a week begins on Monday.
  weekly: (seconds) => Math.floor((seconds / daySeconds + 3) / 7),
  monthly: (seconds) => new Date(seconds * 1000).toISOString().slice(0, 7),
  yearly: (seconds) => new Date(seconds * 1000).getUTCFullYear(),
}

/** Takes the times (in seconds) of one guest's unprotected backups, and returns those that pruning removes. */
export function predictPrunedBackups(
  times: readonly number[],
  retention: BackupRetention,
  toLocalTime: ToLocalTime,
): readonly number[] {
  if (retention === null) return []
  const newestFirst = times.toSorted((a, b) => b - a)
  const marks = new Map<number, 'keep' | 'remove'>()
  for (const period of periods) {
    const periodId = (time: number) => periodIds[period](period === 'last' ? time : toLocalTime(time))
    const covered = new Set(newestFirst.filter((time) => marks.get(time) === 'keep').map(periodId))
    const kept = new Set<number | string>()
    for (const time of retention[period] === 0 ? [] : newestFirst) {
      if (marks.has(time) || covered.has(periodId(time))) continue
      if (!kept.has(periodId(time)) && kept.size >= retention[period]) break
      marks.set(time, kept.has(periodId(time)) ? 'remove' : 'keep')
      kept.add(periodId(time))
    }
  }
  return newestFirst.filter((time) => marks.get(time) !== 'keep')
}
