/** Resolves networks.yaml into networks. */
import { networkLabPath, type Network } from '../../../../renderers/shared/model/lab.ts'
import type { Finding, Renderer } from '../../../../renderers/renderer.ts'
import {
  parseIpAddress,
  subnetOfInterfaceAddress,
  parseCidrAddress,
  type ParsedIpAddress,
} from '../../../../renderers/shared/network/subnet.ts'
import { errorFinding, type Reporter } from '../../../../renderers/shared/model/findings.ts'
import { findClosestName } from '../../../../renderers/shared/did-you-mean.ts'
import { errorFreeEntries, type DefinitionFile } from '../file-kind.ts'
import { sortedEntries, mapValues, omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import type { RawNetwork } from '../schema/raw-types.ts'
import { sortKeysDeep } from '../sort-keys.ts'
import { resolveWithFindings, locateTexts, type LocatedVirtualIp, type UnresolvedItems } from './draft.ts'

export interface ResolvedNetworks {
  readonly networks: Readonly<Record<string, Network>>
  readonly routers: readonly LocatedVirtualIp[]
  readonly unresolved: UnresolvedItems['networks']
  readonly findings: readonly Finding[]
}

/** Resolves every network that it can, and lists the others in `unresolved`. */
export function resolveNetworks(files: readonly DefinitionFile[], renderers: readonly Renderer[]): ResolvedNetworks {
  const file = files.find(({ kind }) => kind.defines === 'networks')
  if (!file?.invalidKeys) return { networks: {}, routers: [], unresolved: null, findings: [] }
  const services = files.filter(({ kind }) => kind.defines === 'service').map(({ kind }) => kind.def)
  const all = sortedEntries(errorFreeEntries(file)).map(([name, raw]) =>
    resolveWithFindings(networkLabPath(name), (report) => resolveNetwork(report, name, raw as RawNetwork)),
  )
  const isCarried = ({ carrier }: Network) => carrier === 'physical' || services.includes(carrier)
  const valid = all.filter(({ network, findings }) => findings.length === 0 && isCarried(network))
  const areServicesKnown = services.every((name) => renderers.some(({ service }) => service === name))
  const withoutCarrier = all.filter(({ network }) => areServicesKnown && !isCarried(network))
  const carrierErrors = withoutCarrier.map(({ network }) => unknownCarrierError(network, services, renderers))
  const names = [...file.invalidKeys, ...all.filter((one) => !valid.includes(one)).map(({ network }) => network.name)]
  return {
    networks: Object.fromEntries(valid.map(({ network }) => [network.name, network])),
    routers: valid.flatMap(({ routers }) => routers),
    // A key that is not a valid network name may be a typo of any name, so null marks every name as possibly
    // unresolved.
    unresolved: names.every((name) => /^[a-z][a-z0-9_-]{0,31}$/.test(name)) ? new Set(names) : null,
    findings: [...all.flatMap(({ findings }) => findings), ...carrierErrors],
  }
}

/** A network's carrier must be a physical port or a service that the lab runs. */
function unknownCarrierError({ name, carrier }: Network, services: string[], renderers: readonly Renderer[]): Finding {
  const capable = renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service)
  const suggestion = findClosestName(carrier, ['physical', ...services, ...capable])
  // An interface that quorate does not set up itself counts as a physical port.
  const manualHelp =
    'for a VPN that you set up yourself, write "carrier: physical" and set "port:" on each node to the VPN interface (port: wg0)'
  let help = `quorate can set up ${capable.join(', ')}; ${manualHelp}`
  if (capable.includes(carrier)) help = `add services/${carrier}.yaml, or choose another carrier`
  else if (suggestion !== null) help = `did you mean "${suggestion}"?`
  const message = `the network "${name}" has the carrier "${carrier}", but the lab has no such service`
  return errorFinding('unknown-carrier', networkLabPath(name, 'carrier'), message, help)
}

type ResolvedNetwork = { readonly network: Network; readonly routers: readonly LocatedVirtualIp[] }

/** Normalizes the addresses and fills in defaults. */
function resolveNetwork(report: Reporter, name: string, raw: RawNetwork): ResolvedNetwork {
  const routers: LocatedVirtualIp[] = []
  const addVirtualIps = (list: Reporter, ipName: string | null, texts: RawNetwork['router']) =>
    locateTexts(list, texts).map(([text, here]) => {
      const ip = resolveIp(here, text)?.ip ?? text
      routers.push({ network: name, name: ipName, ip, at: here.location })
      return ip
    })
  const subnets = (raw.subnets ?? []).map((text, index) => parseSubnet(report.at('subnets', index), text))
  const router = addVirtualIps(report.at('router'), null, raw.router)
  const virtual = mapValues(sortKeysDeep(raw.virtual ?? {}), (ips, key) =>
    addVirtualIps(report.at('virtual', key), key, ips),
  )
  const gateways = [raw.gateway ?? []].flat().map((text) => resolveIp(report.at('gateway'), text)?.ip ?? text)
  const network: Network = {
    name,
    title: raw.title ?? name,
    carrier: raw.carrier,
    subnets,
    interface: raw.interface ?? (raw.carrier === 'physical' ? null : name),
    bridge: raw.bridge ?? null,
    ...omitUndefined({ vlan: raw.vlan, gateway: unlessEmpty(gateways) }),
    mtu: raw.mtu ?? null,
    router,
    ...(raw.virtual && { virtual }),
  }
  return { network, routers }
}

function parseSubnet(report: Reporter, text: string): string {
  const [address] = parseCidrAddress(text)
  if (address === undefined) {
    const help = 'write a subnet in CIDR notation, for example 10.0.0.0/24 or 2001:db8::/64'
    report.error('not-a-subnet', `${text} is not a valid subnet`, help)
    return text
  }
  const subnet = subnetOfInterfaceAddress(address)
  if (subnet !== `${address.ip}/${address.prefix}`)
    report.error('subnet-has-host-bits', `${text} is a host address, not a subnet`, `write ${subnet}`)
  return subnet
}

/** Reports text that looks like an IP address but is not valid. */
export function resolveIp(report: Reporter, text: string): ParsedIpAddress | null {
  const address = parseIpAddress(text)
  const help =
    'write an IPv4 address like 10.0.0.1 (no leading zeros, each part 0 to 255) or an IPv6 address like 2001:db8::1'
  if (address === null) report.error('not-an-address', `${text} is not a valid IP address`, help)
  return address
}
