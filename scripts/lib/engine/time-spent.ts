/** Breaks down a run's duration by activity, based on the events it reports. */
import type { Clock } from '../clock.ts'
import type { DeployEvent, DeployEventListener } from '../hosts/event.ts'

/** The activities, in the order in which they are printed. */
const activities = [
  'to inspect and plan',
  'to install packages',
  'to pull images',
  'to create guests',
  'for other work on guests',
  'to upload and validate files',
  'to monitor changes',
  'to roll back',
  'for the rest',
] as const
type Activity = (typeof activities)[number]

export interface DeploymentTimeBreakdown {
  /** Records the time and forwards every event. */
  readonly report: DeployEventListener
  /** For example "54 s: 4 s to inspect and plan, 36 s to monitor changes, 14 s for the rest". */
  text(): string
}

/**
 * Starts measuring now. While a step is being monitored, all time counts as monitoring, whatever else runs
 * concurrently.
 */
export function trackDeploymentTimeByActivity(clock: Clock, report: DeployEventListener): DeploymentTimeBreakdown {
  const startedAt = clock.now()
  const spent = new Map<Activity, number>()
  const monitoredSteps = new Set<number>()
  const failedSteps = new Set<number>()
  let [last, isPlanned] = [startedAt, false]
  const add = (activity: Activity) => {
    const now = clock.now()
    spent.set(activity, (spent.get(activity) ?? 0) + now - last)
    last = now
  }
  /** The activity that the time before this event is attributed to. */
  const activityBefore = (event: DeployEvent): Activity => {
    if (failedSteps.size > 0) return 'to roll back'
    if (monitoredSteps.size > 0) return 'to monitor changes'
    if (event.kind === 'installing')
      return /^pull(?:ing|ed) /.test(event.detail) ? 'to pull images' : 'to install packages'
    if (event.kind === 'guest') return event.isCreation === true ? 'to create guests' : 'for other work on guests'
    if (!isPlanned) return 'to inspect and plan'
    const isStaging = event.kind === 'phase' && ['staged', 'validated'].includes(event.phase)
    return isStaging ? 'to upload and validate files' : 'for the rest'
  }
  return {
    report(event) {
      add(activityBefore(event))
      if (event.kind === 'planned') isPlanned = true
      if (event.kind === 'failed') failedSteps.add(event.step)
      // A step that is staged again is being retried.
      if (event.kind === 'phase' && event.phase === 'staged' && !event.isRollback) failedSteps.delete(event.step)
      if (event.kind === 'phase' && event.phase === 'activated') monitoredSteps.add(event.step)
      if (event.kind === 'phase' && event.phase === 'probed') monitoredSteps.delete(event.step)
      report(event)
    },
    text() {
      add(failedSteps.size > 0 ? 'to roll back' : 'for the rest')
      const seconds = (ms: number) => Math.round(ms / 1000)
      const parts = activities.flatMap((activity) => {
        const duration = seconds(spent.get(activity) ?? 0)
        return duration === 0 ? [] : [`${duration} s ${activity}`]
      })
      const all = `${seconds(last - startedAt)} s`
      return parts.length === 0 ? all : `${all}: ${parts.join(', ')}`
    },
  }
}
