/** Matches Ceph's addresses with the lab's networks. Pure. */
import { isIpAddressOrCidr, subnetsOverlap } from '../../../../renderers/shared/network/subnet.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { CephReport } from './report.ts'

export function listCephAddresses({ monitors, osds }: CephReport, side: 'public' | 'cluster'): readonly string[] {
  const endpoints =
    side === 'public'
      ? [...monitors, ...osds].flatMap((daemon) => (daemon.node === null ? [] : daemon.endpoints))
      : osds.flatMap((osd) => (osd.node === null ? [] : osd.clusterEndpoints))
  return unique(endpoints.map(({ ip }) => ip))
}

/** Returns the networks that contain the addresses or subnets, or null if the lab does not have them all. */
export function findLabNetworksOfAddresses(
  { traffic }: Pick<LabRendering, 'traffic'>,
  addresses: readonly string[],
): readonly string[] | null {
  const matches = addresses
    .filter(isIpAddressOrCidr)
    .map((address) => [
      ...(traffic?.addresses ?? []).flatMap(({ ip, network }) => (subnetsOverlap(ip, address) ? [network] : [])),
      ...Object.entries(traffic?.networks ?? {}).flatMap(([network, subnets]) =>
        subnets.some((subnet) => subnetsOverlap(address, subnet)) ? [network] : [],
      ),
    ])
  return matches.length === 0 || matches.some(({ length }) => length === 0) ? null : unique(matches.flat())
}
