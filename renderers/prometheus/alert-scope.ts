/** The inputs of the built-in alerts, which are identical on every server. */
import { isHostSelected, serviceDefinition, type Lab } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { listHostSelfCheckMetrics, nodesAttachedToNetwork } from './facts.ts'
import { hostsWithMonitoringAddress } from './service.ts'
import type { PrometheusService } from './schema.ts'

export type BuiltinAlertParameters = {
  /** DiskFull fires below this percentage of free space. */
  readonly diskFree: number
  /** The hosts that report their quorum state, sorted. */
  readonly quorum: readonly string[]
  /**
   * The networks in which nodes report whether they have a virtual IP, sorted. `all` is true if every node in the
   * network reports this.
   */
  readonly owners: readonly { readonly network: string; readonly all: boolean }[]
  /** The VPNs in which reachability between peers is monitored, sorted. */
  readonly pairs: readonly string[]
  /** Set if the lab has services/ceph.yaml. */
  readonly ceph?: true
}

/**
 * Derives the alert parameters from what the monitored hosts report about themselves. A missing virtual IP can only be
 * detected if all nodes of its network are monitored.
 */
export function deriveBuiltinAlertParameters(lab: Lab, service: PrometheusService): BuiltinAlertParameters {
  const exporters = hostsWithMonitoringAddress(lab, service, service.exporters)
  const exporterHosts = new Set(exporters)
  const facts = exporters.flatMap((host) => listHostSelfCheckMetrics(lab, service, host))
  const networks = (kind: 'address' | 'peer') =>
    unique(facts.flatMap((fact) => (fact.kind === kind ? [fact.network] : []))).toSorted()
  return {
    diskFree: service.diskFree ?? 10,
    quorum: exporters.filter((host) => isHostSelected(host, service.quorum ?? [])).map(({ name }) => name),
    owners: networks('address').map((network) => ({
      network,
      all: nodesAttachedToNetwork(lab, network).every((node) => exporterHosts.has(node)),
    })),
    pairs: networks('peer'),
    ...(serviceDefinition(lab, 'ceph') === null ? {} : { ceph: true }),
  }
}
