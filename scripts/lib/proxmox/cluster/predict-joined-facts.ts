/**
 * Predicts what the hosts will report once their cluster is formed. A joining node replaces its own /etc/pve with the
 * cluster's.
 */
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import type { ClusterMembershipPlan } from './plan-membership.ts'

/** Used to plan a rollout before the cluster has been formed. */
export function predictHostFactsAfterClusterJoin(
  facts: LabFacts,
  membershipPlan: ClusterMembershipPlan | null,
): LabFacts {
  if (membershipPlan === null) return facts
  const peerFacts = facts.get(membershipPlan.peer.host)
  if (peerFacts?.pve === null || peerFacts === undefined) return facts
  const cluster = peerFacts.pve.cluster ?? 'to be formed'
  const joins = new Set(membershipPlan.joiningNodes.map(({ host }) => host))
  const entries = [...facts].map(([host, fact]): readonly [string, HostFacts] => {
    if (fact.pve === null) return [host, fact]
    if (joins.has(host)) return [host, { ...withClusterFiles(peerFacts, fact), pve: { ...fact.pve, cluster } }]
    return [host, fact === peerFacts ? { ...fact, pve: { ...fact.pve, cluster } } : fact]
  })
  return new Map(entries)
}

function withClusterFiles(peerFacts: HostFacts, joiningFacts: HostFacts): HostFacts {
  const mergeSharedPaths = <T>(from: Readonly<Record<string, T>>, to: Readonly<Record<string, T>>) =>
    Object.fromEntries(
      Object.entries(to).map(([path, value]) => [path, isPmxcfsPath(path) ? (from[path] ?? value) : value]),
    )
  return {
    ...joiningFacts,
    paths: mergeSharedPaths(peerFacts.paths, joiningFacts.paths),
    texts: mergeSharedPaths(peerFacts.texts, joiningFacts.texts),
    serials: mergeSharedPaths(peerFacts.serials, joiningFacts.serials),
    managed: joiningFacts.managed.filter(({ store }) => store !== 'pmxcfs'),
  }
}

export function isPmxcfsPath(path: string): boolean {
  return path.startsWith('/etc/pve/')
}
