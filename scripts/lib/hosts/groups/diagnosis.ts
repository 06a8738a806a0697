/** Summarizes why a step's probes failed, with the root cause first and each host's failure listed once. */
import type { Id } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { AvailabilityGroupHealth, GroupHealthCheckSpec } from './group-health.ts'

export interface ProbeFailureDiagnosis {
  /** A summary for the user: what to check first, followed briefly by its consequences. */
  readonly text: string
  /** One message for each failed probe, and one for each unhealthy group. */
  readonly faults: readonly string[]
}

interface GroupFailure {
  readonly host: string | null
  readonly group: Id
  readonly text: string
}

/**
 * Returns null if everything is healthy. `hostResults` holds the last results of the changed hosts' own probes, and
 * `groupResults` those of the groups. Unreachable hosts are listed first, then failed host probes. Without either, the
 * first unhealthy group is the cause.
 */
export function diagnoseProbeFailures(
  hostResults: readonly (readonly [GroupHealthCheckSpec, AvailabilityGroupHealth])[],
  groupResults: readonly (readonly [GroupHealthCheckSpec, AvailabilityGroupHealth])[],
  lost: ReadonlySet<string>,
): ProbeFailureDiagnosis | null {
  const unreachable = new Map(
    [...hostResults, ...groupResults]
      .flatMap(([, health]) => [...health.unreachable])
      .filter(([host]) => !lost.has(host)),
  )
  const probeFailures = hostResults
    .flatMap((result) => listGroupFailures(result, lost))
    .filter(({ host }) => !unreachable.has(host ?? ''))
  const groupFailures = groupResults.flatMap((result) => listGroupFailures(result, lost))
  const unhealthyGroups = unique(groupFailures.map(({ group }) => group))
  const faults = [
    ...unreachable.values(),
    ...probeFailures.map(({ text }) => text),
    ...groupFailures.map(({ text }) => text),
  ]
  if (faults.length === 0) return null
  const roots = [...unreachable.values(), ...probeFailures.map(({ text }) => text)]
  if (roots.length > 0) return { text: summarizeCauses(roots, unhealthyGroups), faults: unique(faults) }
  const first = groupFailures.filter(({ group }) => group === unhealthyGroups[0]).map(({ text }) => text)
  return { text: summarizeCauses(first, unhealthyGroups.slice(1)), faults: unique(faults) }
}

function listGroupFailures(
  [spec, health]: readonly [GroupHealthCheckSpec, AvailabilityGroupHealth],
  lost: ReadonlySet<string>,
): readonly GroupFailure[] {
  const group = spec.group.id
  const down = spec.members.flatMap(({ id, host }) => {
    const reason = health.down.get(id)
    return reason === undefined || lost.has(host) || health.onLostNodes?.has(id) === true
      ? []
      : [{ host, group, text: id === host ? reason : `${id}: ${reason}` }]
  })
  return [...down, ...health.disagreements.map((text) => ({ host: null, group, text }))]
}

function summarizeCauses(roots: readonly string[], unhealthyGroups: readonly Id[]): string {
  const causes = unique(roots)
  const shown = causes.slice(0, 3).join('; ')
  const rest =
    causes.length > 3 ? `; and ${causes.length - 3} more ${causes.length === 4 ? 'problem' : 'problems'}` : ''
  return unhealthyGroups.length === 0
    ? `${shown}${rest}`
    : `${shown}${rest}; also unhealthy: ${unhealthyGroups.join(', ')}`
}
