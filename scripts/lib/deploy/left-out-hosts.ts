/** Finds out what is deployed on the hosts that a run leaves out, and says who still has access to them. */
import type { HostConfigBundle } from '../bundle/rendering.ts'
import { isLeftOutByRequest, mapLeftOutHosts } from '../engine/left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import { isSelectedByOnly } from '../hosts/host-selection.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { readHostCommits } from '../hosts/state/host-commits.ts'
import { describeUnrevokedAccess } from '../hosts/state/unrevoked-access.ts'

export async function warnAboutUnrevokedAccess(run: DeploymentRun, facts: LabFacts): Promise<void> {
  // A replaced guest has its own warning, which is enough unless the request leaves it out too.
  const reasons = mapLeftOutHosts(run)
  const isOnlyReplaced = (host: string) =>
    reasons.get(host)?.kind === 'replaced' && !isLeftOutByRequest(run, host) && isSelectedByOnly(run, host)
  const hosts = Object.keys(run.target.hosts).filter((host) => !isOnlyReplaced(host))

  for (const [host, deployed] of await readLeftOutHosts(run, facts, hosts))
    reportWarningsOnce(run, describeUnrevokedAccess(deployed, run.target.hosts[host], facts, run.renderers))
}

/** A host that is not contacted is assumed to have the last deployment. Stopped guests have their own report. */
export async function readLeftOutHosts(
  run: DeploymentRun,
  facts: LabFacts,
  hosts: readonly string[] = Object.keys(run.target.hosts),
): Promise<ReadonlyMap<string, HostConfigBundle | null | undefined>> {
  const { checkout } = run
  const reasons = mapLeftOutHosts(run)
  const leftOut = hosts.filter((host) =>
    reasons.has(host) ? reasons.get(host)?.kind !== 'stopped' : !isSelectedByOnly(run, host),
  )
  if (leftOut.length === 0) return new Map()

  const commit = run.deployedCommit ?? readHostCommits(facts.values()).newest
  const last = commit === null || leftOut.every((host) => facts.has(host)) ? null : await checkout?.render(commit)
  return new Map(leftOut.map((host) => [host, facts.has(host) ? facts.get(host)?.manifest : last?.hosts[host]]))
}
