/** Addresses that a DHCP server outside of the lab gives to nodes. */
import { hostPlace } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { mistakenKey } from '../../../../renderers/shared/model/mistake.ts'
import type { Draft } from '../resolve/draft.ts'

/** Only a physical network has such a server; and beside an address from it there is no other: see the transition of interfaces. */
export function leasesFit({ lab }: Draft): readonly Finding[] {
  return Object.values(lab.hosts).flatMap((host) =>
    Object.values(host.addresses).flatMap(({ network, addresses, byDhcp }) => {
      if (byDhcp === undefined) return []
      const at = hostPlace(host, 'addresses', network, 'dhcp')
      if (lab.networks[network]!.carrier !== 'physical') {
        const message = `"${network}" is no physical network: no DHCP server outside of the lab is in it`
        return [mistakenKey('dhcp-not-physical', at, message, 'remove "dhcp:", and the node has the address by itself')]
      }
      if (addresses.length === 1 && addresses[0]?.family === 4) return []
      const message = `"${host.name}" can have one address by DHCP in "${network}", an IPv4 address, and no other beside it`
      return [
        mistakenKey('dhcp-address', at, message, 'name only the address that the server gives, or remove "dhcp:"'),
      ]
    }),
  )
}
