/** Checks node addresses that are assigned by a DHCP server outside the lab. */
import { hostLabPath } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { PartiallyResolvedLab } from '../resolve/draft.ts'

/**
 * An external DHCP server can only exist in a physical network. A node that uses DHCP in a network cannot have a second
 * address there. See transition.ts of the interfaces renderer.
 */
export function validateNodeDhcpAddresses({ lab }: PartiallyResolvedLab): readonly Finding[] {
  return Object.values(lab.hosts).flatMap((host) =>
    Object.values(host.addresses).flatMap(({ network, addresses, byDhcp }) => {
      if (byDhcp === undefined || host.kind === 'guest') return []
      const at = hostLabPath(host, 'addresses', network, 'dhcp')
      if (lab.networks[network]!.carrier !== 'physical') {
        const message = `"${network}" is not a physical network, so it has no external DHCP server`
        return [keyErrorFinding('dhcp-not-physical', at, message, 'remove "dhcp:" to configure the address statically')]
      }
      if (addresses.length === 1 && addresses[0]?.family === 4) return []
      const message = `"${host.name}" uses DHCP in "${network}", so it must have exactly one address there, which must be IPv4`
      return [
        keyErrorFinding(
          'dhcp-address',
          at,
          message,
          'list only the address that the DHCP server assigns, or remove "dhcp:"',
        ),
      ]
    }),
  )
}
