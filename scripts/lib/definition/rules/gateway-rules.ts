/** Default routes: next hops that can be reached, one per family. */
import type { Finding } from '../../../../renderers/renderer.ts'
import { isIn, subnetOf } from '../address.ts'
import { mistake } from '../../../../renderers/shared/model/mistake.ts'
import type { Draft, PlacedGateway } from '../resolve/draft.ts'

/** RFC 4291: there on every link, whatever its subnets; providers name fe80::1 as the router of rented servers. */
const linkLocal = 'fe80::/10'

/**
 * A next hop outside of the host's own subnets cannot be reached, but for an address that is a subnet by itself: many providers give rented servers and
 * guests one with /32, or /128, and a gateway outside of it, which ifupdown2 then looks for on the link ("onlink"; measured with 3.0.0). A second default route makes the way out a matter of luck. */
export function gatewaysFit(draft: Draft): readonly Finding[] {
  const first = new Map<string, PlacedGateway>()
  return draft.gateways.flatMap((gateway) => {
    const { host, ip, family, at } = gateway
    const own = draft.lab.hosts[host]!.addresses[gateway.network]!.addresses
    const findings: Finding[] = []
    const mine = own.filter((address) => address.family === family)
    const subnets = mine.map(subnetOf)
    const isAlone = mine.some(({ prefix }) => prefix === (family === 4 ? 32 : 128))
    if (own.some((address) => address.ip === ip)) {
      const help = 'write the address of the router'
      findings.push(mistake('gateway-is-self', at, `${ip} is the host's own address, and cannot be its gateway`, help))
    } else if (!isAlone && !subnets.some((subnet) => isIn(ip, subnet) || isIn(ip, linkLocal))) {
      const message = `the gateway ${ip} is not in a subnet of this host (${subnets.join(', ') || `no IPv${family} address`})`
      const alone = `${family === 4 ? '/32' : '/128'} if your provider's gateway is outside the subnet`
      const help = `correct the gateway, or the prefix of the address${mine.length > 0 ? ` (${alone})` : ''}`
      findings.push(mistake('gateway-outside-subnet', at, message, help))
    }
    const earlier = first.get(`${host} ${family}`)
    if (earlier === undefined) first.set(`${host} ${family}`, gateway)
    else {
      const message = `${ip} is a second default gateway for IPv${family} on "${host}", beside ${earlier.ip} in "${earlier.network}"`
      findings.push(mistake('two-default-gateways', at, message, 'keep one of them'))
    }
    return findings
  })
}
