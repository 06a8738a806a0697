import type { Host } from '../../renderer.ts'

/** Returns a host's first address of this family in a network, or null if it has none. */
export function firstHostAddressInNetwork(host: Host, network: string, family: 4 | 6 = 4): string | null {
  return host.addresses[network]?.addresses.find((address) => address.family === family)?.ip ?? null
}
