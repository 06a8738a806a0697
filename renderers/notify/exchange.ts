/** The connections over which the nodes tell each other what they have found and sent. */
import { fullMeshFlow, listNodes, serviceDefinition, type Flow, type Host, type Lab } from '../renderer.ts'
import { unique } from '../shared/collections.ts'

export const exchangePort = 5490

/** A node's own address, and the other node's address in the same network and family. */
export type ExchangeRoute = { readonly from: string; readonly to: string }

type CorosyncLinks = { readonly links: readonly (string | { readonly network: string })[] }

export function notifyExchangeFlows(lab: Lab): readonly Flow[] {
  if (serviceDefinition(lab, 'notify') === null) return []
  return listExchangeNetworks(lab).flatMap((network) => {
    const nodes = listNodes(lab, network)
    return nodes.length < 2
      ? []
      : [fullMeshFlow(lab, 'notify', nodes, network, [{ protocol: 'tcp', ports: [exchangePort] }])]
  })
}

/** Returns one route for each network that the two nodes share, in the order to try them. */
export function listExchangeRoutes(networks: readonly string[], node: Host, peer: Host): readonly ExchangeRoute[] {
  return networks.flatMap((network) => {
    const [ours, theirs] = [node, peer].map(({ addresses }) => addresses[network]?.addresses ?? [])
    // Both nodes must choose the same pair, because each listens only on the addresses of its own routes.
    const routes = [4, 6].flatMap((wanted) => {
      const [from, to] = [ours, theirs].map((addresses) => addresses?.find(({ family }) => family === wanted)?.ip)
      return from === undefined || to === undefined ? [] : [{ from, to }]
    })
    return routes.slice(0, 1)
  })
}

/** The networks of corosync's links, and the management network if a node is in none of them. */
export function listExchangeNetworks(lab: Lab): readonly string[] {
  const links = listCorosyncNetworks(lab)
  const isComplete = listNodes(lab).every((node) => links.some((network) => Object.hasOwn(node.addresses, network)))
  return unique([...links, ...(isComplete ? [] : [lab.management.network])])
}

export function listCorosyncNetworks(lab: Lab): readonly string[] {
  const links = serviceDefinition<CorosyncLinks>(lab, 'corosync')?.links ?? []
  return links.map((link) => (typeof link === 'string' ? link : link.network))
}
