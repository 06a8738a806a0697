/** Formats what a step or a reboot leaves of groups such as Ceph's. */
import { sanitizeForDisplay } from '../definition/display-value.ts'
import type { GroupFailureMargin } from '../rollout/rollout.ts'

export type GroupCount = Pick<GroupFailureMargin, 'before' | 'during' | 'needs' | 'external'>

/** For example "ceph monitors 3 → 2 of 3, needs 2". Omits other groups, and those that lose no member. */
export function formatExternalGroupCounts(groups: readonly GroupCount[]): readonly string[] {
  return groups.flatMap(({ external, before, during, needs }) =>
    external === undefined || during === before
      ? []
      : [`${sanitizeForDisplay(external.title)} ${before} → ${during} of ${external.total}, needs ${needs}`],
  )
}
