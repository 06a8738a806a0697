import type { Host } from '../../renderer.ts'

/** A host's first address of a family in a network; null where it has none. */
export function addressIn(host: Host, network: string, family: 4 | 6 = 4): string | null {
  return host.addresses[network]?.addresses.find((address) => address.family === family)?.ip ?? null
}
