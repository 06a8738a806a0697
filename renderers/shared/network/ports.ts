/** Parses and checks the ports under "tcp" and "udp" in a lab's rules, and finds the daemon that already has a port. */
import type { PortOrRange, Traffic } from '../../renderer.ts'
import type { Reporter } from '../model/findings.ts'
import type { Flow } from '../model/flow.ts'
import { isHostSelected, serviceDefinition, type Lab } from '../model/lab.ts'

export type PortLists = { readonly [Protocol in 'tcp' | 'udp']?: readonly (number | string)[] }

export type PortTraffic = Extract<Traffic, { ports: unknown }>

export function parsePortLists(definition: PortLists): readonly PortTraffic[] {
  return (['tcp', 'udp'] as const)
    .map((protocol) => ({ protocol, ports: (definition[protocol] ?? []).map(parsePortOrRange) }))
    .filter(({ ports }) => ports.length > 0)
}

/** Parses a port or a port range, for example 443 or "8000-8010". */
export function parsePortOrRange(definition: number | string): PortOrRange {
  if (typeof definition === 'number') return definition
  const [first = 0, last = first] = definition.split('-').map(Number)
  return [first, last]
}

export function portBounds(port: PortOrRange): readonly [first: number, last: number] {
  return typeof port === 'number' ? [port, port] : port
}

export function checkPortRanges(report: Reporter, definition: PortLists): void {
  for (const protocol of ['tcp', 'udp'] as const)
    for (const [index, entry] of (definition[protocol] ?? []).entries()) {
      const ports = parsePortOrRange(entry)
      if (typeof ports === 'number' || (ports[0] < ports[1] && ports[1] <= 65_535)) continue
      const help = 'write FIRST-LAST, with both ports between 1 and 65535'
      report.at(protocol, index).error('not-a-range', `${entry} is not a valid port range`, help)
    }
}

export interface PortClaim {
  readonly service: string
  readonly hosts: readonly string[]
  readonly protocol: 'tcp' | 'udp'
  readonly port: number
  /** Whether the claim includes the hosts' own addresses in a network. Absent if it includes all addresses. */
  readonly usesOwnAddress?: (network: string | null) => boolean
}

/** The titles of flows that end at the service's own daemon. Other flows only say what clients may reach. */
const daemonsOnAllAddresses = /^(?:tinc .*|wireguard .*|k3s|zerotier)$/
const daemonsOnOwnAddress = /^(?:corosync|dnsmasq .*|etcd|k3s etcd|prometheus|prometheus node|slapd)$/
const k3sApiPort = 6443

/** Returns a sentence that names the daemon and a host, or null if the port is free. The lab must include its flows. */
export function describePortConflict(lab: Lab, claim: PortClaim): string | null {
  const { service, protocol, port, usesOwnAddress } = claim
  for (const flow of lab.flows ?? []) {
    const { title, network } = flow
    if (!includesPort(flow, claim) || title.startsWith(service)) continue
    const isOnOwnAddress = daemonsOnOwnAddress.test(title) && usesOwnAddress?.(network) !== false
    if (!isOnOwnAddress && !daemonsOnAllAddresses.test(title)) continue
    const listeners = new Set(listListeningHosts(lab, flow, port))
    const host = claim.hosts.find((name) => listeners.has(name))
    if (host !== undefined) return `${title.split(' ')[0]} also uses ${protocol.toUpperCase()} port ${port} on ${host}`
  }
  return null
}

function includesPort({ traffic }: Flow, { protocol, port }: PortClaim): boolean {
  const ranges = traffic.flatMap((each) => (each.protocol === protocol ? each.ports.map(portBounds) : []))
  return ranges.some(([first, last]) => first <= port && port <= last)
}

function listListeningHosts(lab: Lab, { title, to }: Flow, port: number): readonly string[] {
  if (title !== 'k3s' || port !== k3sApiPort) return to
  const { servers = [] } = serviceDefinition<{ readonly servers: readonly string[] }>(lab, 'k3s') ?? {}
  return to.filter((name) => isHostSelected(lab.hosts[name]!, servers))
}
