/** Finds the services that the internet can use without authentication, from the listeners that renderers declare. Pure. */
import type { Finding, Flow, Host, Lab, Renderer } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { acceptableErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { Listener, Relay } from '../../../../renderers/shared/model/listener.ts'
import { portBounds } from '../../../../renderers/shared/network/ports.ts'
import { ipFamily, isPrivateAddress, subnetPrefixLength } from '../../../../renderers/shared/network/subnet.ts'
import { formatHostAndPort } from '../../../../renderers/shared/service-members.ts'
import { formatTruncatedList, joinWithAnd } from '../../../../renderers/shared/words.ts'
import { createPublicAddressLookup, type PublicAddress } from './public-addresses.ts'

export const exposedServiceRule = 'service-exposed'

interface Exposure {
  readonly listener: Listener
  /** The public address, or the ports of a forward. */
  readonly place: string
  /** The flow that lets everyone in. Null if the host has no firewall. */
  readonly flow: Flow | null
}

/** `renderers` are those that the lab runs. The lab must have its flows, and no other errors. */
export function findExposedServices(lab: Lab, renderers: readonly Renderer[]): readonly Finding[] {
  const listPublicAddresses = createPublicAddressLookup(lab)
  const publicHosts = Object.values(lab.hosts).filter((host) => listPublicAddresses(host).length > 0)
  if (publicHosts.length === 0) return []

  const direct = renderers.flatMap((renderer) => renderer.unauthenticatedListeners?.(lab) ?? [])
  const relays = direct.length === 0 ? [] : renderers.flatMap((renderer) => renderer.relays?.(lab) ?? [])
  const filters = renderers.flatMap((renderer) => renderer.filtering?.(lab) ?? [])
  const filtered = new Set(filters.flatMap(({ hosts }) => hosts))
  const flows = [...(lab.flows ?? []), ...filters.flatMap((filter) => filter.flows)]
  const openFlows = flows.filter(({ from }) => isOpenTo(from, 4) || isOpenTo(from, 6))
  const forwards = publicHosts.some(({ kind }) => kind === 'node') ? flows.filter(isPublicForward) : []

  const exposures: Exposure[] = []
  for (const listener of [...direct, ...followRelays(relays, direct)]) {
    const host = lab.hosts[listener.host]!
    for (const address of listPublicAddresses(host).filter((each) => listensOn(listener, each))) {
      const flow = filtered.has(host.name) ? openFlows.find((each) => admits(each, listener, address)) : null
      if (flow !== undefined) exposures.push({ listener, place: `${address.ip} (${host.name})`, flow })
    }

    const ownIps = Object.values(host.addresses).flatMap(({ addresses }) => addresses.map(({ ip }) => ip))
    if (!ownIps.some((ip) => listensOn(listener, { ip, isVirtual: false }))) continue
    for (const flow of forwards)
      if (leadsTo(flow, listener)) exposures.push({ listener, place: flow.forwarded!.via, flow })
  }

  const groups = Map.groupBy(exposures, ({ listener, flow }) => JSON.stringify([listener.at, flow?.title]))
  return [...groups.values()].map((group) => reportExposures(lab, group, filters.length > 0))
}

/** A relay to a server without authentication has none either. */
function followRelays(relays: readonly Relay[], listeners: readonly Listener[]): readonly Listener[] {
  const titles = new Map<string, string>()
  for (const { title, addresses, protocol, port } of listeners)
    for (const ip of addresses) titles.set(`${protocol} ${formatHostAndPort(ip, port)}`, title)

  return relays.flatMap((relay) => {
    const behind = unique(relay.targets.flatMap((target) => titles.get(`${relay.protocol} ${target}`) ?? []))
    return behind.map((title) => ({ ...relay, title: `${title} behind ${relay.title}` }))
  })
}

export function listensOn({ addresses }: Listener, { ip, isVirtual }: Omit<PublicAddress, 'network'>): boolean {
  const wildcards = ipFamily(ip) === 4 ? ['0.0.0.0', '::'] : ['::']
  return addresses.some((address) => address === ip || (!isVirtual && wildcards.includes(address)))
}

/** No organization has a range that is larger than a /8, so such a source stands for the internet, as 2000::/3 does. */
function isOpenTo(sources: Flow['from'], family: 4 | 6): boolean {
  const isInternet = (source: string) =>
    /\/\d$/.test(source) && subnetPrefixLength(source) < 8 && !isPrivateAddress(source)
  return sources === null || sources.some((source) => ipFamily(source) === family && isInternet(source))
}

function isPublicForward({ forwarded }: Flow): boolean {
  return forwarded !== undefined && (isOpenTo(forwarded.from, 4) || isOpenTo(forwarded.from, 6))
}

function admits(flow: Flow, listener: Listener, { ip, network }: PublicAddress): boolean {
  return (flow.network ?? network) === network && isOpenTo(flow.from, ipFamily(ip)) && leadsTo(flow, listener)
}

function leadsTo({ to, traffic }: Flow, { host, protocol, port }: Listener): boolean {
  const ranges = traffic.flatMap((each) => (each.protocol === protocol ? each.ports.map(portBounds) : []))
  return ranges.some(([first, last]) => first <= port && port <= last) && to.includes(host)
}

/** The exposures have the same location and the same cause. */
function reportExposures(lab: Lab, exposures: readonly Exposure[], hasFirewall: boolean): Finding {
  const { listener, flow } = exposures[0]!
  const listeners = exposures.map((each) => each.listener)
  const services = [...Map.groupBy(listeners, ({ title }) => title)].map(([title, same]) => {
    const ports = unique(same.map(({ protocol, port }) => `${protocol.toUpperCase()} ${port}`))
    return `${title} (${ports.join(', ')})`
  })
  const places = formatTruncatedList(unique(exposures.map(({ place }) => place)), 3)
  const cause = flow === null ? 'no firewall of the lab closes that' : `the flow "${flow.title}" allows any source`
  const message = `anyone on the internet can use ${joinWithAnd(services)} without a password at ${places}, because ${cause}`

  const hosts = unique(listeners.map(({ host }) => lab.hosts[host]!))
  const help = suggestFix(exposures[0]!, hosts, hasFirewall)
  return acceptableErrorFinding(exposedServiceRule, listener.at, message, help)
}

function suggestFix({ listener, flow }: Exposure, hosts: readonly Host[], hasFirewall: boolean): string {
  if ('targets' in listener) return 'serve that backend from a frontend that listens only in a private network'
  if (flow !== null)
    return 'limit the "from" of that entry in services/firewall.yaml, or give the service another port than that flow'
  const firewall = hasFirewall
    ? `add ${formatTruncatedList(
        hosts.map(({ name }) => name),
        10,
      )} to "hosts" in services/firewall.yaml`
    : `write "hosts: [${hosts.every(({ kind }) => kind === 'node') ? 'nodes' : 'all'}]" in services/firewall.yaml`
  return `${firewall}, which closes every port that has no flow`
}
