/** A batch is planned for healthy groups. Its steps do not all check that themselves, because some interrupt nothing. */
import type { MergedRolloutStep } from '../rollout/steps/merge-steps.ts'
import { describeUnhealthyGroup, probeAvailabilityGroupHealth } from '../hosts/groups/group-health.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { buildGroupSpecs } from './step/job.ts'
import type { RolloutState } from './step/rollout-state.ts'
import type { LockedDeploymentRun } from './run.ts'

/** Whether the wave's steps with `batchGroups` may run together. Otherwise they can still run one at a time. */
export async function areBatchGroupsHealthy(
  { session, report }: Pick<LockedDeploymentRun, 'session' | 'report'>,
  state: RolloutState,
  wave: readonly MergedRolloutStep[],
): Promise<boolean> {
  const groups = unique(wave.flatMap(({ batchGroups = [] }) => batchGroups))
  if (groups.length === 0) return true
  const problems = await mapConcurrently(
    buildGroupSpecs(state, groups, () => []),
    async (spec) =>
      describeUnhealthyGroup(spec, await probeAvailabilityGroupHealth(spec, session, state.lost), state.lost),
  )
  const problem = problems.find((found) => found !== null)
  if (problem !== undefined)
    report({
      kind: 'warning',
      detail: `the guests of this batch are changed one at a time, because a group is unhealthy: ${problem}`,
    })
  return problem === undefined
}
