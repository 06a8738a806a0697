/**
 * A metric ("fact") that a host checks about itself because node exporter does not cover it. Each is one line in the
 * file that facts.sh reads.
 */
import type { Host, Lab } from '../renderer.ts'
import { isHostSelected, listNodes as allNodes } from '../renderer.ts'
import type { PrometheusService } from './schema.ts'
import { firstHostAddressInNetwork } from '../shared/network/host-address.ts'

export type HostSelfCheckMetric =
  /** Whether the host is in a quorate cluster. */
  | { readonly kind: 'quorum' }
  /** Whether the host currently has a virtual IP. */
  | { readonly kind: 'address'; readonly network: string; readonly address: string }
  /** Whether another host is reachable through a VPN. */
  | { readonly kind: 'peer'; readonly network: string; readonly host: string; readonly address: string }

/** Returns one host's facts in file order. */
export function listHostSelfCheckMetrics(
  lab: Lab,
  service: PrometheusService,
  host: Host,
): readonly HostSelfCheckMetric[] {
  const quorum: readonly HostSelfCheckMetric[] = isHostSelected(host, service.quorum ?? []) ? [{ kind: 'quorum' }] : []
  if (host.kind !== 'node') return quorum
  const networks = Object.values(lab.networks).filter(({ name }) => host.addresses[name] !== undefined)
  const addresses = networks.flatMap(({ name, router }) =>
    router.map((address): HostSelfCheckMetric => ({ kind: 'address', network: name, address })),
  )
  const peers = networks
    .filter(({ carrier }) => carrier !== 'physical')
    .flatMap(({ name }) =>
      nodesAttachedToNetwork(lab, name).flatMap((other): readonly HostSelfCheckMetric[] => {
        const address = peerAddress(host, other, name)
        if (other.name === host.name || address === null) return []
        return [{ kind: 'peer', network: name, host: other.name, address }]
      }),
    )
  return [...quorum, ...addresses, ...peers]
}

/** Returns the other host's address in a family that both hosts have. */
function peerAddress(host: Host, other: Host, network: string): string | null {
  for (const family of [4, 6] as const) {
    if (
      firstHostAddressInNetwork(host, network, family) !== null &&
      firstHostAddressInNetwork(other, network, family) !== null
    ) {
      return firstHostAddressInNetwork(other, network, family)
    }
  }
  return null
}

/** Guests are excluded, because they connect through the network's bridge. */
export function nodesAttachedToNetwork(lab: Lab, network: string): readonly Host[] {
  return allNodes(lab).filter(({ addresses }) => addresses[network] !== undefined)
}

/** Returns the fields of the fact's line in the file that facts.sh reads. */
export function selfCheckMetricConfigFields(fact: HostSelfCheckMetric): readonly string[] {
  switch (fact.kind) {
    case 'quorum':
      return ['quorum']
    case 'address':
      return ['address', fact.network, fact.address]
    case 'peer':
      return ['peer', fact.network, fact.host, fact.address]
  }
}
