/** Whether corosync outlasts the failure of one NIC or cable. */
import { serviceDefinition, type Host, type Lab } from '../../renderer.ts'
import { proxmoxNodes } from '../nodes.ts'

type ClusterLinks = { readonly links: readonly (string | { readonly network: string })[] }
type VpnUnderlay = { readonly over?: string; readonly networks?: Readonly<Record<string, { readonly over?: string }>> }

export function hasIndependentLinks(lab: Lab): boolean {
  const links = (serviceDefinition<ClusterLinks>(lab, 'corosync')?.links ?? []).map((link) =>
    typeof link === 'string' ? link : link.network,
  )
  return proxmoxNodes(lab).every(
    (node) => new Set(links.flatMap((link) => findPort(lab, node, link, []) ?? [])).size > 1,
  )
}

/** Returns the NIC or bond below a network, through VPNs, VLANs and bridges. Undefined if the lab does not say. */
function findPort(lab: Lab, node: Host, network: string | undefined, seen: readonly string[]): string | undefined {
  if (network === undefined || seen.includes(network)) return undefined
  const follow = (below: string | undefined) => findPort(lab, node, below, [...seen, network])
  const carrier = lab.networks[network]?.carrier ?? 'physical'
  if (carrier !== 'physical') {
    const vpn = serviceDefinition<VpnUnderlay>(lab, carrier)
    return follow(vpn?.networks?.[network]?.over ?? vpn?.over ?? lab.management.network)
  }
  const port = node.addresses[network]?.port?.split('.')[0]
  const bridged = Object.keys(node.addresses).find(
    (name) => name !== network && lab.networks[name]?.bridge === port && lab.networks[name]?.vlan === undefined,
  )
  return bridged === undefined ? port : follow(bridged)
}
