import { warningFinding, serviceLabPath, serviceDefinition, type Advice, type Lab } from '../renderer.ts'
import { corosyncLinks, corosyncNodes } from './settings.ts'
import type { CorosyncService } from './schema.ts'

/**
 * Suggests a second link if all corosync traffic goes through one VPN, and so depends on one VPN daemon per node. With
 * a link on another network, no vote is lost while that daemon is down (measured: 10 s down, no membership change).
 * Link i uses port 5405 + i (corosync.conf(5)).
 */
export function suggestSecondCorosyncLink(lab: Lab): readonly Advice[] {
  const service = serviceDefinition<CorosyncService>(lab, 'corosync')
  const [link, ...others] = service === null ? [] : corosyncLinks(service)
  if (service === null || link === undefined || others.length > 0) return []
  if ((lab.networks[link.network]?.carrier ?? 'physical') === 'physical') return []
  const nodes = corosyncNodes(lab, service)
  const families = (network: string) =>
    new Set(nodes.map((node) => node.addresses[network]?.addresses[0]?.family ?? null))
  const physicalNetwork = Object.values(lab.networks).find(({ name, carrier }) => {
    const nodeFamilies = families(name)
    return carrier === 'physical' && nodeFamilies.size === 1 && !nodeFamilies.has(null)
  })
  const number = link.number === 0 ? 1 : 0
  const message = `all votes depend on the VPN "${link.network}", so a node loses quorum if its VPN daemon stops or hangs`
  const cost = `this needs UDP port ${5405 + number} open between the nodes`
  const help =
    physicalNetwork === undefined
      ? `add a second VPN and a link over it; ${cost}, and one more daemon on each node`
      : `add a second link:  links: [{ network: ${link.network}, priority: 20 }, { network: ${physicalNetwork.name}, priority: 10 }];  ${cost} in "${physicalNetwork.name}"`
  return [{ ...warningFinding('one-link', serviceLabPath('corosync', 'links'), message, help), takesNetwork: true }]
}
