/**
 * Finds hosts that lack the last deployment because they were reinstalled, restored from a backup or skipped. Their own
 * records show no drift.
 */
import { compareRenderings } from '../bundle/compare.ts'
import type { Bundle, Rendering } from '../bundle/rendering.ts'
import type { HostFacts } from './state/facts.ts'

export interface DeploymentHistory {
  /** The commit that was last deployed to all hosts, as far as this clone knows. */
  readonly deployed: string | null
  isAncestor(commit: string, of: string): Promise<boolean>
  /**
   * Renders a commit with the running quorate release, so that two commits differ only in their labs. Returns null if
   * this clone cannot render it.
   */
  render(commit: string): Promise<Rendering | null>
}

/** Returns the expected commit of each host that is behind. `current` is the rendering of the working tree. */
export async function findHostsBehind(
  facts: readonly HostFacts[],
  current: Rendering,
  history: DeploymentHistory,
): Promise<ReadonlyMap<string, string>> {
  const differs = (host: string, before?: Bundle | null, after?: Bundle) =>
    compareRenderings(
      { hosts: before == null ? {} : { [host]: before } },
      { hosts: after === undefined ? {} : { [host]: after } },
    ).length > 0
  // A host without a commit is partway between two commits. A host that a commit does not change keeps its older
  // commit.
  const candidates = facts.filter(
    ({ host, manifest, deployed }) => deployed?.commit !== null && differs(host, manifest, current.hosts[host]),
  )
  if (candidates.length === 0 || facts.some(({ lease }) => lease !== null)) return new Map()
  const expected = await findExpectedCommit(facts, history)
  const renderings = new Map<string, Rendering | null>()
  const render = async (commit: string) => {
    if (!renderings.has(commit)) renderings.set(commit, await history.render(commit))
    return renderings.get(commit) ?? null
  }
  const behind = new Map<string, string>()
  for (const { host, manifest, deployed } of candidates) {
    const commit = deployed?.commit ?? null
    const wanted = expected === null || commit === expected ? undefined : (await render(expected))?.hosts[host]
    if (expected === null || wanted === undefined) continue
    const actual = (commit === null ? undefined : (await render(commit))?.hosts[host]) ?? manifest
    if (differs(host, actual, wanted)) behind.set(host, expected)
  }
  return behind
}

/** Also considers the hosts' own records, because the clone's ref may be out of date. */
async function findExpectedCommit(facts: readonly HostFacts[], history: DeploymentHistory): Promise<string | null> {
  const records = facts.flatMap(({ deployed }) => (deployed?.commit == null ? [] : [deployed]))
  const newest = records.toSorted((a, b) => (a.at < b.at ? 1 : -1))[0]?.commit ?? null
  const { deployed } = history
  return deployed !== null && (newest === null || (await history.isAncestor(newest, deployed))) ? deployed : newest
}
