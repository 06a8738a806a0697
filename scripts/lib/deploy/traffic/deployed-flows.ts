/** Reconstructs the lab's flows from before this run. Hosts store their settings, but not the flows. */
import type { ServiceNetworkFlow } from '../../bundle/lab-traffic.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { DeployRequest } from '../../engine/request.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'

/**
 * Returns the flows of the commits that are deployed on the hosts. Null if no commit is recorded or one cannot be
 * rendered.
 */
export async function renderDeployedTrafficFlows(
  request: Pick<DeployRequest, 'renderCommit'>,
  { facts }: RolloutState,
): Promise<readonly ServiceNetworkFlow[] | null> {
  const commits = new Set([...facts.values()].flatMap(({ deployed }) => deployed?.commit ?? []))
  if (commits.size === 0) return null
  const flows: ServiceNetworkFlow[] = []
  for (const commit of commits) {
    const rendering = /^[0-9a-f]{40,64}$/.test(commit) ? await request.renderCommit?.(commit) : null
    if (rendering === null || rendering === undefined) return null
    flows.push(...(rendering.traffic?.flows ?? []))
  }
  return flows
}

/**
 * Returns all numbers and IP addresses that appear in a service's settings on these hosts. Null if none of the hosts
 * has the service.
 */
export function numbersAndIpsInServiceSettings(
  bundles: readonly (HostConfigBundle | undefined)[],
  service: string,
): ReadonlySet<string> | null {
  const settings = bundles.flatMap((bundle) => bundle?.services[service] ?? []).map((entry) => entry.settings)
  if (settings.length === 0) return null
  return new Set(JSON.stringify(settings).match(/\b(?:\d+(?:\.\d+){3}|(?:[\da-f]*:){2,}[\da-f]+|\d+)\b/g))
}
