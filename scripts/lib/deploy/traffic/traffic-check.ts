/** What both firewall checks have in common: their input, their findings, and the flows from before the run. */
import type { ConfigSnippet } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { ServiceNetworkFlow } from '../../bundle/lab-traffic.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { readHostCommits } from '../../hosts/state/host-commits.ts'

export type TrafficRun = Pick<
  DeploymentRun,
  'target' | 'renderers' | 'checkout' | 'acceptOutage' | 'deployerHosts' | 'session'
>

export interface TrafficFindings {
  /** The findings that stop the run. */
  readonly blockers: readonly BlockingFirewallFinding[]
  readonly warnings: readonly string[]
  readonly snippets: readonly ConfigSnippet[]
}

export interface BlockingFirewallFinding {
  readonly hosts: readonly string[]
  readonly what: string
  readonly fix: string
  /** The --accept-outage values that turn this blocker into a warning. */
  readonly ids: readonly string[]
}

export const noTrafficFindings: TrafficFindings = { blockers: [], warnings: [], snippets: [] }

/** Sorts and deduplicates the items, and formats them like "a, b, c and 4 more". */
export function formatSortedShortList(items: readonly string[], maximum = 6): string {
  const all = unique(items).toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
  return all.length <= maximum ? all.join(', ') : `${all.slice(0, maximum).join(', ')} and ${all.length - maximum} more`
}

/**
 * Returns the flows of the commits that are deployed on the hosts, which store their settings but not the flows. Null if
 * no commit is recorded or one cannot be rendered.
 */
export async function renderDeployedFlows(run: TrafficRun, state: RolloutState): Promise<ServiceNetworkFlow[] | null> {
  const hostCommits = readHostCommits(state.facts.values())
  const commits = new Set([...state.facts.keys()].flatMap((host) => hostCommits.exactCommitOf(host) ?? []))
  if (commits.size === 0) return null
  const flows: ServiceNetworkFlow[] = []
  for (const commit of commits) {
    const rendering = /^[0-9a-f]{40,64}$/.test(commit) ? await run.checkout?.render(commit) : null
    if (rendering === null || rendering === undefined) return null
    flows.push(...(rendering.traffic?.flows ?? []))
  }
  return flows
}

/** Returns null if none of the hosts has the service. */
export function numbersAndIpsInServiceSettings(
  bundles: readonly (HostConfigBundle | undefined)[],
  service: string,
): ReadonlySet<string> | null {
  const settings = bundles.flatMap((bundle) => bundle?.services[service] ?? []).map((entry) => entry.settings)
  if (settings.length === 0) return null
  return new Set(JSON.stringify(settings).match(/\b(?:\d+(?:\.\d+){3}|(?:[\da-f]*:){2,}[\da-f]+|\d+)\b/g))
}
