import { listNodes, type Flow, type Lab } from '../renderer.ts'
import { isRoutedAttachment, listCustomInterfaceAddresses } from '../shared/network/mesh.ts'
import { unique } from '../shared/collections.ts'
import { hostAddressesInAllNetworks } from './sources.ts'

/**
 * Allows OSPF, BGP and BFD between the nodes of routed networks, whose routes would otherwise expire after the step is
 * confirmed. Unnumbered links use IPv6 link-local sources. OpenFabric and IS-IS do not use IP, and need no rule.
 */
export function meshRoutingFlows(lab: Lab): readonly Flow[] {
  const nodes = listNodes(lab).filter((node) =>
    Object.keys(node.addresses).some((network) => isRoutedAttachment(lab, node, network)),
  )
  if (nodes.length < 2) return []
  const linkAddresses = nodes
    .flatMap((node) => listCustomInterfaceAddresses(lab, node))
    .filter((ip) => !/^fe80:/i.test(ip))
  return [
    {
      title: 'mesh routing',
      from: unique([...hostAddressesInAllNetworks(lab, nodes), ...linkAddresses, 'fe80::/10']),
      network: null,
      to: nodes.map(({ name }) => name),
      traffic: [{ protocol: 'ospf' }, { protocol: 'tcp', ports: [179] }, { protocol: 'udp', ports: [3784, 3785] }],
    },
  ]
}
