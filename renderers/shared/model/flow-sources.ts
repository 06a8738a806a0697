/** Derives the source addresses of flows from the lab. */
import { listIpsInNetwork } from '../network/attachments.ts'
import type { Host, Lab } from './lab.ts'
import type { Flow, Traffic } from './flow.ts'

/** Creates a flow that lets all of these hosts connect to each other in a network. */
export function fullMeshFlow(
  lab: Lab,
  title: string,
  hosts: readonly Host[],
  network: string,
  traffic: readonly Traffic[],
): Flow {
  return { title, from: hostSourceAddresses(lab, hosts, network), network, to: hosts.map(({ name }) => name), traffic }
}

/**
 * Returns all source addresses that the hosts may use in a network. Virtual IPs are included, because the kernel may
 * choose one as the source. The virtual router's addresses are included only if one of the hosts is a node.
 */
export function hostSourceAddresses(lab: Lab, hosts: readonly Host[], network: string): readonly string[] {
  const hostAddresses = hosts.flatMap((host) => listIpsInNetwork(host, network))
  const { router = [], virtual = {} } = lab.networks[network] ?? {}
  if (hostAddresses.length === 0) return []
  const hasNode = hosts.some(({ kind }) => kind === 'node')
  return [...hostAddresses, ...(hasNode ? router : []), ...Object.values(virtual).flat()]
}

/** Returns the subnets of a network or, if it has none, the addresses of all hosts attached to it. */
export function allNetworkSources(lab: Lab, network: string): readonly string[] {
  const subnets = lab.networks[network]?.subnets ?? []
  return subnets.length > 0 ? subnets : hostSourceAddresses(lab, Object.values(lab.hosts), network)
}
