/** Derives services/ceph.yaml from what the cluster reports. Pure. */
import { canonicalJson } from '../../bundle/canonical.ts'
import { parseIpAddress } from '../../definition/ip-address.ts'
import { listCephDaemonNodes, type CephEndpoint, type CephReport } from './report.ts'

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
  return (dataPools.length > 0 ? dataPools : pools).toSorted(
    (a, b) => a.size - a.minSize - (b.size - b.minSize) || b.minSize - a.minSize,
  )[0]
}
