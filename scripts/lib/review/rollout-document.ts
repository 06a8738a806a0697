/** The output of `quorate plan --json`: the rollout and the cells that it changes, or the reasons for refusing it. */
import type { LabEdit, LabEffect, PerHost } from '../../../renderers/renderer.ts'
import { sortKeysDeep } from '../bundle/canonical.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { partitionHostsForSeparateDeploys } from '../rollout/ordering/step-sequences.ts'
import { listMergedStepIds } from '../rollout/steps/merge-steps.ts'
import type { RolloutPlannerResult } from '../rollout/plan.ts'

/** `before` and `after` are the two states that the rollout was planned between. */
export function buildPlanJsonOutput(
  result: RolloutPlannerResult,
  before: PerHost<HostConfigBundle>,
  after: LabRendering,
  effects?: readonly LabEffect[],
  edits?: readonly LabEdit[],
) {
  if (result.kind === 'refused') return sortKeysDeep({ format: 1, ...result })
  const { kind, rollout, sequences, estimate } = result
  const changedHosts = new Set(rollout.waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host)))
  const cells = Object.entries(partitionHostsForSeparateDeploys(before, after, sequences)).filter(([, hosts]) =>
    hosts.some((host) => changedHosts.has(host)),
  )
  const more = { cells: Object.fromEntries(cells), together: listMergedStepIds(rollout), ...(estimate && { estimate }) }
  return sortKeysDeep({ format: 1, kind, rollout, ...more, ...(effects && { effects }), ...(edits && { edits }) })
}
