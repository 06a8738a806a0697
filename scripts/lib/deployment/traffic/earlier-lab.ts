/** What the lab was before this run. Hosts store their settings, but not the lab's flows. */
import type { ServiceFlow } from '../../bundle/lab-traffic.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import type { DeployRequest } from '../request.ts'
import type { Course } from '../step/course.ts'

/** The flows of the commits that the hosts are at; null if none is recorded, or one cannot be rendered. */
export async function earlierFlows(
  request: Pick<DeployRequest, 'renderCommit'>,
  { facts }: Course,
): Promise<readonly ServiceFlow[] | null> {
  const commits = new Set([...facts.values()].flatMap(({ deployed }) => deployed?.commit ?? []))
  if (commits.size === 0) return null
  const flows: ServiceFlow[] = []
  for (const commit of commits) {
    const rendering = /^[0-9a-f]{40,64}$/.test(commit) ? await request.renderCommit?.(commit) : null
    if (rendering === null || rendering === undefined) return null
    flows.push(...(rendering.traffic?.flows ?? []))
  }
  return flows
}

/** The numbers and addresses in a service's settings on these hosts; null if none of them has the service. */
export function settingValues(bundles: readonly (Bundle | undefined)[], service: string): ReadonlySet<string> | null {
  const settings = bundles.flatMap((bundle) => bundle?.services[service] ?? []).map((entry) => entry.settings)
  if (settings.length === 0) return null
  return new Set(JSON.stringify(settings).match(/\b(?:\d+(?:\.\d+){3}|(?:[\da-f]*:){2,}[\da-f]+|\d+)\b/g))
}
