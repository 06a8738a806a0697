/** Resolves networks.yaml into networks. */
import { networkLabPath, type Network } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { parseIpAddress, subnetOfInterfaceAddress } from '../../../../renderers/shared/network/subnet.ts'
import { errorFinding } from '../../../../renderers/shared/model/findings.ts'
import { closestNameByEditDistance } from '../../../../renderers/shared/did-you-mean.ts'
import { errorFreeTopLevelYamlEntries, sortEntriesByKey, type ParsedLabYamlFile } from '../definition-file.ts'
import type { LocatedVirtualIp, UnresolvedItems } from './draft.ts'

export interface ResolvedNetworkDefinitions {
  readonly networks: Readonly<Record<string, Network>>
  readonly routers: readonly LocatedVirtualIp[]
  readonly unresolved: UnresolvedItems['networks']
  readonly findings: readonly Finding[]
}

/** The services that the lab runs. `isComplete` is false if a file in services/ matches no known service. */
export interface NetworkCarrierServices {
  readonly services: readonly string[]
  readonly isComplete: boolean
  /** All services that can provide a network, such as VPNs, whether or not the lab runs them. */
  readonly possibleCarriers: readonly string[]
}

/** Resolves every network that it can, and lists the others in `unresolved`. */
export function resolveNetworkDefinitions(
  file: ParsedLabYamlFile | undefined,
  carriers: NetworkCarrierServices,
): ResolvedNetworkDefinitions {
  if (file === undefined || file.invalidKeys === null)
    return { networks: {}, routers: [], unresolved: null, findings: [] }
  const all = sortEntriesByKey(errorFreeTopLevelYamlEntries(file)).map(([name, raw]) =>
    resolveNetwork(name, raw as RawNetwork),
  )
  const isCarried = ({ carrier }: Network) => carrier === 'physical' || carriers.services.includes(carrier)
  const valid = all.filter(({ network, findings }) => findings.length === 0 && isCarried(network))
  const withoutCarrier = carriers.isComplete ? all.filter(({ network }) => !isCarried(network)) : []
  const names = [...file.invalidKeys, ...all.filter((one) => !valid.includes(one)).map(({ network }) => network.name)]
  return {
    networks: Object.fromEntries(valid.map(({ network }) => [network.name, network])),
    routers: valid.flatMap(({ routers }) => routers),
    // A key that is not a valid network name may be a typo of any name, so null marks every name as possibly
    // unresolved.
    unresolved: names.every((name) => isNetworkName(name)) ? new Set(names) : null,
    findings: [
      ...all.flatMap(({ findings }) => findings),
      ...withoutCarrier.map(({ network }) => unknownCarrierError(network, carriers)),
    ],
  }
}

function isNetworkName(name: string): boolean {
  return /^[a-z][a-z0-9_-]{0,31}$/.test(name)
}

/** A network's carrier must be a physical port or a service that the lab runs. */
function unknownCarrierError(
  { name, carrier }: Network,
  { services, possibleCarriers }: NetworkCarrierServices,
): Finding {
  const help = possibleCarriers.includes(carrier)
    ? `add services/${carrier}.yaml, or choose another carrier`
    : carrierHelp(closestNameByEditDistance(carrier, ['physical', ...services, ...possibleCarriers]), possibleCarriers)
  const message = `the network "${name}" has the carrier "${carrier}", but the lab has no such service`
  return errorFinding('unknown-carrier', networkLabPath(name, 'carrier'), message, help)
}

/** An interface that quorate does not set up itself counts as a physical port. */
function carrierHelp(suggestion: string | null, capable: readonly string[]): string {
  if (suggestion !== null) return `did you mean "${suggestion}"?`
  const manualHelp =
    'for a VPN that you set up yourself, write "carrier: physical" and set "port:" on each node to the VPN interface (port: wg0)'
  return `quorate can set up ${capable.join(', ')}; ${manualHelp}`
}

