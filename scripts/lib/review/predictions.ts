/** Compares the node failures measured in a rehearsal with the predictions of the failure analysis. Pure. */
import type { Group, Id } from '../../../renderers/renderer.ts'
import { addOverloadCaveat } from '../rehearsal/sampling/cpu-load.ts'
import type { MeasuredFault, RehearsalReport } from '../rehearsal/report.ts'
import type { FailureImpact } from '../analysis/analyze-failures.ts'
import { sumBy } from '../../../renderers/shared/collections.ts'

/**
 * Adds the predicted outcome to the measurement of each node that the rehearsal killed after the rollout.
 * `nodeFailures` has the analysis for each node, and `groups` is keyed by ID. With `isStrict`, a mismatch counts as a
 * violation. If the rehearsal machine was overloaded, the violations note that a slow member may have been counted as
 * down.
 */
export function addFailurePredictions(
  report: RehearsalReport,
  nodeFailures: readonly FailureImpact[],
  groups: ReadonlyMap<Id, Group>,
  isStrict: boolean,
): RehearsalReport {
  const faults = report.faults.map((fault): MeasuredFault => {
    const nodeFailure = nodeFailures.find(({ kind, hosts }) => kind === 'node' && hosts[0] === fault.host)
    if (fault.rollout !== null || nodeFailure === undefined) return fault
    const down = new Set(nodeFailure.down)
    const predicted = fault.fewest.flatMap(({ group: id }) => {
      const group = groups.get(id)
      return group === undefined ? [] : [{ group: id, left: remainingCapacity(group, down) }]
    })
    return { ...fault, predicted }
  })
  const mismatches = isStrict ? faults.flatMap(describeMismatches) : []
  const violations = addOverloadCaveat([...report.violations, ...mismatches], report.busy)
  return { ...report, faults, violations, well: violations.length === 0 }
}

/** Counts the remaining votes of a quorum, or the remaining members of a pool. */
function remainingCapacity({ kind, members }: Group, down: ReadonlySet<Id>): number {
  const survivors = members.filter(({ id }) => !down.has(id))
  return sumBy(survivors, ({ votes }) => (kind === 'quorum' ? votes : 1))
}

function describeMismatches({ host, fewest, predicted = [] }: MeasuredFault): readonly string[] {
  return predicted.flatMap(({ group, left: expected }) => {
    const measured = fewest.find((entry) => entry.group === group)?.fewest
    if (measured === undefined || measured === expected) return []
    return [`while ${host} was down, ${group} dropped to ${measured}, but "quorate failures" predicts ${expected}`]
  })
}
