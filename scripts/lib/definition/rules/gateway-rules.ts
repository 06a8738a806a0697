/** Checks that default gateways are reachable, and that a host has at most one per address family. */
import type { Finding } from '../../../../renderers/renderer.ts'
import { isIpInSubnet, subnetOfInterfaceAddress } from '../../../../renderers/shared/network/subnet.ts'
import { errorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { PartiallyResolvedLab, GatewayWithSourceLocation } from '../resolve/draft.ts'
import { networkLabPath } from '../../../../renderers/shared/model/lab.ts'

/**
 * Link-local addresses are reachable on every link, regardless of its subnets (RFC 4291). Hosting providers use fe80::1
 * as the gateway of rented servers.
 */
const linkLocal = 'fe80::/10'

/**
 * A gateway must be in one of the host's subnets, unless the host has a /32 or /128 address. Many providers assign such
 * an address with a gateway outside it, which ifupdown2 then treats as "onlink" (measured with 3.0.0). A second default
 * route would make outbound routing unpredictable.
 */
export function validateDefaultGateways(draft: PartiallyResolvedLab): readonly Finding[] {
  const first = new Map<string, GatewayWithSourceLocation>()
  return draft.gateways.flatMap((gateway) => {
    const { host, ip, family, at } = gateway
    const hostAddresses = draft.lab.hosts[host]!.addresses[gateway.network]!.addresses
    // guest-address-rules.ts reports the gateway of a guest that uses DHCP.
    if (hostAddresses.length === 0 && family === 4) return []
    const findings: Finding[] = []
    const sameFamily = hostAddresses.filter((address) => address.family === family)
    const subnets = sameFamily.map(subnetOfInterfaceAddress)
    const hasHostPrefix = sameFamily.some(({ prefix }) => prefix === (family === 4 ? 32 : 128))
    if (hostAddresses.some((address) => address.ip === ip)) {
      const help = `write the router's address, or remove this gateway if ${host} is the router of "${gateway.network}"`
      findings.push(
        errorFinding('gateway-is-self', at, `${ip} is the host's own address, and cannot be its gateway`, help),
      )
    } else if (!hasHostPrefix && !subnets.some((subnet) => isIpInSubnet(ip, subnet) || isIpInSubnet(ip, linkLocal))) {
      const message =
        subnets.length === 0
          ? `the gateway ${ip} is IPv${family}, but this host has no IPv${family} address in this network`
          : `the gateway ${ip} is not in a subnet of this host (${subnets.join(', ')})`
      const onlinkHint = `use ${family === 4 ? '/32' : '/128'} if your provider's gateway is outside the subnet`
      const help = `correct the gateway or the address's prefix length${sameFamily.length > 0 ? ` (${onlinkHint})` : ''}`
      findings.push(errorFinding('gateway-outside-subnet', at, message, help))
    }
    const earlier = first.get(`${host} ${family}`)
    if (earlier === undefined) first.set(`${host} ${family}`, gateway)
    else {
      const message = `${ip} is a second IPv${family} default gateway on "${host}", which already has ${earlier.ip} in "${earlier.network}"`
      findings.push(errorFinding('two-default-gateways', at, message, 'remove one of the two'))
    }
    return findings
  })
}

/** A network's gateway must be in one of its subnets, and be its only default gateway of that address family. */
export function validateNetworkGateways({ lab }: PartiallyResolvedLab): readonly Finding[] {
  return Object.values(lab.networks).flatMap(({ name, gateway = [], router, subnets }) =>
    gateway.flatMap((ip, index) => {
      const at = networkLabPath(name, 'gateway')
      if (subnets.length > 0 && ![...subnets, linkLocal].some((subnet) => isIpInSubnet(ip, subnet))) {
        const message = `the gateway ${ip} is not in network "${name}" (${subnets.join(', ')})`
        return [errorFinding('gateway-outside-subnet', at, message, "write the router's address in this network")]
      }
      const other = [...router, ...gateway.slice(0, index)].find((each) => each.includes(':') === ip.includes(':'))
      if (other === undefined) return []
      const message = `${ip} is a second default gateway in "${name}", which already has ${other}`
      return [errorFinding('two-default-gateways', at, message, 'remove one of the two')]
    }),
  )
}
