/** Finds out what is deployed on the hosts that a run leaves out, and says who still has access to them. */
import type { HostConfigBundle } from '../bundle/rendering.ts'
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import { isSelectedByOnly } from '../hosts/host-selection.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { readHostCommits } from '../hosts/state/host-commits.ts'
import { describeUnrevokedAccess } from '../hosts/state/unrevoked-access.ts'

export async function warnAboutUnrevokedAccess(run: DeploymentRun, facts: LabFacts): Promise<void> {
  for (const [host, deployed] of await readLeftOutHosts(run, facts))
    reportWarningsOnce(run, describeUnrevokedAccess(deployed, run.target.hosts[host], facts, run.renderers))
}

/** A host that is not contacted is assumed to have the last deployment. Stopped guests have their own report. */
export async function readLeftOutHosts(
  run: DeploymentRun,
  facts: LabFacts,
): Promise<ReadonlyMap<string, HostConfigBundle | null | undefined>> {
  const { target, without, progress, checkout } = run
  const skipped = [...without, ...(progress.maintenance?.skipped ?? [])]
  const leftOut = Object.keys(target.hosts).filter(
    (host) => (skipped.includes(host) || !isSelectedByOnly(run, host)) && progress.stoppedGuests?.has(host) !== true,
  )
  if (leftOut.length === 0) return new Map()

  const commit = run.deployedCommit ?? readHostCommits(facts.values()).newest
  const last = commit === null || leftOut.every((host) => facts.has(host)) ? null : await checkout?.render(commit)
  return new Map(leftOut.map((host) => [host, facts.has(host) ? facts.get(host)?.manifest : last?.hosts[host]]))
}
