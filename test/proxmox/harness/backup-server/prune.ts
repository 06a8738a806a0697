/** The retention rules of the backup server's test double. Like the real server, it counts in its local time. */

const formats = new Map<string, Intl.DateTimeFormat>()

/** Returns a text such as "2026-03-01 21:00:00". */
export function formatLocalTime(time: number, timeZone: string): string {
  const format =
    formats.get(timeZone) ?? new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'medium' })
  formats.set(timeZone, format)
  return format.format(time * 1000)
}

/** In the order in which they apply. Each function names the period that a time is in. */
const periods: Readonly<Record<string, (local: string, time: number) => string>> = {
  'keep-last': (_local, time) => String(time),
  'keep-hourly': (local) => local.slice(0, 13),
  'keep-daily': (local) => local.slice(0, 10),
  // Weeks start on Monday, and the epoch was a Thursday.
  'keep-weekly': (local) => String(Math.floor((Date.parse(local.slice(0, 10)) / 86_400_000 + 3) / 7)),
  'keep-monthly': (local) => local.slice(0, 7),
  'keep-yearly': (local) => local.slice(0, 4),
}

/**
 * Takes the times of a group's unprotected backups, and returns those to keep. Each option keeps the newest backup of
 * that many periods, and skips the periods in which an earlier option keeps one (proxmox-backup,
 * pbs-datastore/src/prune.rs, compute_prune_info and mark_selections). Without options, all are kept
 * (src/api2/admin/datastore.rs, prune).
 */
export function selectTimesToKeep(
  times: readonly number[],
  options: URLSearchParams,
  timeZone: string,
): readonly number[] {
  const rules = Object.entries(periods).filter(([option]) => Number(options.get(option)) > 0)
  if (rules.length === 0) return times
  const kept: number[] = []
  let undecided = times.toSorted((a, b) => b - a)
  for (const [option, namePeriod] of rules) {
    const names = new Map(times.map((time) => [time, namePeriod(formatLocalTime(time, timeZone), time)]))
    const period = (time: number) => names.get(time)
    const covered = new Set(kept.map(period))
    const chosen = [...new Set(undecided.map(period))]
      .filter((name) => !covered.has(name))
      .slice(0, Number(options.get(option)))
    kept.push(...chosen.flatMap((name) => undecided.find((time) => period(time) === name) ?? []))
    undecided = undecided.filter((time) => !chosen.includes(period(time)))
  }
  return kept
}
