import {
  allNetworkSources,
  hostSourceAddresses,
  listNodes,
  selectHosts,
  serviceDefinition,
  type Flow,
  type Host,
  type Lab,
} from '../renderer.ts'
import { isIpAddressOrCidr } from '../shared/network/subnet.ts'
import { unique } from '../shared/collections.ts'
import type { CephService } from './schema.ts'
import { listCephMembers, resolveCephSettings } from './settings.ts'

/** The monitors' ports, and the range of all other daemons (Ceph's "Network Configuration Reference"). */
const traffic = [{ protocol: 'tcp', ports: [3300, 6789, [6800, 7568]] }] as const

/**
 * Every node is a client. Every member accepts all ports, so that a daemon that pveceph adds to it works before the lab
 * lists that daemon.
 */
export function cephNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<CephService>(lab, 'ceph')
  if (service === null) return []
  const settings = resolveCephSettings(lab, service)
  const { network, clusterNetwork } = settings
  const members = listCephMembers(lab, settings)
  const clients = (service.clients ?? []).flatMap((entry) => resolveCephClient(lab, network, entry) ?? [])
  const flow = (title: string, { from, network: incomingNetwork }: CephClientSource): Flow => {
    const to = members.filter(({ addresses }) => Object.hasOwn(addresses, incomingNetwork ?? network))
    return { title, from, network: incomingNetwork, to: to.map(({ name }) => name), traffic, neededBy: 'ceph' }
  }
  const flows = (title: string, sources: readonly CephClientSource[]) =>
    unique(sources.map((source) => source.network)).map((name) => {
      const from = sources.flatMap((source) => (source.network === name ? source.from : []))
      return flow(title, { from: unique(from), network: name })
    })
  const nodeSources = (name: string, nodes: readonly Host[]) => nodes.map((node) => hostSource(lab, name, node))
  return [
    ...flows('Ceph', nodeSources(network, listNodes(lab))),
    ...(clusterNetwork === undefined
      ? []
      : flows('Ceph cluster network', nodeSources(clusterNetwork, listNodes(lab, clusterNetwork)))),
    ...flows('Ceph clients', clients),
  ]
}

/** `network` is null for a client outside Ceph's network, whose packets may arrive on any interface. */
export type CephClientSource = { readonly from: readonly string[]; readonly network: string | null }

/** Returns null if the entry is not a network, a host, a tag or an address. `network` is Ceph's public network. */
export function resolveCephClient(lab: Lab, network: string, entry: string): readonly CephClientSource[] | null {
  if (Object.hasOwn(lab.networks, entry))
    return [{ from: allNetworkSources(lab, entry), network: entry === network ? network : null }]
  const hosts = selectHosts(lab, [entry])
  if (hosts.length > 0) return hosts.map((host) => hostSource(lab, network, host))
  return isIpAddressOrCidr(entry) ? [{ from: [entry], network: null }] : null
}

function hostSource(lab: Lab, network: string, host: Host): CephClientSource {
  if (Object.hasOwn(host.addresses, network)) return { from: hostSourceAddresses(lab, [host], network), network }
  return { from: Object.keys(host.addresses).flatMap((name) => hostSourceAddresses(lab, [host], name)), network: null }
}
