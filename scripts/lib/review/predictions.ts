/** Holds what a rehearsal measured when a node died against what the failure analysis says of it. Pure. */
import type { Group, Id } from '../../../renderers/renderer.ts'
import type { Aftermath } from '../analysis/aftermath.ts'
import { excused } from '../twin/sampling/load.ts'
import type { MeasuredFault, RehearsalReport } from '../twin/report.ts'

/**
 * The report with the predictions beside the figures of nodes that were killed after the rollout. `deaths`: of each node; `groups`: by id. `isStrict`:
 * where the two differ, that counts against the rollout. On a busy machine whoever is not heard for a while counts as away, which is said.
 */
export function withPredictions(
  report: RehearsalReport,
  deaths: readonly Aftermath[],
  groups: ReadonlyMap<Id, Group>,
  isStrict: boolean,
): RehearsalReport {
  const faults = report.faults.map((fault): MeasuredFault => {
    const death = deaths.find(({ kind, hosts }) => kind === 'node' && hosts[0] === fault.host)
    if (fault.rollout !== null || death === undefined) return fault
    const away = new Set(death.away)
    const predicted = fault.fewest.flatMap(({ group: id }) => {
      const group = groups.get(id)
      return group === undefined ? [] : [{ group: id, left: left(group, away) }]
    })
    return { ...fault, predicted }
  })
  const violations = excused([...report.violations, ...(isStrict ? faults.flatMap(differences) : [])], report.busy)
  return { ...report, faults, violations, well: violations.length === 0 }
}

/** Votes of a quorum, members of a pool. */
function left({ kind, members }: Group, away: ReadonlySet<Id>): number {
  const standing = members.filter(({ id }) => !away.has(id))
  return standing.reduce((sum, { votes }) => sum + (kind === 'quorum' ? votes : 1), 0)
}

function differences({ host, fewest, predicted = [] }: MeasuredFault): readonly string[] {
  return predicted.flatMap(({ group, left: expected }) => {
    const measured = fewest.find((each) => each.group === group)?.fewest
    if (measured === undefined || measured === expected) return []
    return [`without ${host}, ${group} had ${measured} at the lowest, and quorate failures says ${expected}`]
  })
}
