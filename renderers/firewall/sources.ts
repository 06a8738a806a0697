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
import { isAddressOrSubnet } from '../shared/network/subnet.ts'

/** The addresses of one source and the network that they arrive on. An unknown source resolves to null instead. */
export type FlowSource = Pick<Flow, 'from' | 'network'>

export function resolveFlowSource(lab: Lab, entry: string): FlowSource | null {
  if (entry === anySourceLabel) return { from: null, network: null }
  if (Object.hasOwn(lab.networks, entry)) return { from: allNetworkSources(lab, entry), network: entry }
  const hosts = selectHosts(lab, [entry])
  if (hosts.length > 0) return { from: addressesInAllNetworks(lab, hosts), network: null }
  return isAddressOrSubnet(entry) ? { from: [entry], network: null } : null
}

export function addressesInAllNetworks(lab: Lab, hosts: readonly Host[]): readonly string[] {
  return Object.keys(lab.networks).flatMap((network) => hostSourceAddresses(lab, hosts, network))
}
