import { fullMeshFlow, selectServiceHosts, serviceDefinition, type Flow, type Lab } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import type { K3sService } from './schema.ts'
import { k3sPodAndServiceCidrs, k3sServerHosts } from './settings.ts'

const ports = { api: 6443, etcd: [2379, 2380], kubelet: 10_250, vxlan: 8472 } as const

/**
 * The ports are from docs.k3s.io/installation/requirements. Pods reach the API and the kubelet on a host's own address,
 * through the pod network's interfaces.
 */
export function k3sNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<K3sService>(lab, 'k3s')
  if (service === null) return []
  const { network, agents = [], datastore = [] } = service
  const servers = k3sServerHosts(lab, service)
  const members = unique([...servers, ...selectServiceHosts(lab, agents)])
  const tcp = { protocol: 'tcp', ports: [ports.api, ports.kubelet] } as const
  const to = members.map(({ name }) => name)
  return [
    fullMeshFlow(lab, 'k3s', members, network, [tcp, { protocol: 'udp', ports: [ports.vxlan] }]),
    { title: 'k3s pods', from: [k3sPodAndServiceCidrs(service).pods], network: null, to, traffic: [tcp] },
    ...(datastore.length > 0
      ? []
      : [fullMeshFlow(lab, 'k3s etcd', servers, network, [{ protocol: 'tcp', ports: ports.etcd }])]),
  ]
}
