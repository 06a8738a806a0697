import { serviceDefinition, type Host, type Lab } from '../model/lab.ts'

type VpnUnderlay = { readonly over?: string; readonly networks?: Readonly<Record<string, { readonly over?: string }>> }

/**
 * Returns the NICs through which a node's traffic in a network leaves, below any VPN, VLAN, bridge and bond. A bond
 * whose ports the lab does not list is returned itself.
 */
export function listPhysicalPorts(lab: Lab, node: Host, network: string): readonly string[] {
  const visited = new Set<string>()
  const attachments = Object.values(node.addresses)
  const belowNetwork = (name: string): readonly string[] => {
    const [definition, attachment] = [lab.networks[name], node.addresses[name]]
    if (definition === undefined || attachment === undefined || visited.has(name)) return []
    visited.add(name)
    if (definition.carrier === 'physical') return attachment.port === null ? [] : belowPort(attachment.port)
    const vpn = serviceDefinition<VpnUnderlay>(lab, definition.carrier)
    const over = vpn?.networks?.[name]?.over ?? vpn?.over
    return over === undefined ? [] : belowNetwork(over)
  }
  const belowPort = (port: string): readonly string[] => {
    const parent = withoutVlanTag(port)
    const bridged = attachments.find(({ network: name, port: uplink }) => {
      const { bridge, vlan } = lab.networks[name] ?? {}
      return bridge === parent && vlan === undefined && uplink !== parent
    })
    if (bridged !== undefined) return belowNetwork(bridged.network)
    const bonded = attachments.find((each) => each.bond !== undefined && withoutVlanTag(each.port ?? '') === parent)
    return bonded?.bond?.ports ?? [parent]
  }
  return belowNetwork(network)
}

function withoutVlanTag(port: string): string {
  return port.replace(/(?:\.\d+)+$/, '')
}
