/** Records the latest health check result of each group, so that a failure can be reported with its cause. */
import type { AvailabilityGroupHealth, GroupHealthCheckSpec } from './group-health.ts'

export interface GroupHealthRecorder {
  readonly specs: readonly GroupHealthCheckSpec[]
  /** The latest result of each selected group. Groups that were never checked are omitted. */
  lastResults(
    selected: readonly GroupHealthCheckSpec[],
  ): readonly (readonly [GroupHealthCheckSpec, AvailabilityGroupHealth])[]
}

/** `onResult` is called with each result as it arrives. */
export function recordGroupHealth(
  specs: readonly GroupHealthCheckSpec[],
  onResult: (health: AvailabilityGroupHealth) => void,
): GroupHealthRecorder {
  const lastResults = new Map<GroupHealthCheckSpec, AvailabilityGroupHealth>()
  return {
    specs: specs.map((spec) => ({
      ...spec,
      onResult: (health) => {
        lastResults.set(spec, health)
        onResult(health)
      },
    })),
    lastResults: (selected) =>
      selected.flatMap((spec) => {
        const health = lastResults.get(spec)
        return health === undefined ? [] : [[spec, health] as const]
      }),
  }
}
