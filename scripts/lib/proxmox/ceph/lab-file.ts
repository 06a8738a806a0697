/** Reads services/ceph.yaml from the lab, derives that file from what the cluster reports, and compares the two. Pure. */
import type { CephSettings, ConfigSnippet } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { parseIpAddress } from '../../../../renderers/shared/network/subnet.ts'
import { omitUndefined } from '../../../../renderers/shared/collections.ts'
import {
  listCephDaemonNodes,
  listCephMemberNodes,
  type CephCandidate,
  type CephEndpoint,
  type CephReport,
} from './report.ts'
import type { CephReading } from './read-cluster.ts'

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
  const listed = [...monitors, ...osds]
  const nodes = Object.values(target.hosts).filter(({ kind }) => kind === 'node')
  return nodes.map(({ host }) => omitUndefined({ host, ceph: facts.get(host)?.ceph, isListed: listed.includes(host) }))
}

/** The keys of services/ceph.yaml that the cluster knows. Keys with their default value are absent. */
export type ReportedCephService = {
  /** Null if no daemon listens on an address of the lab. */
  readonly network: string | null
  readonly clusterNetwork?: string
  readonly monitors: readonly string[]
  readonly osds: readonly string[]
  readonly managers?: readonly string[]
  readonly metadataServers?: readonly string[]
  readonly size?: number
  readonly minSize?: number
}

/** `addresses` are those of the lab's nodes. Daemons outside the lab are omitted. */
export function deriveCephService(
  report: CephReport,
  addresses: readonly { readonly ip: string; readonly network: string }[],
): ReportedCephService {
  const findNetwork = (endpoints: readonly CephEndpoint[]) =>
    endpoints.flatMap(({ ip }) => addresses.find((address) => address.ip === parseIpAddress(ip)?.ip) ?? [])[0]?.network
  const network = findNetwork([...report.monitors, ...report.osds].flatMap(({ endpoints }) => endpoints))
  const clusterNetwork = findNetwork(report.osds.flatMap(({ clusterEndpoints }) => clusterEndpoints))
  const monitors = listCephDaemonNodes(report.monitors)
  const managers = listCephDaemonNodes(report.managers)
  const metadataServers = listCephDaemonNodes(report.metadataServers)
  const { size, minSize } = findLeastTolerantPool(report) ?? { size: 3, minSize: 2 }
  return {
    network: network ?? null,
    ...(clusterNetwork === undefined || clusterNetwork === network ? {} : { clusterNetwork }),
    monitors,
    osds: listCephDaemonNodes(report.osds),
    ...(managers.length === 0 || canonicalJson(managers) === canonicalJson(monitors) ? {} : { managers }),
    ...(metadataServers.length === 0 ? {} : { metadataServers }),
    ...(size === 3 && minSize === 2 ? {} : { size, minSize }),
  }
}

/** Returns the lines of the file. Every value is a name from the lab or a number. */
export function formatCephServiceFile(service: ReportedCephService): readonly string[] {
  const quote = (name: string) => (/^(?!(?:true|false|null)$)[a-z]/.test(name) ? name : JSON.stringify(name))
  return Object.entries(service).map(([key, value]) => {
    if (value === null) return `${key}: NETWORK # add Ceph's public network to networks.yaml and to the nodes`
    if (typeof value === 'object') return `${key}: [${value.map(quote).join(', ')}]`
    return `${key}: ${typeof value === 'string' ? quote(value) : value}`
  })
}

/** Ignores the manager's own pool, which no guest needs, unless it is the only one. */
function findLeastTolerantPool({ pools }: CephReport): CephReport['pools'][number] | undefined {
  const dataPools = pools.filter(({ name }) => name !== '.mgr' && name !== 'device_health_metrics')
  const candidates = dataPools.length > 0 ? dataPools : pools
  return candidates.toSorted((a, b) => a.size - a.minSize - (b.size - b.minSize) || b.minSize - a.minSize)[0]
}

export interface CephLabDifferences {
  readonly warnings: readonly string[]
  readonly snippets: readonly ConfigSnippet[]
}

const file = 'services/ceph.yaml'

/** Finds where the lab describes Ceph differently from the cluster, so that reviewed plans would be wrong. */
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
    const advice = `Ceph runs on ${listCephMemberNodes(report).join(', ')}, but the lab does not describe it. Deployments ask Ceph anyway; add ${file} so that plans show it too`
    return { warnings: [advice], snippets: [{ file, position: 'a new file', lines }] }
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
  const warning = `${file} differs from Ceph (${differences.join('; ')}). Deployments follow Ceph; update the file so that plans do too`
  const position = 'in place of the keys that describe the cluster'
  return { warnings: [warning], snippets: [{ file, position, lines }] }
}
