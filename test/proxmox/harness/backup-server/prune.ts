/** The retention rules of the backup server's test double, whose time zone is UTC. */

const daySeconds = 86_400
const isoPrefix = (length: number) => (time: number) => new Date(time * 1000).toISOString().slice(0, length)

/** In the order in which they apply. Each function names the period that a time is in. */
const periods: Readonly<Record<string, (time: number) => string>> = {
  'keep-last': String,
  'keep-hourly': isoPrefix(13),
  'keep-daily': isoPrefix(10),
  // Weeks start on Monday, and the epoch was a Thursday.
  'keep-weekly': (time) => String(Math.floor((time / daySeconds + 3) / 7)),
  'keep-monthly': isoPrefix(7),
  'keep-yearly': isoPrefix(4),
}

/**
 * Takes the times of a group's unprotected backups, and returns those to keep. Each option keeps the newest backup of
 * that many periods, and skips the periods in which an earlier option keeps one (proxmox-backup,
 * pbs-datastore/src/prune.rs, compute_prune_info and mark_selections). Without options, all are kept
 * (src/api2/admin/datastore.rs, prune).
 */
export function selectTimesToKeep(times: readonly number[], options: URLSearchParams): readonly number[] {
  const rules = Object.entries(periods).filter(([option]) => Number(options.get(option)) > 0)
  if (rules.length === 0) return times
  const kept: number[] = []
  let undecided = times.toSorted((a, b) => b - a)
  for (const [option, period] of rules) {
    const covered = new Set(kept.map(period))
    const chosen = [...new Set(undecided.map(period))]
      .filter((name) => !covered.has(name))
      .slice(0, Number(options.get(option)))
    kept.push(...chosen.flatMap((name) => undecided.find((time) => period(time) === name) ?? []))
    undecided = undecided.filter((time) => !chosen.includes(period(time)))
  }
  return kept
}
