/** A commit that changes only an item's commands has no step. The run says so, and tries the changed probes. */
import { unique } from '../../../renderers/shared/collections.ts'
import { explainIdleCommand, findIdleCommands } from '../analysis/idle-commands.ts'
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { nullForFailure } from '../failure.ts'
import { listProbeFailures } from '../hosts/probe.ts'
import { findBundlePart } from '../hosts/state/bundle-lookup.ts'
import { mapConcurrently } from '../map-concurrently.ts'

export async function warnAboutIdleCommands(run: DeploymentRun, state: RolloutState): Promise<void> {
  const { before, target, facts, rollout } = state
  const items = [...facts.keys()].map((host) => ({
    host,
    before: before[host]?.parts ?? [],
    after: target.hosts[host]?.parts ?? [],
  }))
  const idle = findIdleCommands(items, rollout.waves.flat())
  reportWarningsOnce(run, idle.filter(({ kind }) => kind === 'action').map(explainIdleCommand))

  const probes = idle.filter(({ kind }) => kind === 'probe')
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
