/** The corosync service, and what the firewall, deployments and rehearsals need to know about its cluster. */
import {
  filesAndUnitsRollback,
  allNetworkSources,
  fullMeshFlow,
  serviceDefinition,
  type Renderer,
  type Flow,
  type Lab,
  type ProxmoxCluster,
  type PerHost,
  type QuorumDevice,
} from '../renderer.ts'
import { corosyncDefinitionForNewLab, suggestFasterKnetPings, suggestSecondCorosyncLink } from './advice.ts'
import { corosyncQuorumGroups } from './groups.ts'
import { validateCorosyncService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { corosyncSettingsByHost, corosyncLinks, corosyncNodes, type CorosyncSettings } from './settings.ts'
import { corosyncRolloutStrategy } from './transition.ts'
import type { CorosyncService } from './schema.ts'
import { renderCorosyncParts } from './parts.ts'

export const corosync: Renderer<CorosyncSettings> = {
  service: 'corosync',
  version: 2,
  schema,
  problems: validateCorosyncService,
  flows: corosyncNetworkFlows,
  settings: corosyncSettingsByHost,
  parts: renderCorosyncParts,
  groups: corosyncQuorumGroups,
  transition: corosyncRolloutStrategy,
  rollback: filesAndUnitsRollback,
  clustering: corosyncDefinitionForNewLab,
  cluster: desiredProxmoxCluster,
  quorumDevice: describeQuorumDevice,
  withoutQuorumDevice: settingsWithoutQuorumDevice,
  advice: (lab) => [...suggestSecondCorosyncLink(lab), ...suggestFasterKnetPings(lab)],
  reader: async () => (await import('./read.ts')).corosyncImportReader,
}

/** The knet ports of links 0 to 7 (corosync.conf(5), mcastport). All are opened so that a link can be renumbered. */
const linkPorts = [5405, 5412] as const
/** The default port of corosync-qnetd(8). */
const devicePort = 5403

/** The nodes connect to each other in the network of every link, and to the quorum device if it is a lab host. */
function corosyncNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<CorosyncService>(lab, 'corosync')
  if (service === null) return []
  const nodes = corosyncNodes(lab, service)
  const links = corosyncLinks(service).map(({ network }) =>
    fullMeshFlow(lab, 'corosync', nodes, network, [{ protocol: 'udp', ports: [linkPorts] }]),
  )
  const { device } = service
  if (device === undefined || !Object.hasOwn(lab.hosts, device.host)) return links
  const { network } = device
  const traffic = [{ protocol: 'tcp', ports: [devicePort] }] as const
  const from = allNetworkSources(lab, network)
  return [...links, { title: 'quorum device', from, network, to: [device.host], traffic }]
}

/**
 * Returns the Proxmox VE cluster that the nodes must form. Null on other platforms, where corosync.conf alone defines
 * the cluster.
 */
function desiredProxmoxCluster(all: PerHost<CorosyncSettings>): ProxmoxCluster | null {
  const [settings] = Object.values(all)
  if (settings === undefined || settings.platform !== 'proxmox') return null
  const { name, nodes, numbers, priorities } = settings.cluster
  const toLink = (address: string, index: number) => {
    return { number: numbers[index] ?? index, address, priority: priorities[index] ?? null }
  }
  const members = nodes.map(({ name: host, id, votes, addresses }) => {
    return { host, id, votes, links: addresses.map(toLink) }
  })
  return { name, nodes: members }
}

function describeQuorumDevice(lab: Lab): QuorumDevice | null {
  const definition = serviceDefinition<CorosyncService>(lab, 'corosync')?.device
  if (definition === undefined) return null
  const cluster = Object.values(corosyncSettingsByHost(lab))[0]?.cluster
  if (cluster === undefined || cluster.device === null) return null
  const { address, algorithm, votes, tls } = cluster.device
  return {
    service: 'corosync',
    cluster: cluster.name,
    nodes: cluster.nodes.map(({ name }) => name),
    host: definition.host,
    address,
    algorithm,
    votes,
    tls,
    ssh: { user: definition.ssh?.user ?? lab.management.user, port: definition.ssh?.port ?? 22 },
  }
}

/** Two nodes get two_node instead, so that the cluster still survives the loss of one. */
function settingsWithoutQuorumDevice(settings: CorosyncSettings): CorosyncSettings | null {
  const { cluster } = settings
  if (cluster.device === null) return null
  return { ...settings, cluster: { ...cluster, device: null, twoNode: cluster.nodes.length === 2 } }
}
