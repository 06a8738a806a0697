/**
 * Finds hosts that lack the last deployment because they were reinstalled, restored from a backup or skipped. Their own
 * records show no drift.
 */
import type { GuestNameHistory } from '../bundle/guests/guest-renames.ts'
import { listRenderedFileChanges } from '../bundle/compare.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import type { HostFacts } from './state/facts.ts'

export interface DeployedCommitHistory extends GuestNameHistory {
  /** The commit that was last deployed to all hosts, as far as this clone knows. */
  readonly deployed: string | null
  isAncestor(commit: string, descendant: string): Promise<boolean>
  /** Whether the history of HEAD lacks the commit. False on a branch without commits. */
  isAheadOfCheckout(commit: string): Promise<boolean>
  /**
   * Renders a commit with the running quorate release, so that two commits differ only in their labs. Returns null if
   * this clone cannot render it.
   */
  render(commit: string): Promise<LabRendering | null>
}

/** Returns the expected commit of each host that is behind. `current` is the rendering of the working tree. */
export async function findHostsOnOlderCommit(
  facts: readonly HostFacts[],
  current: LabRendering,
  history: DeployedCommitHistory,
): Promise<ReadonlyMap<string, string>> {
  const differs = (host: string, before?: HostConfigBundle | null, after?: HostConfigBundle) =>
    listRenderedFileChanges(
      { hosts: before == null ? {} : { [host]: before } },
      { hosts: after === undefined ? {} : { [host]: after } },
    ).length > 0
  // A host that records no commit is partway between two commits. A host also keeps an older commit on record if later
  // commits did not change its files.
  const candidates = facts.filter(
    ({ host, manifest, deployed, missed }) =>
      (missed ?? deployed)?.commit !== null && differs(host, manifest, current.hosts[host]),
  )
  if (candidates.length === 0 || facts.some(({ lease }) => lease !== null)) return new Map()
  const expected = await findExpectedCommit(facts, history)
  if (expected === null) return new Map()
  const renderings = new Map<string, LabRendering | null>()
  const render = async (commit: string) => {
    if (!renderings.has(commit)) renderings.set(commit, await history.render(commit))
    return renderings.get(commit) ?? null
  }
  const outdatedHosts = new Map<string, string>()
  for (const { host, manifest, deployed } of candidates) {
    const commit = deployed?.commit ?? null
    const wanted = commit === expected ? undefined : (await render(expected))?.hosts[host]
    if (wanted === undefined) continue
    const actual = (commit === null ? undefined : (await render(commit))?.hosts[host]) ?? manifest
    if (differs(host, actual, wanted)) outdatedHosts.set(host, expected)
  }
  return outdatedHosts
}

/** Includes the deployments that passed over a stopped guest, because they may have changed no other host. */
export function findNewestDeployedCommit(facts: readonly HostFacts[]): string | null {
  const records = facts
    .flatMap(({ deployed, missed }) => missed ?? deployed ?? [])
    .filter(({ commit }) => commit !== null)
  return records.toSorted((a, b) => (a.at < b.at ? 1 : -1))[0]?.commit ?? null
}

/** Also considers the hosts' own records, because the clone's ref may be out of date. */
export async function findExpectedCommit(
  facts: readonly HostFacts[],
  history: DeployedCommitHistory,
): Promise<string | null> {
  const newest = findNewestDeployedCommit(facts)
  const { deployed } = history
  return deployed !== null && (newest === null || (await history.isAncestor(newest, deployed))) ? deployed : newest
}
