import { doubt, servicePlace, serviceOf, type Advice, type Lab } from '../renderer.ts'
import { linksOf, nodesOf } from './settings.ts'
import type { CorosyncService } from './schema.ts'

/**
 * Advice where all votes go through one VPN, and so through one daemon on each node. With a second link, on another network, none is lost while such a daemon
 * is away (measured: 10 s, no new membership). The port of link i is 5405 + i (corosync.conf(5)).
 */
export function secondLink(lab: Lab): readonly Advice[] {
  const service = serviceOf<CorosyncService>(lab, 'corosync')
  const [link, ...others] = service === null ? [] : linksOf(service)
  if (service === null || link === undefined || others.length > 0) return []
  if ((lab.networks[link.network]?.carrier ?? 'physical') === 'physical') return []
  const nodes = nodesOf(lab, service)
  const families = (network: string) =>
    new Set(nodes.map((node) => node.addresses[network]?.addresses[0]?.family ?? null))
  const way = Object.values(lab.networks).find(({ name, carrier }) => {
    const found = families(name)
    return carrier === 'physical' && found.size === 1 && !found.has(null)
  })
  const number = link.number === 0 ? 1 : 0
  const message = `all votes depend on the VPN "${link.network}": a node whose VPN daemon stops or hangs loses the quorum`
  const cost = `it costs UDP port ${5405 + number}, open between the nodes`
  const help =
    way === undefined
      ? `add a second VPN, and a link over it; ${cost}, and one more daemon on each`
      : `add a second link:  links: [{ network: ${link.network}, priority: 20 }, { network: ${way.name}, priority: 10 }];  ${cost} in "${way.name}"`
  return [{ ...doubt('one-link', servicePlace('corosync', 'links'), message, help), takesNetwork: true }]
}
