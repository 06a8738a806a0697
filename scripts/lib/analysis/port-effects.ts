/** Describes the ports that a change opens and closes. Pure. */
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, type Lab, type LabEffect, type Renderer } from '../../../renderers/renderer.ts'
import { getOwn, unique } from '../../../renderers/shared/collections.ts'
import {
  allPortsLabel,
  createOutsideTest,
  listNewPublicOpenings,
  listOpeningsOfNewHosts,
  type Opening,
} from './outside-access.ts'
import {
  allOtherPortsLabel,
  diffAllowedTraffic,
  endsManagement,
  isVpnClient,
  type TrafficRule,
} from './reachability.ts'

const portOpened = defineEffect('port-opened', 'info', 'Opens', 'port')
const portExposed = defineEffect('port-opened', 'notice', 'Opens', 'port')
const unfilteredHost = defineEffect('port-opened', 'notice', 'Has no firewall on', 'host')
const portClosed = defineEffect('port-closed', 'info', 'Closes', 'port')
const firewallRemoved = defineEffect('firewall-removed', 'unprotected', 'Removes the firewall of', 'host')

/** Skips hosts that are added or removed, because those have effects of their own, unless they mean new access. */
export function describePorts(
  before: Lab,
  after: Lab,
  renderers: readonly Renderer[],
  abbreviate: (names: readonly string[]) => string,
): readonly LabEffect[] {
  const isInBothLabs = (name: string) => Object.hasOwn(before.hosts, name) === Object.hasOwn(after.hosts, name)
  // Skip the reachability comparison if its inputs are unchanged, because it takes a tenth of a large lab's planning
  // time.
  const [old, next] = [before, after].map(({ management, networks, services, hosts }) => {
    const commonHosts = Object.values(hosts).filter(({ name }) => isInBothLabs(name))
    return JSON.stringify([management, networks, services, commonHosts.map(({ addresses, tags }) => [addresses, tags])])
  })
  const hasNewHosts = !Object.keys(after.hosts).every(isInBothLabs)
  if (old === next && !hasNewHosts) return []

  const openings = [
    ...listOpeningsOfNewHosts(before, after, renderers),
    ...listNewPublicOpenings(before, after, renderers),
  ]
  if (old === next) return describeOpenings(openings)

  const { opens, closes } = diffAllowedTraffic(before, after, renderers)
  // A service that connects the nodes exposes nothing to guests or to the outside.
  const hasSameRules = renderers.every((each) => isDeepStrictEqual(each.filtering?.(before), each.filtering?.(after)))
  const isNode = (name: string) => getOwn(after.hosts, name)?.kind === 'node'
  const listExposedHosts = createExposureLookup(before, after, renderers)

  const opened = new Set(openings.map(({ host, port }) => `${host} ${port}`))
  const clientFlows = [before, after].flatMap(({ flows = [] }) => flows.filter(({ clients }) => clients !== undefined))
  const clientAddresses = new Set(clientFlows.flatMap(({ from }) => from ?? []))
  const described = new Set<string>()

  const describe = ({ from, to, at }: TrafficRule, isOpened: boolean) => {
    const sources = from.filter(isInBothLabs)
    // A guest that quorate no longer manages keeps its rules and its services.
    const targets = to.filter((name) => isInBothLabs(name) && !endsManagement(before, after, name))
    return at.flatMap((port) => {
      const hosts = port.includes(' via ') ? to : targets
      if (sources.length === 0 || hosts.length === 0) return []
      if (isOpened && port === allOtherPortsLabel) {
        for (const host of hosts) described.add(host)
        return hosts.map((host) => firewallRemoved(host, `${host} no longer filters any traffic.`))
      }

      const exposed = isOpened ? listExposedHosts(sources, hosts, port) : []
      for (const host of exposed) for (const source of sources) described.add(`${source} ${host} ${port}`)
      const others = hosts.filter((host) => !exposed.includes(host) && !(isOpened && opened.has(`${host} ${port}`)))
      const effects: LabEffect[] = []
      const named = sources.filter((source) => !sources.some(isVpnClient) || !clientAddresses.has(source))
      // The headline already names the client, and a range is not one port.
      const isForClients = named.some(isVpnClient) && named.every((source) => isVpnClient(source) || isNode(source))
      if (exposed.length > 0) {
        const effect = portExposed(namePort(port), describePort(port, true, exposed.join(', '), named.join(', ')))
        effects.push(isForClients ? { ...effect, secondary: true } : effect)
      }
      if (others.length === 0) return effects

      const detail = describePort(port, isOpened, abbreviate(others), abbreviate(named))
      const effect = (isOpened ? portOpened : portClosed)(namePort(port), detail)
      const isSecondary = isForClients || (hasSameRules && [...sources, ...hosts].every(isNode))
      return [...effects, isSecondary ? { ...effect, secondary: true as const } : effect]
    })
  }
  const ofOpens = opens.flatMap((rule) => describe(rule, true))
  const remaining = openings.filter(
    ({ source, host, port }) => !described.has(host) && !described.has(`${source} ${host} ${port}`),
  )
  return [...describeOpenings(remaining), ...ofOpens, ...closes.flatMap((rule) => describe(rule, false))]
}

/** A forward is known by the port to which clients connect. */
function namePort(port: string): string {
  return / via (.*?)(?: of |$)/.exec(port)?.[1] ?? port
}

function describePort(port: string, isOpened: boolean, hosts: string, sources: string): string {
  const [inner, via] = port.split(' via ')
  if (via === undefined) return `${isOpened ? 'Opens' : 'Closes'} ${port} on ${hosts} for ${sources}.`
  return `${isOpened ? 'Forwards' : 'No longer forwards'} ${via} to ${inner} on ${hosts}, for clients from ${sources}.`
}

/** One effect for each port and set of sources. */
function describeOpenings(openings: readonly Opening[]): readonly LabEffect[] {
  const unfiltered = new Set(openings.filter(({ port }) => port === allPortsLabel).map(({ host }) => host))
  const needed = openings.filter(({ host, port }) => port === allPortsLabel || !unfiltered.has(host))
  const byHost = [...Map.groupBy(needed, ({ host, port }) => `${host} ${port}`).values()].map((same) => ({
    ...same[0]!,
    source: unique(same.map(({ source }) => source)).join(', '),
  }))
  return [...Map.groupBy(byHost, ({ source, port }) => `${source} ${port}`).values()].flatMap((same) => {
    const { source, port } = same[0]!
    if (port === allPortsLabel)
      return same.map(({ host }) => unfilteredHost(host, `${host} has a public address, and no firewall of the lab.`))
    return portExposed(port, `Opens ${port} on ${same.map(({ host }) => host).join(', ')} for ${source}.`)
  })
}

/**
 * Returns a function that selects the hosts on which an opened port is new access from outside, or to a node. Nodes
 * already trust each other, a VPN's clients have effects of their own, and a host without a firewall was open before.
 */
function createExposureLookup(before: Lab, after: Lab, renderers: readonly Renderer[]) {
  const filtered = new Set(renderers.flatMap((renderer) => renderer.filtering?.(before)?.hosts ?? []))
  const isNode = (name: string) => getOwn(after.hosts, name)?.kind === 'node'
  const isOutside = createOutsideTest(after)

  return (sources: readonly string[], hosts: readonly string[], port: string): readonly string[] => {
    const closed = port.includes(' via ') ? hosts : hosts.filter((host) => filtered.has(host))
    if (sources.some(isOutside)) return closed
    return sources.every((source) => isNode(source) || isVpnClient(source)) ? [] : closed.filter(isNode)
  }
}
