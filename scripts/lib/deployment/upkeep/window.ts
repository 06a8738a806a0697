/** When updates may run with nobody watching. Pure. */
const days = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat']
const day = 24 * 60

export interface Window {
  /** Minutes since Sunday 00:00 UTC. */
  readonly start: number
  readonly minutes: number
}

/** "Sun 03:00-05:00", as the schema lets it be. One that ends before it begins goes past midnight. */
export function parseWindow(window: string): Window {
  const [from = 0, to = 0] = [...window.matchAll(/(\d\d):(\d\d)/g)].map(
    ([, hours, minutes]) => Number(hours) * 60 + Number(minutes),
  )
  return { start: days.indexOf(window.slice(0, 3)) * day + from, minutes: (to - from + day) % day || day }
}

/** `now`: milliseconds since 1970. */
export function isInWindow(window: string | undefined, now: number): boolean {
  if (window === undefined) return false
  const { start, minutes } = parseWindow(window)
  const at = new Date(now)
  const since = at.getUTCDay() * day + at.getUTCHours() * 60 + at.getUTCMinutes() - start
  return (since + 14 * day) % (7 * day) < minutes
}
