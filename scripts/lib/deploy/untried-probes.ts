/** A commit that changes only an item's probe has no step, so nothing else would show that the new probe is wrong. */
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import { canonicalJson } from '../bundle/canonical.ts'
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import { changedServicePartsByHost, type RolloutState } from '../engine/step/rollout-state.ts'
import { nullForFailure } from '../failure.ts'
import { listProbeFailures } from '../hosts/probe.ts'
import { findBundlePart } from '../hosts/state/bundle-lookup.ts'
import { mapConcurrently } from '../map-concurrently.ts'

export async function warnAboutUntriedProbes(run: DeploymentRun, state: RolloutState): Promise<void> {
  const { before, target, facts, rollout } = state
  const written = changedServicePartsByHost(rollout)
  const items = [...facts.keys()].flatMap((host) =>
    (target.hosts[host]?.parts ?? []).filter(({ id }) => isCustomPart(id)).map((part) => ({ host, part })),
  )
  const untried = items.filter(({ host, part: { id, probe } }) => {
    const deployed = findBundlePart(before[host], id)?.probe ?? probe
    return written.get(host)?.has(id) !== true && canonicalJson(deployed) !== canonicalJson(probe)
  })

  const warnings = await mapConcurrently(untried, async ({ host, part }) => {
    const failures = (await listProbeFailures(host, run.session, part.probe).catch(nullForFailure)) ?? []
    const next = 'correct the probe or the service, because the next change to that item would be rolled back'
    return failures.map((why) => `${part.id} on ${host} fails its changed probes: ${why}; ${next}`)
  })
  reportWarningsOnce(run, warnings.flat())
}
