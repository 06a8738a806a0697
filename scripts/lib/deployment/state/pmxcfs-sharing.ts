/** Determines which hosts share /etc/pve. The members of a cluster share one, and a standalone node has its own. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostFacts } from './facts.ts'

/** Equal for hosts that share /etc/pve. */
export function pmxcfsId({ host, pve }: HostFacts): string {
  return pve === null ? 'shared' : (pve.cluster ?? `of ${host}`)
}

/** The result includes the host itself. */
export function hostsSharingPmxcfs(facts: ReadonlyMap<string, HostFacts>, host: string): readonly HostFacts[] {
  const hostFacts = facts.get(host)
  return hostFacts === undefined ? [] : [...facts.values()].filter((other) => pmxcfsId(other) === pmxcfsId(hostFacts))
}

/** Keeps the first occurrence of each file. A path under /etc/pve is the same file on all nodes that share it. */
export function dedupeClusterFiles<T extends { readonly host: string; readonly path: string }>(
  facts: ReadonlyMap<string, HostFacts>,
  files: readonly T[],
): readonly T[] {
  const seen = new Set<string>()
  return files.filter((file) => {
    const id = clusterFileId(facts, file)
    const isNew = !seen.has(id)
    seen.add(id)
    return isNew
  })
}

/** Equal for host and path pairs that refer to the same file. */
export function clusterFileId(
  facts: ReadonlyMap<string, HostFacts>,
  { host, path }: { readonly host: string; readonly path: string },
): string {
  const fact = facts.get(host)
  return fact !== undefined && path.startsWith('/etc/pve/') ? `${pmxcfsId(fact)} ${path}` : `${host}:${path}`
}

export function pmxcfsIdsByHost(facts: ReadonlyMap<string, HostFacts>): PerHost<string> {
  return Object.fromEntries([...facts].map(([host, fact]) => [host, pmxcfsId(fact)]))
}
