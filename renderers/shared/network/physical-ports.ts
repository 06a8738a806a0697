import { serviceDefinition, type Host, type Lab } from '../model/lab.ts'
import { listCustomLines } from './mesh.ts'

type VpnUnderlay = { readonly over?: string; readonly networks?: Readonly<Record<string, { readonly over?: string }>> }

const lowerInterfacesPattern = /^(?:bridge[-_]ports|bond[-_](?:slaves|ports)|vlan[-_]raw[-_]device) ([\w. -]+)$/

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
    return belowNetwork(vpn?.networks?.[name]?.over ?? vpn?.over ?? lab.management.network)
  }
  const belowPort = (port: string, above: readonly string[] = []): readonly string[] => {
    const parent = withoutVlanTag(port)
    const bridged = attachments.find(({ network: name, port: uplink }) => {
      const { bridge, vlan } = lab.networks[name] ?? {}
      return bridge === parent && vlan === undefined && uplink !== parent
    })
    if (bridged !== undefined) return belowNetwork(bridged.network)
    const bonded = attachments.find((each) => each.bond !== undefined && withoutVlanTag(each.port ?? '') === parent)
    const custom = listCustomLines(lab, node)
      .flatMap(({ name, line }) => (name === parent ? (lowerInterfacesPattern.exec(line)?.[1]?.split(' ') ?? []) : []))
      .filter((name) => name !== 'none' && !above.includes(name))
    if (custom.length > 0) return custom.flatMap((name) => belowPort(name, [...above, parent]))
    return bonded?.bond?.ports ?? [parent]
  }
  return belowNetwork(network)
}

function withoutVlanTag(port: string): string {
  return port.replace(/(?:\.\d+)+$/, '')
}
