/** Checks node addresses that are assigned by a DHCP server outside the lab. */
import { hostLabPath } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { DraftLab } from '../resolve/draft.ts'

/**
 * Such a server only exists in a physical network, and the attachment cannot have another address besides the leased
 * one. See the transition of the interfaces renderer.
 */
export function checkDhcpAddresses({ lab }: DraftLab): readonly Finding[] {
  return Object.values(lab.hosts).flatMap((host) =>
    Object.values(host.addresses).flatMap(({ network, addresses, byDhcp }) => {
      if (byDhcp === undefined) return []
      const at = hostLabPath(host, 'addresses', network, 'dhcp')
      if (lab.networks[network]!.carrier !== 'physical') {
        const message = `"${network}" is no physical network: no DHCP server outside of the lab is in it`
        return [
          keyErrorFinding('dhcp-not-physical', at, message, 'remove "dhcp:", and the node has the address by itself'),
        ]
      }
      if (addresses.length === 1 && addresses[0]?.family === 4) return []
      const message = `"${host.name}" can have one address by DHCP in "${network}", an IPv4 address, and no other beside it`
      return [
        keyErrorFinding('dhcp-address', at, message, 'name only the address that the server gives, or remove "dhcp:"'),
      ]
    }),
  )
}
