import { allNetworkSources, fullMeshFlow, serviceDefinition, type Flow, type Lab } from '../renderer.ts'
import { corosyncLinks, corosyncNodes } from './settings.ts'
import type { CorosyncService } from './schema.ts'

/** The knet ports of links 0 to 7 (corosync.conf(5), mcastport). All are opened so that a link can be renumbered. */
const linkPorts = [5405, 5412] as const
/** The default port of corosync-qnetd(8). */
const devicePort = 5403

/** The nodes connect to each other in the network of every link, and to the quorum device if it is a lab host. */
export function corosyncNetworkFlows(lab: Lab): readonly Flow[] {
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
  return [
    ...links,
    { title: 'quorum device', from: allNetworkSources(lab, network), network, to: [device.host], traffic },
  ]
}
