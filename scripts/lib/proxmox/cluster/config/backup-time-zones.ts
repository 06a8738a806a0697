/**
 * Finds the time zone in which backups are pruned. Days, weeks and months are local ones: those of the node for files
 * (pve-storage 9.1.7, Storage.pm), and those of the server for Proxmox Backup Server (pbs-datastore, prune.rs). Pure.
 */

/** Adds a time zone's offset to a Unix time in seconds. */
export type ToLocalTime = (seconds: number) => number

interface DatedVolume {
  readonly volume: string
  /** Unix time in seconds. */
  readonly time: number
}

/** In seconds: every quarter of an hour from UTC−12 to UTC+14, beginning with UTC. */
const offsets = Array.from({ length: 26 * 4 + 1 }, (_, index) => (index - 12 * 4) * 900).toSorted(
  (a, b) => Math.abs(a) - Math.abs(b),
)

/**
 * Returns the one time zone that the names of the backups reveal, with its daylight saving time. Otherwise returns all,
 * because Proxmox VE does not report that of a backup server. `backups` are sorted oldest first.
 */
export function listPossibleTimeZones(backups: readonly DatedVolume[]): readonly ToLocalTime[] {
  const known = new Map(backups.map((backup) => [backup.time, readOffset(backup)]))
  if ([...known.values()].some((offset) => !offsets.includes(offset)))
    return offsets.map((offset) => (time) => time + offset)

  const newest = [...known.values()].at(-1) ?? 0
  return [(time) => time + (known.get(time) ?? newest)]
}

/** A node derives a file's time by reading its name as local time (archive_info). Returns NaN for other names. */
function readOffset({ volume, time }: DatedVolume): number {
  const [, date, clock] = /-(\d{4}_\d\d_\d\d)-(\d\d_\d\d_\d\d)\.[^/]+$/.exec(volume) ?? []
  if (date === undefined || clock === undefined) return Number.NaN
  return Date.parse(`${date.replaceAll('_', '-')}T${clock.replaceAll('_', ':')}Z`) / 1000 - time
}
