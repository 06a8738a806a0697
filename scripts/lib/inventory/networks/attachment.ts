/** A host's interface, as its way into a network. */
import type { LinkFact, Spot } from '../../../../renderers/renderer.ts'

export interface Attachment {
  readonly host: string
  readonly network: string
  readonly carrier: string
  /** The network's own interface, of one that a service carries; else null. */
  readonly interface: string | null
  readonly bridge: string | null
  /** The physical one. */
  readonly port: string | null
  /** With prefix. */
  readonly addresses: readonly string[]
  readonly gateways: readonly string[]
  readonly mtu: number | null
  readonly at: Spot
  readonly byDhcp?: true
  /** The host was reached by an address of it. */
  readonly isReached?: true
}

/** One on a port, of a network that has no name yet. */
export type PhysicalAttachment = Attachment & { readonly port: string; readonly carrier: 'physical' }

/** A bridge without a port has its own name for one. */
export function physicalAttachment(host: string, link: LinkFact & { readonly at: Spot }): PhysicalAttachment {
  const { interface: name, ports, addresses, gateways, mtu, at } = link
  const place = { bridge: ports === null ? null : name, port: ports?.[0] ?? name }
  const attachment = {
    host,
    network: name,
    carrier: 'physical',
    interface: null,
    ...place,
    addresses,
    gateways,
    mtu,
    at,
  } as const
  return link.byDhcp === undefined ? attachment : { ...attachment, byDhcp: link.byDhcp }
}
