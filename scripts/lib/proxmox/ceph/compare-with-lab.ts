/** Finds where the lab describes Ceph differently from the cluster, so that reviewed plans would be wrong. Pure. */
import type { ConfigSnippet } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { deriveCephService, formatCephServiceFile } from './lab-file.ts'
import { findDeclaredCephCluster } from './lab-settings.ts'
import type { CephReading } from './read-cluster.ts'
import { listCephMemberNodes } from './report.ts'

export interface CephLabDifferences {
  readonly warnings: readonly string[]
  readonly snippets: readonly ConfigSnippet[]
}

const file = 'services/ceph.yaml'

export function compareCephWithLab(reading: CephReading, target: LabRendering): CephLabDifferences {
  const declared = findDeclaredCephCluster(target)
  if (reading.kind === 'no-answer') return { warnings: [reading.why], snippets: [] }
  if (reading.kind === 'none') {
    const warnings = declared === null ? [] : [`the lab has ${file}, but no inspected node runs Ceph`]
    return { warnings, snippets: [] }
  }
  const { report } = reading
  const reported = deriveCephService(report, target.traffic?.addresses ?? [])
  const lines = formatCephServiceFile(reported)
  if (declared === null) {
    const warning = `Ceph runs on ${listCephMemberNodes(report).join(', ')}, but the lab does not describe it. Deployments ask Ceph anyway; add ${file} so that plans show it too`
    return { warnings: [warning], snippets: [{ file, position: 'a new file', lines }] }
  }
  const { network, monitors, osds, managers = monitors, metadataServers = [], size = 3, minSize = 2 } = reported
  // Ceph does not list a stopped manager or metadata server, so the lab may have more of them.
  const including = (listed: readonly string[], running: readonly string[]) =>
    running.every((node) => listed.includes(node)) ? listed : running
  const values = {
    network: [declared.network, network ?? 'a network outside the lab'],
    clusterNetwork: [declared.clusterNetwork ?? 'none', reported.clusterNetwork ?? 'none'],
    monitors: [declared.monitors, monitors],
    osds: [declared.osds, osds],
    managers: [declared.managers, including(declared.managers, managers)],
    metadataServers: [declared.metadataServers, including(declared.metadataServers, metadataServers)],
    ...(report.pools.length > 0 && { size: [declared.size, size], minSize: [declared.minSize, minSize] }),
  }
  const differences = Object.entries(values).flatMap(([key, pair]) => {
    const [inLab, inCluster] = pair.map((value) => [value].flat().join(', ') || 'none')
    return inLab === inCluster ? [] : [`${key}: ${inLab} in the lab, but ${inCluster} in the cluster`]
  })
  if (differences.length === 0) return { warnings: [], snippets: [] }
  return {
    warnings: [
      `${file} differs from Ceph (${differences.join('; ')}). Deployments follow Ceph; update the file so that plans do too`,
    ],
    snippets: [{ file, position: 'in place of the keys that describe the cluster', lines }],
  }
}
