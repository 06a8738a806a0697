/** Hosts that lack what was deployed, because they were reinstalled, restored from a backup or left out. Their own records show no drift. */
import { compare } from '../bundle/compare.ts'
import type { Bundle, Rendering } from '../bundle/rendering.ts'
import type { Facts } from './state/facts.ts'

export interface History {
  /** The commit that all hosts were last brought to, as far as this clone knows. */
  readonly deployed: string | null
  isAncestor(commit: string, of: string): Promise<boolean>
  /** By the running release, so that two commits differ only in their labs. Null if the clone cannot. */
  render(commit: string): Promise<Rendering | null>
}

/** By host, the commit that it should be at. `current`: the working tree. */
export async function findHostsBehind(
  facts: readonly Facts[],
  current: Rendering,
  history: History,
): Promise<ReadonlyMap<string, string>> {
  const differs = (host: string, one?: Bundle | null, other?: Bundle) =>
    compare({ hosts: one == null ? {} : { [host]: one } }, { hosts: other === undefined ? {} : { [host]: other } })
      .length > 0
  // A host without a commit is between two. One that a commit does not change keeps its older commit.
  const suspects = facts.filter(
    ({ host, manifest, deployed }) => deployed?.commit !== null && differs(host, manifest, current.hosts[host]),
  )
  if (suspects.length === 0 || facts.some(({ lease }) => lease !== null)) return new Map()
  const expected = await findExpectedCommit(facts, history)
  const renderings = new Map<string, Rendering | null>()
  const render = async (commit: string) => {
    if (!renderings.has(commit)) renderings.set(commit, await history.render(commit))
    return renderings.get(commit) ?? null
  }
  const behind = new Map<string, string>()
  for (const { host, manifest, deployed } of suspects) {
    const commit = deployed?.commit ?? null
    const wanted = expected === null || commit === expected ? undefined : (await render(expected))?.hosts[host]
    if (expected === null || wanted === undefined) continue
    const held = (commit === null ? undefined : (await render(commit))?.hosts[host]) ?? manifest
    if (differs(host, held, wanted)) behind.set(host, expected)
  }
  return behind
}

/** The clone's ref may be older than the hosts. */
async function findExpectedCommit(facts: readonly Facts[], history: History): Promise<string | null> {
  const records = facts.flatMap(({ deployed }) => (deployed?.commit == null ? [] : [deployed]))
  const newest = records.toSorted((a, b) => (a.at < b.at ? 1 : -1))[0]?.commit ?? null
  const { deployed } = history
  return deployed !== null && (newest === null || (await history.isAncestor(newest, deployed))) ? deployed : newest
}
