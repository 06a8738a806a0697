/** A host's interface and the network that it connects to, as found during an import. */
import type { InterfaceImportFact, HostFileLocation } from '../../../../renderers/renderer.ts'

export interface ImportedAttachment {
  readonly host: string
  readonly network: string
  readonly carrier: string
  /** The network's own interface if a service carries it (a VPN); otherwise null. */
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
  /** quorate connected to the host at one of these addresses. */
  readonly isReached?: true
}

/** An attachment on a physical port, whose network has not been named yet. */
export type PhysicalAttachment = ImportedAttachment & { readonly port: string; readonly carrier: 'physical' }

/** A bridge without a port uses its own name as the port. */
export function createPhysicalAttachment(
  host: string,
  link: InterfaceImportFact & { readonly at: HostFileLocation },
): PhysicalAttachment {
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
