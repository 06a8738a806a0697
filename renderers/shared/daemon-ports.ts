/** Finds the daemon of another service that already listens on a port. */
import type { Flow } from './model/flow.ts'
import { isHostSelected, serviceDefinition, type Lab } from './model/lab.ts'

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
    if (!daemonsOnAllAddresses.test(title) && !(daemonsOnOwnAddress.test(title) && usesOwnAddress?.(network) !== false))
      continue
    const listeners = new Set(listListeningHosts(lab, flow, port))
    const host = claim.hosts.find((name) => listeners.has(name))
    if (host !== undefined) return `${title.split(' ')[0]} also uses ${protocol.toUpperCase()} port ${port} on ${host}`
  }
  return null
}

function includesPort({ traffic }: Flow, { protocol, port }: PortClaim): boolean {
  return traffic.some(
    (each) =>
      each.protocol === protocol &&
      each.ports.some((range) => (typeof range === 'number' ? range === port : range[0] <= port && port <= range[1])),
  )
}

function listListeningHosts(lab: Lab, { title, to }: Flow, port: number): readonly string[] {
  if (title !== 'k3s' || port !== k3sApiPort) return to
  const { servers = [] } = serviceDefinition<{ readonly servers: readonly string[] }>(lab, 'k3s') ?? {}
  return to.filter((name) => isHostSelected(lab.hosts[name]!, servers))
}
