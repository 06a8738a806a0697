/** The model of a Ceph cluster: which nodes run its daemons, how many of them it needs, and its traffic. */
import {
  selectHosts,
  serviceDefinition,
  filteredFlowId,
  networkAttachmentId,
  allNetworkSources,
  hostSourceAddresses,
  listNodes,
  type Host,
  type Lab,
  type PerHost,
  type Group,
  type Flow,
} from '../renderer.ts'
import { isHostOrGroup } from '../shared/model/lab.ts'
import type { CephSettings } from '../shared/model/ceph-settings.ts'
import { isIpAddressOrCidr } from '../shared/network/subnet.ts'
import { unique } from '../shared/collections.ts'
import type { CephService } from './schema.ts'

/** The keys that list the nodes of one kind of daemon. */
export const cephDaemonKeys = ['monitors', 'osds', 'managers', 'metadataServers'] as const

export function cephSettingsByNode(lab: Lab): PerHost<CephSettings> {
  const service = serviceDefinition<CephService>(lab, 'ceph')
  if (service === null) return {}
  const settings = resolveCephSettings(lab, service)
  return Object.fromEntries(listCephMembers(lab, settings).map(({ name }) => [name, settings]))
}

export function resolveCephSettings(lab: Lab, service: CephService): CephSettings {
  const { network, clusterNetwork = network, monitors, osds, managers = monitors, metadataServers = [] } = service
  const { size = 3, minSize = 2, acceptedChecks = [] } = service
  const names = (selectors: readonly string[]) => selectHosts(lab, selectors).map(({ name }) => name)
  return {
    network,
    ...(clusterNetwork === network ? {} : { clusterNetwork }),
    monitors: names(monitors),
    osds: names(osds),
    managers: names(managers),
    metadataServers: names(metadataServers),
    size,
    minSize,
    acceptedChecks,
  }
}

/** Returns the nodes that run any Ceph daemon. */
export function listCephMembers(lab: Lab, settings: CephSettings): readonly Host[] {
  const names = cephDaemonKeys.flatMap((key) => settings[key])
  return selectHosts(lab, names)
}

export function minimumCephMonitors({ monitors }: CephSettings): number {
  return Math.floor(monitors.length / 2) + 1
}

/**
 * With enough placement groups, any set of nodes shares one. Further nodes therefore add capacity, but do not raise the
 * number of nodes that may be down. With fewer nodes than `minSize`, the replicas share nodes, and all are needed.
 */
export function minimumCephOsdNodes({ osds, size, minSize }: CephSettings): number {
  return Math.min(osds.length, Math.max(minSize, osds.length - (size - minSize)))
}

/** The members have no probes, because a deployment asks Ceph itself whether a node may stop. */
export function cephAvailabilityGroups(all: PerHost<CephSettings>): readonly Group[] {
  const [settings] = Object.values(all)
  if (settings === undefined) return []
  const { network, clusterNetwork, monitors, osds, managers, metadataServers } = settings
  const safeSize = Math.max(3, settings.minSize + 1)
  const groups = [
    {
      ...cephGroup('monitors', 'monitors', monitors, [network]),
      kind: 'quorum',
      minimum: minimumCephMonitors(settings),
      waysOut: ['run monitors on three nodes ("pveceph mon create"), and list them in services/ceph.yaml'],
    },
    {
      ...cephGroup('data', 'data', osds, clusterNetwork === undefined ? [network] : [network, clusterNetwork]),
      minimum: minimumCephOsdNodes(settings),
      waysOut: [`run OSDs on at least ${safeSize} nodes with pools of size ${safeSize}, and update services/ceph.yaml`],
    },
    {
      ...cephGroup('managers', 'managers', managers, [network]),
      waysOut: ['run a manager on another node ("pveceph mgr create"), and list it in services/ceph.yaml'],
    },
    {
      ...cephGroup('mds', 'metadata servers', metadataServers, [network]),
      waysOut: ['run a metadata server on another node ("pveceph mds create"), and list it in services/ceph.yaml'],
    },
  ] satisfies readonly Group[]
  return groups.filter(({ members }) => members.length > 0)
}

function cephGroup(name: string, title: string, nodes: readonly string[], networks: readonly string[]): Group {
  return {
    id: `ceph.${name}`,
    kind: 'pool',
    minimum: 1,
    soakSeconds: 0,
    external: { service: 'ceph', title: `ceph ${title}` },
    members: nodes.map((node) => ({
      id: `ceph.${name}@${node}`,
      host: node,
      votes: 1,
      needs: [...networks.map((network) => [networkAttachmentId(network, node)]), [filteredFlowId('ceph', node)]],
      provides: [],
      up: [],
    })),
    agree: [],
  }
}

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
  const flows: Flow[] = []
  const addFlows = (title: string, sources: readonly CephClientSource[]) => {
    for (const [incoming, group] of Map.groupBy(sources, (source) => source.network)) {
      const from = unique(group.flatMap((source) => source.from))
      const to = members.filter(({ addresses }) => Object.hasOwn(addresses, incoming ?? network))
      flows.push({ title, from, network: incoming, to: to.map(({ name }) => name), traffic, neededBy: 'ceph' })
    }
  }
  const nodeSources = (name: string, nodes: readonly Host[]) => nodes.map((node) => hostSource(lab, name, node))
  addFlows('Ceph', nodeSources(network, listNodes(lab)))
  if (clusterNetwork !== undefined)
    addFlows('Ceph cluster network', nodeSources(clusterNetwork, listNodes(lab, clusterNetwork)))
  addFlows('Ceph clients', clients)
  return flows
}

/** `network` is null for a client outside Ceph's network, whose packets may arrive on any interface. */
export type CephClientSource = { readonly from: readonly string[]; readonly network: string | null }

/** Returns null if the entry is not a network, a host, a tag or an address. `network` is Ceph's public network. */
export function resolveCephClient(lab: Lab, network: string, entry: string): readonly CephClientSource[] | null {
  if (Object.hasOwn(lab.networks, entry))
    return [{ from: allNetworkSources(lab, entry), network: entry === network ? network : null }]
  if (isHostOrGroup(lab, entry)) return selectHosts(lab, [entry]).map((host) => hostSource(lab, network, host))
  return isIpAddressOrCidr(entry) ? [{ from: [entry], network: null }] : null
}

function hostSource(lab: Lab, network: string, host: Host): CephClientSource {
  if (Object.hasOwn(host.addresses, network)) return { from: hostSourceAddresses(lab, [host], network), network }
  return { from: Object.keys(host.addresses).flatMap((name) => hostSourceAddresses(lab, [host], name)), network: null }
}
