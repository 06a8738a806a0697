/** A commit that changes only an item's checks or probes has no step. A dry run says so, and --apply tries the probes. */
import { filterValues, unique } from '../../../renderers/shared/collections.ts'
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { nullForFailure } from '../failure.ts'
import { listProbeFailures } from '../hosts/probe.ts'
import { findBundlePart } from '../hosts/state/bundle-lookup.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { abbreviateHostList } from '../hosts/host-selection.ts'
import { describeChangedProbe, findChangedProbes } from '../rollout/changed-probes.ts'

export async function warnAboutChangedProbes(run: DeploymentRun, state: RolloutState): Promise<void> {
  const { before, target, facts, rollout } = state
  const inspected = filterValues(target.hosts, ({ host }) => facts.has(host))
  const changed = findChangedProbes(before, inspected, rollout.waves.flat())
  if (!run.apply) {
    const warnings = changed.map((probe) => describeChangedProbe(probe, abbreviateHostList).detail)
    return reportWarningsOnce(run, warnings)
  }

  const probes = changed.filter(({ kind }) => kind === 'probe')
  for (const item of unique(probes.map((probe) => probe.item))) {
    const hosts = unique(probes.flatMap((probe) => (probe.item === item ? probe.hosts : [])))
    const warnings = await mapConcurrently(hosts, async (host) => {
      const { id, probe } = findBundlePart(target.hosts[host], `custom.${item}`)!
      const failures = (await listProbeFailures(host, run.session, probe).catch(nullForFailure)) ?? []
      const next = 'correct the probe or the service, because the next change to that item would be rolled back'
      return failures.map((why) => `${id} on ${host} fails its changed probes: ${why}; ${next}`)
    })
    reportWarningsOnce(run, warnings.flat())
  }
}
