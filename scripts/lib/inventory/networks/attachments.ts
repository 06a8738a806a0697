/** Where a node stands: its interfaces, each as an attachment to a network. */
import type { CarriedFact, Fact, LinkFact, Remark, RunningHost, Spot } from '../../../../renderers/renderer.ts'
import { isIn, readAddress, subnetOf, unusable } from '../../definition/address.ts'
import { physicalAttachment, type Attachment, type PhysicalAttachment } from './attachment.ts'
import { reachedAttachment } from './reached-attachment.ts'
import { withPrefix } from './with-prefix.ts'

export interface Attachments {
  readonly physical: readonly PhysicalAttachment[]
  /** In networks that a service carries. */
  readonly carried: readonly Attachment[]
}

/** A node's attachments. `reached`: the address by which it was reached; null where only a name is known. What has no place in a lab is named in `remarks`. */
export function attachmentsOf(
  host: RunningHost,
  facts: readonly Fact[],
  reached: string | null,
  remarks: Remark[],
): Attachments {
  const own = facts.filter(({ at }) => at.host === host.name)
  const links = own.filter((fact) => fact.kind === 'link')
  // Some have the VPN's interface joined by what sets up the bridge.
  const joined = (name: string) => links.find(({ ports }) => ports?.includes(name))?.interface ?? null
  const carried = own
    .filter((fact) => fact.kind === 'carried')
    .map((fact) => ({ ...fact, bridge: fact.bridge ?? joined(fact.interface) }))
  const taken = new Set(carried.flatMap((fact) => [fact.interface, fact.bridge ?? fact.interface]))
  const rest = links.filter((link) => !taken.has(link.interface)).map((link) => withLease(link, host))
  const standing = rest
    .filter(({ addresses }) => addresses.length > 0)
    .map((link) => physicalAttachment(host.name, link))
  const attachments = reachedAttachment(host, rest, standing, reached, remarks)
  const physical = oneWayOut(
    attachments.map((attachment) => usable(attachment, remarks)).filter(({ addresses }) => addresses.length > 0),
  )
  const inVpns = carried.map((fact) => usable(carriedAttachment(host.name, fact, links), remarks))
  for (const { addresses, network, at } of inVpns)
    if (addresses.length === 0)
      remarks.push({ at, message: `${host.name} has no fixed address in "${network}": the lab does not have it there` })
  return { physical, carried: inVpns.filter(({ addresses }) => addresses.length > 0) }
}

/** What a DHCP server gave is known to the kernel only. */
function withLease<T extends LinkFact>(link: T, { standing = [] }: RunningHost): T {
  const ipOf = (address: string) => address.split('/')[0]
  const own = new Set(link.addresses.map(ipOf))
  const leased = standing.filter(
    ({ interface: name, address }) => name === link.interface && !address.includes(':') && !own.has(ipOf(address)),
  )
  if (link.byDhcp === undefined || leased.length === 0) return link
  return { ...link, addresses: [...leased.map(({ address }) => address), ...link.addresses] }
}

/** A bridge has the addresses that its VPN's tap has not. */
function carriedAttachment(host: string, fact: CarriedFact & { at: Spot }, links: readonly LinkFact[]): Attachment {
  const { network, carrier, bridge, at } = fact
  const own = links.filter((link) => link.interface === (bridge ?? fact.interface))
  return {
    host,
    network,
    carrier,
    interface: fact.interface,
    bridge,
    port: null,
    addresses: [...new Set([...own.flatMap(({ addresses }) => addresses), ...fact.addresses])],
    gateways: own.flatMap(({ gateways }) => gateways),
    mtu: fact.mtu ?? own.find(({ mtu }) => mtu !== null)?.mtu ?? null,
    at,
  }
}

/** Without addresses that no host can have, and next hops that it cannot reach. */
function usable<T extends Attachment>(attachment: T, remarks: Remark[]): T {
  const { at } = attachment
  const addresses = attachment.addresses.filter((text) => {
    const [address] = withPrefix(text)
    // Every interface has one.
    if (address !== undefined && isIn(address.ip, 'fe80::/10')) return false
    const why = address === undefined ? 'is not an address' : unusable(address)
    if (why !== null) remarks.push({ at, message: `${text} ${why}: it is not in the lab` })
    return why === null
  })
  const known = addresses.flatMap(withPrefix)
  const gateways = attachment.gateways.flatMap((text) => {
    const hop = readAddress(text)
    const mine = known.filter(({ family }) => family === hop?.family)
    const isNear = mine.some((one) => one.prefix === (one.family === 4 ? 32 : 128) || isIn(text, subnetOf(one)))
    if (hop !== null && mine.every(({ ip }) => ip !== hop.ip) && (isNear || isIn(hop.ip, 'fe80::/10'))) return [hop.ip]
    remarks.push({
      at,
      message: `the gateway ${text} is outside of the subnets of ${attachment.port ?? attachment.interface}: it is not in the lab`,
    })
    return []
  })
  return { ...attachment, addresses, gateways }
}

/** The first gateway of each family; another one is its interface's own. */
function oneWayOut(attachments: readonly PhysicalAttachment[]): readonly PhysicalAttachment[] {
  const families = new Set<boolean>()
  return attachments.map((attachment) => ({
    ...attachment,
    gateways: attachment.gateways.filter((ip) => {
      const isSecond = families.has(ip.includes(':'))
      families.add(ip.includes(':'))
      return !isSecond
    }),
  }))
}
