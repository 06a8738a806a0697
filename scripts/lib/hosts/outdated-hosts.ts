/**
 * Finds hosts that lack the last deployment because they were reinstalled, restored from a backup or skipped. Their own
 * records show no drift.
 */
import { listRenderedFileChanges } from '../bundle/compare.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import type { Checkout } from '../bundle/revisions/checkout.ts'
import type { HostFacts } from './state/facts.ts'
import { readHostCommits } from './state/host-commits.ts'

/** Returns the expected commit of each host that is behind. `current` is the rendering of the working tree. */
export async function findHostsOnOlderCommit(
  facts: readonly HostFacts[],
  current: LabRendering,
  checkout: Checkout,
): Promise<ReadonlyMap<string, string>> {
  const differs = (host: string, before?: HostConfigBundle | null, after?: HostConfigBundle) =>
    listRenderedFileChanges(
      { hosts: before == null ? {} : { [host]: before } },
      { hosts: after === undefined ? {} : { [host]: after } },
    ).length > 0
  const commits = readHostCommits(facts, checkout)
  const isPartway = ({ host, deployed, missed }: HostFacts) =>
    deployed !== null && missed === undefined && commits.exactCommitOf(host) === null
  // A host keeps an older commit on record if later commits did not change its files.
  const candidates = facts.filter(
    (fact) => !isPartway(fact) && differs(fact.host, fact.manifest, current.hosts[fact.host]),
  )
  if (candidates.length === 0 || facts.some(({ lease }) => lease !== null)) return new Map()
  const expected = await commits.findExpectedCommit()
  if (expected === null) return new Map()
  const renderings = new Map<string, LabRendering | null>()
  const render = async (commit: string) => {
    if (!renderings.has(commit)) renderings.set(commit, await checkout.render(commit))
    return renderings.get(commit) ?? null
  }
  const outdatedHosts = new Map<string, string>()
  for (const { host, manifest } of candidates) {
    const commit = commits.exactCommitOf(host)
    const wanted = commit === expected ? undefined : (await render(expected))?.hosts[host]
    if (wanted === undefined) continue
    const actual = (commit === null ? undefined : (await render(commit))?.hosts[host]) ?? manifest
    if (differs(host, actual, wanted)) outdatedHosts.set(host, expected)
  }
  return outdatedHosts
}
