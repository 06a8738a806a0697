/** Finds the new access that a comparison of the flows between existing hosts does not show. Pure. */
import { anySourceLabel, type Flow, type Host, type Lab, type Renderer } from '../../../renderers/renderer.ts'
import { findContainingSubnet, isIpAddressOrCidr, isPrivateAddress } from '../../../renderers/shared/network/subnet.ts'
import { listensOn } from '../definition/exposure/exposed-services.ts'
import { createPublicAddressLookup, type PublicAddress } from '../definition/exposure/public-addresses.ts'
import { enabledRenderers } from '../definition/service-settings.ts'
import { portLabels } from './reachability.ts'

export interface Opening {
  readonly source: string
  readonly host: string
  /** For example "tcp 443". */
  readonly port: string
}

export const allPortsLabel = 'all ports'

export function createOutsideTest(lab: Lab): (source: string) => boolean {
  const subnets = Object.values(lab.networks).flatMap((network) => network.subnets)
  return (source) =>
    source === anySourceLabel ||
    (isIpAddressOrCidr(source) && (!isPrivateAddress(source) || findContainingSubnet(source, subnets) === null))
}

/** What the user's own flows open to new hosts from outside, and to new guests on nodes. */
export function listOpeningsOfNewHosts(before: Lab, after: Lab, renderers: readonly Renderer[]): readonly Opening[] {
  const added = Object.values(after.hosts).filter(({ name }) => !Object.hasOwn(before.hosts, name))
  if (added.length === 0) return []

  const isOutside = createOutsideTest(after)
  const guests = added.filter(({ kind }) => kind === 'guest')
  const openings: Opening[] = []
  for (const flow of renderers.flatMap((renderer) => renderer.listedFlows?.(after) ?? [])) {
    const sources = (flow.from ?? [anySourceLabel]).filter((source) => isOutside(source))
    const outside = withoutLabHosts(after, sources)
    for (const { name } of added) if (flow.to.includes(name)) openings.push(...expand(flow, outside, name))

    const clients = guests.filter((guest) => listIps(guest).some((ip) => flow.from?.includes(ip) === true))
    const names = clients.map(({ name }) => name)
    for (const host of flow.to) if (after.hosts[host]?.kind === 'node') openings.push(...expand(flow, names, host))
  }
  return openings
}

/** What is reachable at a public address, and was not before. */
export function listNewPublicOpenings(before: Lab, after: Lab, renderers: readonly Renderer[]): readonly Opening[] {
  const next = listPublicOpenings(after, renderers)
  if (next.length === 0) return []

  const old = new Set(
    listPublicOpenings(before, renderers).map(({ source, host, port }) => `${source} ${host} ${port}`),
  )
  return next.filter(({ source, host, port, isFirewallRule }) => {
    if (old.has(`${source} ${host} ${port}`) || old.has(`${anySourceLabel} ${host} ${port}`)) return false
    // The rules of a new firewall only keep open what was open before.
    return isFirewallRule !== true || !old.has(`${anySourceLabel} ${host} ${allPortsLabel}`)
  })
}

function listPublicOpenings(
  lab: Lab,
  renderers: readonly Renderer[],
): readonly (Opening & { isFirewallRule?: true })[] {
  const listPublicAddresses = createPublicAddressLookup(lab)
  const hosts = Object.values(lab.hosts).filter((host) => listPublicAddresses(host).length > 0)
  if (hosts.length === 0) return []

  const running = enabledRenderers(lab, renderers)
  const filters = running.flatMap((renderer) => renderer.filtering?.(lab) ?? [])
  const filtered = new Set(filters.flatMap((filter) => filter.hosts))
  const relays = running.flatMap((renderer) => renderer.relays?.(lab) ?? [])
  const unauthenticated = running.flatMap((renderer) => renderer.unauthenticatedListeners?.(lab) ?? [])
  const isOutside = createOutsideTest(lab)
  const outsideSources = new Map<Flow, readonly string[]>()
  const listOutsideSources = (flow: Flow) => {
    if (!outsideSources.has(flow))
      outsideSources.set(flow, withoutLabHosts(lab, flow.from ?? [anySourceLabel]).filter(isOutside))
    return outsideSources.get(flow)!
  }

  return hosts.flatMap((each) => {
    const host = each.name
    const addresses = listPublicAddresses(each)
    const isFiltered = filtered.has(host)
    const arriving = (flows: readonly Flow[]) => flows.filter((flow) => arrivesAt(flow, host, addresses))

    // The flow of a relay does not say at which addresses it listens.
    const listeners = [...relays, ...(isFiltered ? [] : unauthenticated)].filter((listener) => listener.host === host)
    const knownPorts = new Set(listeners.map(({ protocol, port }) => `${protocol} ${port}`))
    const ofListeners = listeners
      .filter((listener) => addresses.some((address) => listensOn(listener, address)))
      .map(({ protocol, port }) => ({ source: anySourceLabel, host, port: `${protocol} ${port}` }))

    // Without a firewall, nothing limits a service in a public network to its intended clients.
    const ofServices = arriving(lab.flows ?? [])
      .flatMap((flow) =>
        expand(flow, !isFiltered && flow.network !== null ? [anySourceLabel] : listOutsideSources(flow), host),
      )
      .filter(({ port }) => !knownPorts.has(port))

    if (!isFiltered) return [{ source: anySourceLabel, host, port: allPortsLabel }, ...ofListeners, ...ofServices]
    const ofFirewall = arriving(filters.flatMap(({ flows }) => flows))
      .flatMap((flow) => expand(flow, listOutsideSources(flow), host))
      .map((opening) => ({ ...opening, isFirewallRule: true as const }))
    return [...ofListeners, ...ofServices, ...ofFirewall]
  })
}

/** Forwards and the clients of a VPN have effects of their own. */
function arrivesAt({ to, network, forwarded, clients }: Flow, host: string, addresses: readonly PublicAddress[]) {
  if (forwarded !== undefined || clients !== undefined) return false
  return (network === null || addresses.some((address) => address.network === network)) && to.includes(host)
}

function withoutLabHosts({ hosts, networks }: Lab, sources: readonly string[]): readonly string[] {
  if (sources.every((source) => source === anySourceLabel)) return sources
  const shared = Object.values(networks).flatMap(({ router, virtual = {} }) => [router, ...Object.values(virtual)])
  const own = new Set(['0.0.0.0', '::', ...shared.flat(), ...Object.values(hosts).flatMap(listIps)])
  return sources.filter((source) => !own.has(source))
}

function listIps({ addresses }: Host): readonly string[] {
  return Object.values(addresses).flatMap((attachment) => attachment.addresses.map(({ ip }) => ip))
}

function expand({ traffic }: Flow, sources: readonly string[], host: string): readonly Opening[] {
  return traffic.flatMap(portLabels).flatMap((port) => sources.map((source) => ({ source, host, port })))
}
