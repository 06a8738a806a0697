/** Resolves the sources of a flow, as written in the lab, to addresses. */
import {
  hostSourceAddresses,
  allNetworkSources,
  anySourceLabel,
  selectHosts,
  type Flow,
  type Host,
  type Lab,
} from '../renderer.ts'
import { isHostOrGroup } from '../shared/model/lab.ts'
import { isIpAddressOrCidr } from '../shared/network/subnet.ts'

/** The addresses of one source and the network that they arrive on. An unknown source resolves to null instead. */
export type FirewallFlowSource = Pick<Flow, 'from' | 'network'>

export function resolveFlowSource(lab: Lab, entry: string): FirewallFlowSource | null {
  if (entry === anySourceLabel) return { from: null, network: null }
  if (Object.hasOwn(lab.networks, entry)) return { from: allNetworkSources(lab, entry), network: entry }
  if (isHostOrGroup(lab, entry))
    return { from: hostAddressesInAllNetworks(lab, selectHosts(lab, [entry])), network: null }
  return isIpAddressOrCidr(entry) ? { from: [entry], network: null } : null
}

export function hostAddressesInAllNetworks(lab: Lab, hosts: readonly Host[]): readonly string[] {
  return Object.keys(lab.networks).flatMap((network) => hostSourceAddresses(lab, hosts, network))
}
