/** Determines which hosts share /etc/pve. The members of a cluster share one, and a standalone node has its own. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { PathOnHost } from '../host-path.ts'
import type { HostFacts, LabFacts } from './facts.ts'

/** Returns the same ID for all hosts that share /etc/pve. */
export function pmxcfsInstanceId({ host, pve }: HostFacts): string {
  return pve === null ? 'shared' : (pve.cluster ?? `of ${host}`)
}

/** The result includes the host itself. */
export function hostsSharingPmxcfs(facts: LabFacts, host: string): readonly HostFacts[] {
  const own = facts.get(host)
  if (own === undefined) return []
  return [...facts.values()].filter((other) => pmxcfsInstanceId(other) === pmxcfsInstanceId(own))
}

/** Keeps the first occurrence of each file. A path under /etc/pve is the same file on all nodes that share it. */
export function dedupeFilesSharedByPmxcfs<T extends PathOnHost>(facts: LabFacts, files: readonly T[]): readonly T[] {
  return [...Map.groupBy(files, (file) => clusterWideFileIdentity(facts, file)).values()].map((same) => same[0]!)
}

/** Returns the same ID for all host and path pairs that refer to the same file. */
export function clusterWideFileIdentity(facts: LabFacts, { host, path }: PathOnHost): string {
  const fact = facts.get(host)
  return fact !== undefined && path.startsWith('/etc/pve/') ? `${pmxcfsInstanceId(fact)} ${path}` : `${host}:${path}`
}

export function pmxcfsInstanceIdsByHost(facts: LabFacts): PerHost<string> {
  return Object.fromEntries([...facts].map(([host, fact]) => [host, pmxcfsInstanceId(fact)]))
}
