/** Records the latest health check result of each group, so that a failure can be reported with its cause. */
import type { AvailabilityGroupHealth, GroupHealthCheckSpec } from './group-health.ts'

export interface GroupHealthRecorder {
  readonly views: readonly GroupHealthCheckSpec[]
  /** The latest result of each selected group. Groups that were never checked are omitted. */
  lastResults(
    selected: readonly GroupHealthCheckSpec[],
  ): readonly (readonly [GroupHealthCheckSpec, AvailabilityGroupHealth])[]
}

/** `onResult` is called with each result as it arrives. */
export function recordGroupHealth(
  views: readonly GroupHealthCheckSpec[],
  onResult: (health: AvailabilityGroupHealth) => void,
): GroupHealthRecorder {
  const lastResults = new Map<GroupHealthCheckSpec, AvailabilityGroupHealth>()
  return {
    views: views.map((view) => ({
      ...view,
      onResult: (health) => {
        lastResults.set(view, health)
        onResult(health)
      },
    })),
    lastResults: (selected) =>
      selected.flatMap((view) => {
        const health = lastResults.get(view)
        return health === undefined ? [] : [[view, health] as const]
      }),
  }
}
