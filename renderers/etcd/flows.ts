import {
  allNetworkSources,
  fullMeshFlow,
  selectServiceHosts,
  serviceDefinition,
  type Flow,
  type Lab,
} from '../renderer.ts'
import { etcdPorts } from './member.ts'
import type { EtcdService } from './schema.ts'

/**
 * Members reach each other on the peer and client ports. With "clients: anybody", the whole network may also reach the
 * client port.
 */
export function etcdNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<EtcdService>(lab, 'etcd')
  if (service === null) return []
  const { network, clients } = service
  const members = selectServiceHosts(lab, service.hosts)
  const traffic = [{ protocol: 'tcp', ports: [etcdPorts.client] }] as const
  return [
    fullMeshFlow(lab, 'etcd', members, network, [{ protocol: 'tcp', ports: [etcdPorts.client, etcdPorts.peer] }]),
    ...(clients === 'anybody'
      ? [
          {
            title: 'etcd clients',
            from: allNetworkSources(lab, network),
            network,
            to: members.map(({ name }) => name),
            traffic,
          },
        ]
      : []),
  ]
}
