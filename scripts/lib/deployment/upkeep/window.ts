/** When updates may run with nobody watching. Pure. */
const days = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat']
const day = 24 * 60

/** `window`: "Sun 03:00-05:00" in UTC, as the schema lets it be; one that ends before it begins goes past midnight. `now`: milliseconds since 1970. */
export function isInWindow(window: string | undefined, now: number): boolean {
  if (window === undefined) return false
  const [from = 0, to = 0] = [...window.matchAll(/(\d\d):(\d\d)/g)].map(
    ([, hours, minutes]) => Number(hours) * 60 + Number(minutes),
  )
  const at = new Date(now)
  const since =
    (at.getUTCDay() - days.indexOf(window.slice(0, 3))) * day + at.getUTCHours() * 60 + at.getUTCMinutes() - from
  return (since + 14 * day) % (7 * day) < ((to - from + day) % day || day)
}
