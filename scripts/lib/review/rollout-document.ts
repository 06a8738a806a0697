/** The output of `quorate plan --json`: the rollout and the cells that it changes, or the reasons for refusing it. */
import type { LabEffect, PerHost } from '../../../renderers/renderer.ts'
import { sortKeysDeep } from '../bundle/canonical.ts'
import type { Bundle, Rendering } from '../bundle/rendering.ts'
import { partitionHostsIntoCells } from '../rollout/ordering/partition-hosts.ts'
import { listMergedStepIds } from '../rollout/steps/merge-steps.ts'
import type { PlannerResult } from '../rollout/plan.ts'

/** `before` and `after` are the two states that the rollout was planned between. */
export function buildPlanDocument(
  result: PlannerResult,
  before: PerHost<Bundle>,
  after: Rendering,
  effects?: readonly LabEffect[],
) {
  if (result.kind === 'refused') return sortKeysDeep({ format: 1, ...result })
  const { kind, rollout, strands } = result
  const changedHosts = new Set(rollout.waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host)))
  const cells = Object.entries(partitionHostsIntoCells(before, after, strands)).filter(([, hosts]) =>
    hosts.some((host) => changedHosts.has(host)),
  )
  const more = { cells: Object.fromEntries(cells), together: listMergedStepIds(rollout) }
  return sortKeysDeep({ format: 1, kind, rollout, ...more, ...(effects === undefined ? {} : { effects }) })
}
