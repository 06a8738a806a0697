/** Builds the NICs of a new guest, one for each of its networks, in network order. */
import { findContainingSubnet } from '../../shared/network/subnet.ts'
import type { InterfaceAddress, Lab } from '../../renderer.ts'
import type { VmOrContainerHost } from './select-guests.ts'

export interface GuestNic {
  readonly network: string
  readonly bridge: string
  /** Sorted options in the format of pct(1) and qm(1): "gw=10.0.1.1", "ip=10.0.1.60/24", "mtu=1400". */
  readonly at: readonly string[]
}

export function buildGuestNics(lab: Lab, host: VmOrContainerHost): readonly GuestNic[] {
  const defaultRoutes = { 4: findGateway(lab, host, 4), 6: findGateway(lab, host, 6) }
  return Object.values(host.addresses).map(({ network, addresses }) => {
    const { bridge, mtu } = lab.networks[network]!
    const ip = ([4, 6] as const).flatMap((family) => {
      // Proxmox VE supports one address per family on a NIC.
      const address = addresses.find((candidate) => candidate.family === family)
      if (address === undefined) return []
      const route = defaultRoutes[family]
      const suffix = family === 4 ? '' : '6'
      return [
        `ip${suffix}=${formatCidr(address)}`,
        ...(route?.network === network ? [`gw${suffix}=${route.address}`] : []),
      ]
    })
    const at = [...ip, ...(mtu === null ? [] : [`mtu=${mtu}`])].toSorted()
    return { network, bridge: bridge ?? '', at }
  })
}

function formatCidr({ ip, prefix }: InterfaceAddress): string {
  return `${ip}/${prefix}`
}

/** Returns the gateway that the guest sets, or else the virtual router of its first network that has one. */
function findGateway(lab: Lab, { addresses }: VmOrContainerHost, family: 4 | 6) {
  const isInFamily = (address: string) => address.includes(':') === (family === 6)
  const attachments = Object.values(addresses)
  const explicit = attachments.flatMap(({ network, gateways }) =>
    gateways.filter(isInFamily).map((address) => ({ network, address })),
  )
  const routers = attachments.flatMap(({ network }) => {
    const { router, subnets } = lab.networks[network]!
    return router
      .filter((address) => isInFamily(address) && findContainingSubnet(address, subnets) !== null)
      .map((address) => ({ network, address }))
  })
  return explicit[0] ?? routers[0] ?? null
}
