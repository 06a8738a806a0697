/** Renders the peers' wg-quick profiles, one per peer and node. */
import { listNodes, template, type ClientProfile, type Lab } from '../../renderer.ts'
import { resolveRemoteAccess } from './access.ts'
import { listSubnets, mergeSpans } from './address-set.ts'
import { findNodeEndpoint, formatEndpoint, nodeKeyPlaceholder } from './tunnel.ts'
import profile from './profile.njk'
import { findAddressesViaNode, toHostPrefix } from './settings.ts'

export function renderPeerProfiles(lab: Lab): readonly ClientProfile[] {
  const access = resolveRemoteAccess(lab)
  if (access === null) return []
  const { tunnel, peers, dns } = access
  const dnsEntries = dns.targets.length === 0 || lab.domain === null ? dns.targets : [...dns.targets, lab.domain]
  return peers.flatMap(({ name, publicKey, addresses, grants }) =>
    listNodes(lab).map((node): ClientProfile => {
      const reached = [dns, ...grants].flatMap((grant) => findAddressesViaNode(tunnel, grant, node.name))
      const nodeKey = nodeKeyPlaceholder(node.name, tunnel.keys, 'public')
      const values = {
        lab: lab.name,
        name,
        node: node.name,
        addresses: addresses.map(toHostPrefix),
        dns: dnsEntries,
        mtu: tunnel.mtu,
        nodeKey,
        endpoint: formatEndpoint(findNodeEndpoint(lab, tunnel, node)),
        allowed: listSubnets(mergeSpans(reached)),
      }
      return { client: name, publicKey, node: node.name, nodeKey, text: template(profile, values) }
    }),
  )
}
