/** What the lab says about Ceph. Pure. */
import type { CephSettings } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import type { CephCandidate } from './members.ts'

export function findDeclaredCephCluster({ hosts }: Pick<LabRendering, 'hosts'>): CephSettings | null {
  const [settings] = Object.values(hosts).flatMap(({ services }) => services.ceph?.settings ?? [])
  return (settings ?? null) as CephSettings | null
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
