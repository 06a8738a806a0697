/** A host's interface and the network that it connects to, as found during an import. */
import type { InterfaceImportFact, HostFileLocation } from '../../../../renderers/renderer.ts'

export interface ImportedNetworkAttachment {
  readonly host: string
  readonly network: string
  readonly carrier: string
  /** The VPN's interface, or null if the network is not a VPN. */
  readonly interface: string | null
  readonly bridge: string | null
  /** The physical interface. */
  readonly port: string | null
  /** In CIDR notation. */
  readonly addresses: readonly string[]
  readonly gateways: readonly string[]
  readonly mtu: number | null
  readonly at: HostFileLocation
  readonly byDhcp?: true
  /** Set if quorate connected to the host through one of this attachment's addresses. */
  readonly isReached?: true
}

/** An attachment on a physical port, whose network has not been named yet. */
export type PhysicalNetworkAttachment = ImportedNetworkAttachment & {
  readonly port: string
  readonly carrier: 'physical'
}

/** A bridge without a port uses its own name as the port. */
export function createPhysicalNetworkAttachment(
  host: string,
  link: InterfaceImportFact & { readonly at: HostFileLocation },
): PhysicalNetworkAttachment {
  const { interface: name, ports, addresses, gateways, mtu, at } = link
  const portAndBridge = { bridge: ports === null ? null : name, port: ports?.[0] ?? name }
  const attachment = {
    host,
    network: name,
    carrier: 'physical',
    interface: null,
    ...portAndBridge,
    addresses,
    gateways,
    mtu,
    at,
  } as const
  return link.byDhcp === undefined ? attachment : { ...attachment, byDhcp: link.byDhcp }
}
