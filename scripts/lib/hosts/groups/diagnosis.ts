/** Records each group's latest health, and summarizes why a step's probes failed, with the root cause first. */
import type { Id } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { mergeTraits, type Fault } from '../../failure.ts'
import type { GroupHealth, HealthCheckSpec } from './group-health.ts'

type GroupResult = readonly [HealthCheckSpec, GroupHealth]

export interface GroupHealthRecorder {
  readonly specs: readonly HealthCheckSpec[]
  /** The latest result of each selected group. Groups that were never checked are omitted. */
  lastResults(selected: readonly HealthCheckSpec[]): readonly GroupResult[]
}

/** `onResult` is called with each result as it arrives. */
export function recordGroupHealth(
  specs: readonly HealthCheckSpec[],
  onResult: (health: GroupHealth) => void,
): GroupHealthRecorder {
  const lastResults = new Map<HealthCheckSpec, GroupHealth>()
  return {
    specs: specs.map((spec) => ({
      ...spec,
      onResult: (health) => {
        lastResults.set(spec, health)
        onResult(health)
      },
    })),
    lastResults: (selected) =>
      selected.filter((spec) => lastResults.has(spec)).map((spec) => [spec, lastResults.get(spec)!]),
  }
}

/** The text says what to check first, and briefly what followed from it. The traits are those of the causes. */
export interface ProbeFailureDiagnosis extends Fault {
  /** One message for each failed probe, and one for each unhealthy group. */
  readonly faults: readonly string[]
}

interface GroupFailure extends Fault {
  readonly host: string | null
  readonly group: Id
}

/**
 * Returns null if everything is healthy. `hostResults` holds the last results of the changed hosts' own probes, and
 * `groupResults` those of the groups. Unreachable hosts are listed first, then failed host probes. Without either, the
 * first unhealthy group is the cause.
 */
export function diagnoseProbeFailures(
  hostResults: readonly GroupResult[],
  groupResults: readonly GroupResult[],
  lost: ReadonlySet<string>,
): ProbeFailureDiagnosis | null {
  const unreachable = new Map([...hostResults, ...groupResults].flatMap(([, health]) => [...health.unreachable]))
  for (const host of lost) unreachable.delete(host)
  const hostFailures = listFailures(hostResults, lost)
  const probeFailures = hostFailures.filter(({ host }) => !unreachable.has(host ?? ''))
  const groupFailures = listFailures(groupResults, lost)
  const unhealthyGroups = unique(groupFailures.map(({ group }) => group))
  const roots = [...unreachable.values(), ...probeFailures.map(({ text }) => text)]
  const faults = unique([...roots, ...groupFailures.map(({ text }) => text)])
  if (faults.length === 0) return null
  if (roots.length > 0) {
    const causes = [...hostFailures, ...groupFailures.filter(({ host }) => unreachable.has(host ?? ''))]
    return { text: summarizeCauses(roots, unhealthyGroups), faults, traits: mergeTraits(causes) }
  }
  const first = groupFailures.filter(({ group }) => group === unhealthyGroups[0])
  const texts = first.map(({ text }) => text)
  return { text: summarizeCauses(texts, unhealthyGroups.slice(1)), faults, traits: mergeTraits(first) }
}

function listFailures(results: readonly GroupResult[], lost: ReadonlySet<string>): readonly GroupFailure[] {
  const failures: GroupFailure[] = []
  for (const [{ group, members }, health] of results) {
    for (const { id, host } of members) {
      const reason = health.down.get(id)
      if (reason === undefined || lost.has(host) || health.onLostNodes?.has(id)) continue
      const text = id === host ? reason : `${id}: ${reason}`
      failures.push({ host, group: group.id, text, traits: health.traits?.get(id) })
    }
    for (const text of health.disagreements) failures.push({ host: null, group: group.id, text })
  }
  return failures
}

function summarizeCauses(roots: readonly string[], unhealthyGroups: readonly Id[]): string {
  const causes = unique(roots)
  const shown = causes.slice(0, 3)
  if (causes.length > 3) shown.push(`and ${pluralize(causes.length - 3, 'more problem')}`)
  if (unhealthyGroups.length > 0) shown.push(`also unhealthy: ${unhealthyGroups.join(', ')}`)
  return shown.join('; ')
}
