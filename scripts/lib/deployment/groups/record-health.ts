/** Wraps group views to record their latest health, so that a failure can be reported with its cause. */
import type { GroupHealth, GroupView } from './group-health.ts'

export interface HealthRecorder {
  readonly views: readonly GroupView[]
  /** The latest result of each given view that has been checked. */
  lastResults(selected: readonly GroupView[]): readonly (readonly [GroupView, GroupHealth])[]
}

/** `onResult` is called with each result as it arrives. */
export function recordGroupHealth(
  views: readonly GroupView[],
  onResult: (health: GroupHealth) => void,
): HealthRecorder {
  const lastResults = new Map<GroupView, GroupHealth>()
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
