/** The output of `quorate plan --json`: the rollout and the cells that it changes, or the reasons for refusing it. */
import type { LabEdit, LabEffect, PerHost } from '../../../renderers/renderer.ts'
import { sortKeysDeep } from '../bundle/canonical.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { partitionHostsForSeparateDeploys } from '../rollout/ordering/step-sequences.ts'
import { listMergedStepIds } from '../rollout/steps/merge-steps.ts'
import type { PlannerResult } from '../rollout/plan.ts'
import { filterValues, omitUndefined } from '../../../renderers/shared/collections.ts'

/** `before` and `after` are the two states that the rollout was planned between. */
export function buildPlanJsonOutput(
  result: PlannerResult,
  before: PerHost<HostConfigBundle>,
  after: LabRendering,
  effects?: readonly LabEffect[],
  edits?: readonly LabEdit[],
) {
  if (result.kind === 'refused') return sortKeysDeep({ format: 1, ...result })
  const { kind, rollout, sequences, estimate } = result
  const changedHosts = new Set(rollout.waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host)))
  const allCells = partitionHostsForSeparateDeploys(before, after, sequences)
  const cells = filterValues(allCells, (hosts) => hosts.some((host) => changedHosts.has(host)))
  const together = listMergedStepIds(rollout)
  return sortKeysDeep({ format: 1, kind, rollout, cells, together, ...omitUndefined({ estimate, effects, edits }) })
}
