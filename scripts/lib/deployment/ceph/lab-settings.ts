/** What the lab says about Ceph. Pure. */
import type { LabRendering } from '../../bundle/rendering.ts'
import type { HostFacts } from '../state/facts.ts'
import type { CephCandidate } from './members.ts'

/** The resolved keys of services/ceph.yaml. */
export interface DeclaredCephCluster {
  readonly network: string
  readonly clusterNetwork?: string
  readonly monitors: readonly string[]
  readonly osds: readonly string[]
  readonly managers: readonly string[]
  readonly metadataServers: readonly string[]
  readonly size: number
  readonly minSize: number
  readonly acceptedChecks: readonly string[]
}

export function findDeclaredCephCluster({ hosts }: Pick<LabRendering, 'hosts'>): DeclaredCephCluster | null {
  const [settings] = Object.values(hosts).flatMap(({ services }) => services.ceph?.settings ?? [])
  return (settings ?? null) as DeclaredCephCluster | null
}

/** All nodes of the lab, with what their inspection found. */
export function listCephCandidates(
  target: Pick<LabRendering, 'hosts'>,
  facts: ReadonlyMap<string, Pick<HostFacts, 'ceph'>>,
): readonly CephCandidate[] {
  const { monitors = [], osds = [] } = findDeclaredCephCluster(target) ?? {}
  return Object.values(target.hosts)
    .filter(({ kind }) => kind === 'node')
    .map(({ host }) => {
      const ceph = facts.get(host)?.ceph
      return { host, ...(ceph !== undefined && { ceph }), isListed: [...monitors, ...osds].includes(host) }
    })
}
