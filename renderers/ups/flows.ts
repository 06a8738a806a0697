import { hostSourceAddresses, type Flow, type Lab } from '../renderer.ts'
import { listUpsClients, nutPort, upsDefinition, upsNetwork } from './definition.ts'

/** An existing server needs no flow, because the lab's firewall does not filter outgoing connections. */
export function upsNetworkFlows(lab: Lab): readonly Flow[] {
  const service = upsDefinition(lab)
  if (service?.host === undefined) return []
  const network = upsNetwork(lab, service)
  const from = hostSourceAddresses(lab, listUpsClients(lab, service), network)
  if (from.length === 0) return []
  return [{ title: 'ups', from, network, to: [service.host], traffic: [{ protocol: 'tcp', ports: [nutPort] }] }]
}
