/** The weekly maintenance window in which unattended updates may run. Pure. */
import { findStopReason } from '../../hosts/stop.ts'
import type { DowntimeRequest } from './request.ts'

const weekdays = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat']
const minutesPerDay = 24 * 60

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

/** Why no further host may be updated, or null. */
export function describeEndOfRun(request: DowntimeRequest, now: number): string | null {
  const { lab, unattended } = request
  if (unattended && !isInMaintenanceWindow(lab.upkeep?.window, now)) return 'the maintenance window has ended'
  return findStopReason({ ...request, clock: { now: () => now } })?.what ?? null
}
