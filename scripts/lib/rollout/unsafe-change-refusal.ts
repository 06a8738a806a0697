/** The refusal of a change that its own service declares unsafe. */
import type { RolloutPlanRefusal } from './rollout.ts'

/** For a change that its service cannot make safely. */
export function unsafeChangeRefusal(
  service: string,
  part: string,
  host: string,
  why: string,
  manual: string,
): RolloutPlanRefusal {
  return { group: null, service, part, host, why, waysOut: [manual] }
}
