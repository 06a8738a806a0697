/** Which backups a retention keeps, as Proxmox VE decides it (pve-storage 9.1.7, Storage.pm prune_mark_backup_group). Pure. */

/** In the order in which they are applied. */
const periods = ['last', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'] as const
type Period = (typeof periods)[number]

/** Null keeps all backups. */
export type Retention = Readonly<Record<Period, number>> | null

/** "keep-daily=7,keep-weekly=4". */
export function parseRetention(text = ''): Retention {
  const count = (name: string) => Number(new RegExp(`keep-${name}=(\\d+)`).exec(text)?.[1] ?? 0)
  if (count('all') > 0 || periods.every((period) => count(period) === 0)) return null
  return Object.fromEntries(periods.map((period) => [period, count(period)])) as Retention
}

export function formatRetention(retention: Retention): string {
  if (retention === null) return 'keep-all=1'
  return periods.flatMap((period) => (retention[period] === 0 ? [] : [`keep-${period}=${retention[period]}`])).join(',')
}

/** A lab backs up at most once a day, so it keeps the last N backups by keeping N days. */
function countDays({ last, hourly, daily }: NonNullable<Retention>): number {
  return last + hourly + daily
}

/** Whether `other` keeps backups that `retention` does not. */
export function keepsMore(other: Retention, retention: Retention): boolean {
  if (retention === null || other === null) return retention !== null
  const longer = ['weekly', 'monthly', 'yearly'] as const
  return countDays(other) > countDays(retention) || longer.some((period) => other[period] > retention[period])
}

/** The value of "keep" in a lab that keeps what each of these does. Null if one keeps everything. */
export function suggestKeep(all: readonly Retention[]): string | null {
  const limited = all.filter((retention) => retention !== null)
  if (limited.length < all.length) return null
  const maximum = (period: Period) => Math.max(...limited.map((retention) => retention[period]))
  const days = Math.max(...limited.map(countDays))
  const counts = { days, weeks: maximum('weekly'), months: maximum('monthly'), years: maximum('yearly') }
  const given = Object.entries(counts).flatMap(([key, count]) => (count === 0 ? [] : [`${key}: ${count}`]))
  return `{ ${given.join(', ')} }`
}

const daySeconds = 86_400

/** By UTC, so a backup near midnight may count for another day than on a node in another time zone. */
const periodIds: Readonly<Record<Period, (seconds: number) => number | string>> = {
  last: (seconds) => seconds,
  hourly: (seconds) => Math.floor(seconds / 3600),
  daily: (seconds) => Math.floor(seconds / daySeconds),
  // The epoch began on a Thursday, and a week begins on Monday.
  weekly: (seconds) => Math.floor((seconds / daySeconds + 3) / 7),
  monthly: (seconds) => new Date(seconds * 1000).toISOString().slice(0, 7),
  yearly: (seconds) => new Date(seconds * 1000).getUTCFullYear(),
}

/** Of one guest's unprotected backups, given by their times in seconds, those that pruning removes. */
export function findPruned(times: readonly number[], retention: Retention): readonly number[] {
  if (retention === null) return []
  const newestFirst = times.toSorted((a, b) => b - a)
  const marks = new Map<number, 'keep' | 'remove'>()
  for (const period of periods) {
    const idOf = periodIds[period]
    const covered = new Set(newestFirst.filter((time) => marks.get(time) === 'keep').map(idOf))
    const kept = new Set<number | string>()
    for (const time of retention[period] === 0 ? [] : newestFirst) {
      if (marks.has(time) || covered.has(idOf(time))) continue
      if (!kept.has(idOf(time)) && kept.size >= retention[period]) break
      marks.set(time, kept.has(idOf(time)) ? 'remove' : 'keep')
      kept.add(idOf(time))
    }
  }
  return newestFirst.filter((time) => marks.get(time) !== 'keep')
}