/** A network's entry after schema validation. */
interface RawNetwork {
  readonly title?: string
  readonly carrier: string
  readonly subnets?: readonly string[]
  readonly interface?: string
  readonly bridge?: string
  readonly vlan?: number
  readonly gateway?: string | readonly string[]
  readonly mtu?: number
  readonly router?: string | readonly string[]
  readonly virtual?: Readonly<Record<string, string | readonly string[]>>
}

interface ResolvedNetwork {
  readonly network: Network
  readonly routers: readonly LocatedVirtualIp[]
  /** If there is any finding, the network counts as unresolved. */
  readonly findings: readonly Finding[]
}

/** Normalizes the addresses and fills in defaults. */
function resolveNetwork(name: string, raw: RawNetwork): ResolvedNetwork {
  const findings: Finding[] = []
  const subnets = (raw.subnets ?? []).map((text, index) => {
    const at = networkLabPath(name, 'subnets', index)
    return parseSubnet(text, (rule, message, help) => findings.push(errorFinding(rule, at, message, help)))
  })
  const routers = resolveVirtualIps(name, null, raw.router, findings)
  const virtual = sortEntriesByKey(Object.entries(raw.virtual ?? {})).map(
    ([what, ips]) => [what, resolveVirtualIps(name, what, ips, findings)] as const,
  )
  const network: Network = {
    name,
    title: raw.title ?? name,
    carrier: raw.carrier,
    subnets,
    interface: raw.interface ?? (raw.carrier === 'physical' ? null : name),
    bridge: raw.bridge ?? null,
    ...(raw.vlan === undefined ? {} : { vlan: raw.vlan }),
    ...(raw.gateway === undefined ? {} : { gateway: resolveGateways(name, raw.gateway, findings) }),
    mtu: raw.mtu ?? null,
    router: routers.map(({ ip }) => ip),
    ...(virtual.length === 0
      ? {}
      : { virtual: Object.fromEntries(virtual.map(([what, located]) => [what, located.map(({ ip }) => ip)])) }),
  }
  return { network, routers: [...routers, ...virtual.flatMap(([, located]) => located)], findings }
}

type ReportError = (rule: string, message: string, help: string) => void

function parseSubnet(text: string, report: ReportError): string {
  const address = parseIpAddress(text)
  if (address === null || address.prefix === null) {
    report(
      'not-a-subnet',
      `${text} is not a valid subnet`,
      'write a subnet in CIDR notation, for example 10.0.0.0/24 or 2001:db8::/64',
    )
    return text
  }
  const subnet = subnetOfInterfaceAddress({ ip: address.ip, prefix: address.prefix })
  if (subnet !== `${address.ip}/${address.prefix}`) {
    report('subnet-has-host-bits', `${text} is a host address, not a subnet`, `write ${subnet}`)
  }
  return subnet
}

function resolveGateways(network: string, raw: string | readonly string[], findings: Finding[]): readonly string[] {
  return [raw].flat().map((text) => {
    const address = parseIpAddress(text)
    if (address === null) findings.push(invalidIpAddressError(text, networkLabPath(network, 'gateway')))
    return address?.ip ?? text
  })
}

function resolveVirtualIps(
  network: string,
  name: string | null,
  raw: string | readonly string[] | undefined,
  findings: Finding[],
): readonly LocatedVirtualIp[] {
  const texts = raw === undefined ? [] : [raw].flat()
  const key = name === null ? ['router'] : ['virtual', name]
  return texts.map((text, index) => {
    const at = networkLabPath(network, ...key, ...(typeof raw === 'string' ? [] : [index]))
    const address = parseIpAddress(text)
    if (address === null) findings.push(invalidIpAddressError(text, at))
    return { network, name, ip: address?.ip ?? text, at }
  })
}

/** The error for text that looks like an IP address but is not valid. */
export function invalidIpAddressError(text: string, at: Finding['at']): Finding {
  const help =
    'write an IPv4 address like 10.0.0.1 (no leading zeros, each part 0 to 255) or an IPv6 address like 2001:db8::1'
  return errorFinding('not-an-address', at, `${text} is not a valid IP address`, help)
}
