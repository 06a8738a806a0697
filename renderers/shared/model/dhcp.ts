/** What the planner needs to know about DHCP, from the renderers of the guests and of the servers. */
import type { HostEffect } from './host-effect.ts'

/** What the lab says about the reservation of a NIC that uses DHCP. The MAC address is in lower case. */
export type DhcpNic = { readonly address?: string; readonly mac?: string }

export interface GuestDhcp {
  /** By network. A guest's configuration only says "dhcp", so the node's manifest keeps what the guest was started with. */
  readonly nics: Readonly<Record<string, DhcpNic>>
  /** The restart that makes the guest ask for a new lease. */
  readonly renewal: HostEffect
}

export interface DhcpServer {
  readonly network: string
  /** MAC addresses are in lower case. */
  readonly reservations: readonly { readonly name: string; readonly mac: string; readonly ip: string }[]
}

/** For a service that leases addresses. */
export interface DhcpHooks<S> {
  /** Null if the host leases no addresses. Also called with settings that an older release stored on the host. */
  dhcpServer?(settings: S): DhcpServer | null
}
