/** Attachments on ports → networks: what is one follows from the subnet, for every server names its cards another way. */
import { meet, rangeOf, subnetOf } from '../../definition/address.ts'
import type { PhysicalAttachment } from './attachment.ts'
import { withPrefix } from './with-prefix.ts'

/** `taken`: names of networks that services carry. */
export function namedAttachments(
  attachments: readonly PhysicalAttachment[],
  taken: ReadonlySet<string>,
): readonly PhysicalAttachment[] {
  const names = new Set(taken)
  // Rented servers stand in subnets of their own, and lead to the same internet.
  const networks = joined(joined(bySubnet(attachments), isManaged(attachments)), ({ gateways }) => gateways.length > 0)
  // Who gets an address by DHCP gets the gateway with it.
  const outward =
    networks.find((own) => own.some(({ gateways }) => gateways.length > 0)) ??
    networks.find((own) => own.some(({ isReached }) => isReached === true))
  const inOrder = outward === undefined ? networks : [outward, ...networks.filter((own) => own !== outward)]
  return inOrder.flatMap((own) => {
    const wanted = own === outward ? (names.has('public') ? 'uplink' : 'public') : networkName(own[0]?.network ?? '')
    const network = free(wanted, names)
    names.add(network)
    return own.map((attachment) => ({ ...attachment, network }))
  })
}

type Network = readonly PhysicalAttachment[]

function bySubnet(attachments: readonly PhysicalAttachment[]): readonly Network[] {
  const networks: PhysicalAttachment[][] = []
  for (const attachment of attachments) {
    const near = networks.find((own) => isApart(own, [attachment]) && own.some((other) => isNear(other, attachment)))
    if (near === undefined) networks.push([attachment])
    else near.push(attachment)
  }
  return networks
}

/** Those with such an attachment, as one where no host would stand in it twice. */
function joined(
  networks: readonly Network[],
  isMeant: (attachment: PhysicalAttachment) => boolean,
): readonly Network[] {
  const [first, ...others] = networks.filter((own) => own.some(isMeant))
  if (first === undefined) return networks
  let whole: Network = first
  const gone = new Set<Network>()
  for (const other of others) {
    if (!isApart(whole, other)) continue
    whole = [...whole, ...other]
    gone.add(other)
  }
  return networks.filter((own) => !gone.has(own)).map((own) => (own === first ? whole : own))
}

/** The attachment by which each host was reached, or else its way out: in the same network all of them can be managed. */
function isManaged(attachments: readonly PhysicalAttachment[]): (attachment: PhysicalAttachment) => boolean {
  const chosen = new Set(
    [...new Set(attachments.map(({ host }) => host))].map((host) => {
      const own = attachments.filter((attachment) => attachment.host === host)
      return (
        own.find(({ isReached }) => isReached === true) ?? own.find(({ gateways }) => gateways.length > 0) ?? own[0]
      )
    }),
  )
  return (attachment) => chosen.has(attachment)
}

/** No host is in both, and no address: bridges that each host has for itself look the same everywhere. */
function isApart(one: Network, other: Network): boolean {
  const hosts = new Set(one.map(({ host }) => host))
  const ips = new Set(one.flatMap(ipsOf))
  return other.every((attachment) => !hosts.has(attachment.host) && ipsOf(attachment).every((ip) => !ips.has(ip)))
}

function ipsOf({ addresses }: PhysicalAttachment): readonly string[] {
  return addresses.flatMap(withPrefix).map(({ ip }) => ip)
}

function isNear(one: PhysicalAttachment, other: PhysicalAttachment): boolean {
  const ranges = ({ addresses }: PhysicalAttachment) =>
    addresses.flatMap(withPrefix).map((address) => rangeOf(subnetOf(address)))
  return ranges(one).some((a) => ranges(other).some((b) => meet(a, b)))
}

function networkName(text: string): string {
  const name = text.toLowerCase().replaceAll(/[^a-z0-9_-]/g, '-')
  return (/^[a-z]/.test(name) ? name : `net-${name}`).slice(0, 28)
}

function free(wanted: string, taken: ReadonlySet<string>): string {
  let name = wanted
  for (let number = 2; taken.has(name); number++) name = `${wanted}-${number}`
  return name
}
