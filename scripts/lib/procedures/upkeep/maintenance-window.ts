/** The weekly maintenance window in which unattended updates may run. Pure. */
import { findStopReason } from '../../hosts/stop.ts'
import type { DowntimeRequest } from './request.ts'

const weekdays = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat']
const minutesPerDay = 24 * 60
const dayMs = 86_400_000

export interface MaintenanceWindow {
  /** Minutes since Sunday 00:00 UTC. */
  readonly start: number
  readonly minutes: number
}

/**
 * Parses a window such as "Sun 03:00-05:00", which the schema has validated. If the end is before the start, the window
 * extends past midnight.
 */
export function parseMaintenanceWindow(window: string): MaintenanceWindow {
  const [from = 0, to = 0] = [...window.matchAll(/(\d\d):(\d\d)/g)].map(
    ([, hours, minutes]) => Number(hours) * 60 + Number(minutes),
  )
  return {
    start: weekdays.indexOf(window.slice(0, 3)) * minutesPerDay + from,
    minutes: (to - from + minutesPerDay) % minutesPerDay || minutesPerDay,
  }
}

/** `now` is in milliseconds since 1970. */
export function isInMaintenanceWindow(window: string | undefined, now: number): boolean {
  if (window === undefined) return false
  const { start, minutes } = parseMaintenanceWindow(window)
  const at = new Date(now)
  const since = at.getUTCDay() * minutesPerDay + at.getUTCHours() * 60 + at.getUTCMinutes() - start
  return (since + 14 * minutesPerDay) % (7 * minutesPerDay) < minutes
}

/** One week's window, as times in ISO 8601 format. */
export interface PastWindow {
  readonly start: string
  readonly end: string
}

/** The latest window that has ended. `now` is in milliseconds since 1970. */
export function findLastWindow(window: string, now: number): PastWindow {
  const { start, minutes } = parseMaintenanceWindow(window)
  // 4 January 1970 was a Sunday.
  const firstEnd = Date.UTC(1970, 0, 4, 0, start + minutes)
  const end = firstEnd + Math.floor((now - firstEnd) / (7 * dayMs)) * 7 * dayMs
  return { start: new Date(end - minutes * 60_000).toISOString(), end: new Date(end).toISOString() }
}

/** The window for which a run is too late, if one has ended within the last day. */
export function findJustEndedWindow(window: string, now: number): PastWindow | undefined {
  const last = findLastWindow(window, now)
  return now - Date.parse(last.end) < dayMs ? last : undefined
}

/** Why no further host may be updated, or null. */
export function describeEndOfRun(request: DowntimeRequest, now: number): string | null {
  const { lab, unattended } = request
  if (unattended && !isInMaintenanceWindow(lab.upkeep?.window, now)) return 'the maintenance window has ended'
  return findStopReason({ ...request, clock: { now: () => now } })?.what ?? null
}
